"""The request, the preview and the report of an import of keys."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any, Self

from clusters.core.backups.import_plan import PlannedKey
from clusters.core.backups.key_restore import (
    SKIP_REASONS,
    KeyOutcome,
    KeySelection,
    RestoreProgress,
)
from clusters.core.errors import NotFoundError, Problem
from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.keyspace.import_formats import FileFormat
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import DELETED_AT
from clusters.core.text import Text, say, say_count

MAX_FILE_BYTES = 256 * 1024**2
FREE_SPACE = say("Compact and defragment, or raise the quota. Then import again.")
OLD_KEYS_REMAIN = "old_keys_remain"
_FORMAT_NAMES = {
    FileFormat.ETCDCTL: say("etcdctl's JSON, with keys and values in Base64"),
    FileFormat.JSON: say("a JSON map from keys to values"),
    FileFormat.YAML: say("a YAML map from keys to values"),
    FileFormat.WORKBENCH: say("etcd-workbench's hexadecimal lines, without leases"),
    FileFormat.V2: say("an answer of etcd's v2 API, without its directories"),
    FileFormat.DBX: say("a bundle of DBX"),
    FileFormat.COPY: say("the keys of a cluster"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportOptions:
    """How to import a file's keys with `prefix`, which `new_prefix` replaces if given.

    Prefixes are in their text form. An empty new prefix keeps the names, and only
    `remove_prefix` removes the old one. `rename` applies to a copy within one cluster.
    """

    prefix: str = ""
    new_prefix: str | None = None
    remove_prefix: bool = False
    keep_existing: bool = False
    include_leased: bool = False
    rename: bool = False

    @property
    def prefixes(self) -> tuple[bytes, bytes]:
        new = "" if self.remove_prefix else self.new_prefix or self.prefix
        return key_from_text(self.prefix), key_from_text(new)

    def normalize(self) -> Self:
        """Return equal options with only such characters as the database can store."""
        old, new = map(key_to_text, self.prefixes)
        return replace(self, prefix=old, new_prefix=new, remove_prefix=not new)

    def as_json(self) -> dict[str, Any]:
        """Return the stored form, whose `new_prefix` is the one that is written."""
        stored = asdict(self.normalize())
        del stored["remove_prefix"]
        return stored

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(**stored, remove_prefix=not stored["new_prefix"])

    def keep_names_of(self, shown: Self) -> Self:
        """Return options that rename as `shown` did, if only the prefix was edited.

        After `/a/` to `/b/`, the narrower `/a/x/` becomes `/b/x/`, not `/b/`.
        """
        (old, new), edited = shown.prefixes, self.prefixes[0]
        target = (self.new_prefix or "", self.remove_prefix)
        if old == new or target != (shown.new_prefix or "", shown.remove_prefix):
            return self
        if edited.startswith(old):
            new += edited.removeprefix(old)
        elif old.startswith(edited) and new.endswith(old.removeprefix(edited)):
            new = new.removesuffix(old.removeprefix(edited))
        else:
            return self
        return replace(self, new_prefix=key_to_text(new) or None, remove_prefix=not new)

    def keeps_leases(self, source_id: str, target_id: str) -> bool:
        """Return whether keys stay attached to leases, given both cluster IDs."""
        return self.include_leased and source_id == target_id

    def to_selection(self, *, overwrite_leased: bool) -> KeySelection:
        """Return the equivalent options of a restore of keys."""
        return KeySelection(
            changed=not self.keep_existing,
            # A renamed lock whose lease has ended must not return as a permanent key.
            without_lease=self.include_leased and not self.rename,
            overwrite_leased=overwrite_leased,
        )


@dataclass(frozen=True, kw_only=True, slots=True)
class KeySample:
    """A key as it will be written, with the start of its value of `size` bytes."""

    key: str
    old_key: str
    value: str = field(repr=False)
    size: int


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportPreview:
    """What an import would do with its keys, which share `prefix` in the cluster.

    `kept` keys differ from the file, `leased` ones are skipped for their lease, and
    `others` are only in the cluster. `leased_targets` have a lease in the cluster.
    `keys` are the first that may change, of which `unlisted` more follow, and the first
    that are skipped. `samples` are the first that are written. A rename leaves
    `remaining` old keys.
    """

    revision: int
    cluster_id: str
    prefix: str
    added: int
    changed: int
    unchanged: int
    kept: int
    leased: int
    leased_targets: int
    others: int | None
    keys: tuple[PlannedKey, ...]
    unlisted: int
    problems: tuple[Problem, ...]
    format: str
    samples: tuple[KeySample, ...]
    deleted: int
    remaining: int

    def describe_format(self) -> Text:
        return _FORMAT_NAMES[FileFormat(self.format)]


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportProgress(RestoreProgress):
    """The outcomes of an import, and the revisions at which a rename deleted keys."""

    deleted_at: Revisions = field(default_factory=Revisions)

    totals = (
        KeyOutcome.RESTORED,
        KeyOutcome.SOURCE_DELETED,
        KeyOutcome.SOURCE_REMAINS,
        KeyOutcome.LEASE_DROPPED,
    )
    reasons = SKIP_REASONS | {
        KeyOutcome.LEASE_EXPIRED: say("attached to a lease"),
        KeyOutcome.SOURCE_MISSING: say("its old key was deleted meanwhile"),
        KeyOutcome.SOURCE_CHANGED: say("not deleted, because its copy is not the same"),
    }

    def as_json(self) -> dict[str, int | str]:
        deleted = {DELETED_AT: str(self.deleted_at)} if self.deleted_at else {}
        return super().as_json() | deleted

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        deleted_at = Revisions.parse(stored.get(DELETED_AT, ""))
        return replace(super().from_json(stored), deleted_at=deleted_at)

    def describe_totals(self) -> Iterator[Text]:
        written, deleted, remaining, permanent = (self.counts[x] for x in self.totals)
        yield say_count(written, "Wrote {count} key.", "Wrote {count} keys.")
        if deleted:
            yield say_count(
                deleted, "Deleted {count} old key.", "Deleted {count} old keys."
            )
        if remaining:
            yield say_count(
                remaining, "{count} old key remains.", "{count} old keys remain."
            )
        if permanent:
            yield describe_lost_leases(permanent)


def describe_lost_leases(count: int) -> Text:
    return say_count(
        count,
        "{count} key loses its lease, and never expires.",
        "{count} keys lose their leases, and never expire.",
    )


def summarize_import(
    request: Mapping[str, Any], counts: Mapping[str, int]
) -> dict[str, Any]:
    """Return the further fields of an import's operation that has succeeded."""
    if counts.get(KeyOutcome.SOURCE_REMAINS):
        advice = say("The rename is incomplete. Rename or delete the remaining keys.")
        return {"code": OLD_KEYS_REMAIN, "advice": advice.as_json()}
    if counts.get(KeyOutcome.LEASE_DROPPED) and "lease_loss" in request:
        return {"advice": request["lease_loss"]}
    return {}


def file_gone_error() -> NotFoundError:
    return NotFoundError(
        say("The file of this import has been deleted: it was used, or has expired."),
        code="import_file_gone",
        advice=say("Start the import or the copy again."),
    )
