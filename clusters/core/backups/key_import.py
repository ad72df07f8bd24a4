"""The request, the preview and the report of an import of keys."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Self

from clusters.core.backups.key_comparison import ComparedKey
from clusters.core.backups.key_restore import (
    SKIP_REASONS,
    KeyOutcome,
    KeySelection,
    RestoreProgress,
)
from clusters.core.errors import NotFoundError, Problem
from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.text import Text, say, say_count

MAX_FILE_BYTES = 256 * 1024**2
FREE_SPACE = say("Compact and defragment, or raise the quota. Then import again.")


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportOptions:
    """How to import a file's keys with `prefix`, which `new_prefix` replaces if given.

    Prefixes are in their text form. `rename` applies to a copy within one cluster.
    """

    prefix: str = ""
    new_prefix: str | None = None
    keep_existing: bool = False
    include_leased: bool = False
    rename: bool = False

    @property
    def prefixes(self) -> tuple[bytes, bytes]:
        new = self.prefix if self.new_prefix is None else self.new_prefix
        return key_from_text(self.prefix), key_from_text(new)

    def normalize(self) -> Self:
        """Return equal options with only such characters as the database can store."""
        old, new = map(key_to_text, self.prefixes)
        return replace(self, prefix=old, new_prefix=new)

    def keeps_leases(self, source_id: str, target_id: str) -> bool:
        """Return whether keys stay attached to leases, given both cluster IDs."""
        return self.include_leased and source_id == target_id

    def to_selection(self) -> KeySelection:
        """Return the equivalent options of a restore of keys."""
        return KeySelection(
            changed=not self.keep_existing,
            without_lease=self.include_leased,
        )


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportPreview:
    """What an import would do with its keys, which share `prefix` in the cluster.

    `kept` keys differ from the file, `leased` ones are skipped for their lease, and
    `others` are only in the cluster. `keys` are the first that differ.
    """

    revision: int
    cluster_id: str
    prefix: str
    added: int
    changed: int
    unchanged: int
    kept: int
    leased: int
    others: int
    keys: tuple[ComparedKey, ...]
    problems: tuple[Problem, ...]


class ImportProgress(RestoreProgress):
    """The outcomes of an import, and those of the old keys of a rename."""

    __slots__ = ()
    totals = (KeyOutcome.RESTORED, KeyOutcome.SOURCE_DELETED)
    reasons = SKIP_REASONS | {
        KeyOutcome.LEASE_EXPIRED: say("attached to a lease"),
        KeyOutcome.SOURCE_CHANGED: say("not deleted, because its copy is not the same"),
    }

    def describe_totals(self) -> Iterator[Text]:
        written, deleted = (self.counts[outcome] for outcome in self.totals)
        yield say_count(written, "Wrote {count} key.", "Wrote {count} keys.")
        if deleted:
            yield say_count(
                deleted, "Deleted {count} old key.", "Deleted {count} old keys."
            )


def file_gone_error() -> NotFoundError:
    return NotFoundError(
        say("The file of this import has been deleted: it was used, or has expired."),
        code="import_file_gone",
        advice=say("Start the import or the copy again."),
    )
