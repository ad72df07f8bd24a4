"""The request and the report of a restore of single keys."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass, fields, replace
from enum import StrEnum
from typing import Any, ClassVar, Self

from clusters.core.errors import Problem, advisory_problem
from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.text import Text, say, say_count

KEYS_SKIPPED = "keys_skipped"
LEASED_TARGETS = "leased_targets"
MAX_NAMED_KEYS = 20
_MAX_NAME_LENGTH = 200


@dataclass(frozen=True, kw_only=True, slots=True)
class KeySelection:
    """The keys to restore, in their text form.

    These are `keys` if given, and otherwise the missing keys under `prefix` and, with
    `changed`, the changed ones. With `without_lease`, keys whose lease has expired are
    restored as permanent keys instead of being skipped. A key that has a lease in the
    cluster is left alone unless `overwrite_leased` is set, and then keeps that lease.
    """

    prefix: str = ""
    keys: tuple[str, ...] = ()
    changed: bool = False
    without_lease: bool = False
    overwrite_leased: bool = False

    def accepting(self, accept: Collection[str]) -> Self:
        """Return the selection of a request that accepts these warnings."""
        return replace(self, overwrite_leased=LEASED_TARGETS in accept)

    @property
    def includes_changed(self) -> bool:
        return self.changed or bool(self.keys)

    def includes(self, state: str) -> bool:
        """Return whether a key in this `KeyState` is selected."""
        return state == "missing" or (state == "changed" and self.includes_changed)

    def as_json(self) -> dict[str, Any]:
        # The database cannot store every character that the text form accepts.
        prefix, *keys = (
            key_to_text(key_from_text(text)) for text in (self.prefix, *self.keys)
        )
        stored = asdict(self) | {"prefix": prefix, "keys": keys}
        if not self.overwrite_leased:  # a request keeps its hash across releases
            del stored["overwrite_leased"]
        return stored

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        values = {x.name: stored[x.name] for x in fields(cls) if x.name in stored}
        values["keys"] = tuple(stored["keys"])
        return cls(**values)


class KeyOutcome(StrEnum):
    """What a restore did with a selected key."""

    RESTORED = "restored"
    WRITTEN_SINCE = "written_since"
    LEASE_EXPIRED = "lease_expired"
    TARGET_LEASED = "target_leased"
    NOT_WRITABLE = "not_writable"
    TOO_LARGE = "too_large"
    NOT_IN_SNAPSHOT = "not_in_snapshot"
    # Of the old key, after a rename
    SOURCE_DELETED = "source_deleted"
    SOURCE_CHANGED = "source_changed"
    SOURCE_MISSING = "source_missing"
    SOURCE_REMAINS = "source_remains"
    # Of an imported key, besides RESTORED
    LEASE_DROPPED = "lease_dropped"


SKIP_REASONS = {
    KeyOutcome.WRITTEN_SINCE: say("written after the comparison"),
    KeyOutcome.LEASE_EXPIRED: say("lease expired"),
    KeyOutcome.TARGET_LEASED: say(
        "left alone for its lease in the cluster; to overwrite it, accept "
        "leased_targets"
    ),
    KeyOutcome.NOT_WRITABLE: say("no permission to write"),
    KeyOutcome.TOO_LARGE: say("larger than the cluster's request limit"),
    KeyOutcome.NOT_IN_SNAPSHOT: say("not in the snapshot"),
}
# A key with an expired lease is not missed: etcd would have deleted it.
_MISSED = SKIP_REASONS.keys() - {KeyOutcome.LEASE_EXPIRED}


def leased_target_notes(count: int, *, are_written: bool) -> Iterator[Problem]:
    """Say what happens to `count` selected keys that have a lease in the cluster.

    Neither note refuses a request: without acceptance, only these keys are skipped.
    """
    if count and are_written:
        text = say_count(
            count,
            "{count} existing key keeps its lease, so its new value expires with it.",
            "{count} existing keys keep their leases, so their new values expire with "
            "them.",
        )
        yield advisory_problem("accept", "leases_kept", text)
    elif count:
        text = say_count(
            count,
            "{count} existing key has a lease, with which its new value would expire. "
            "It is left alone unless you accept leased_targets.",
            "{count} existing keys have leases, with which their new values would "
            "expire. They are left alone unless you accept leased_targets.",
        )
        yield advisory_problem("accept", LEASED_TARGETS, text)


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreProgress:
    """The outcomes of the keys before `resume_at`.

    `names` lists the first skipped keys of each outcome.
    """

    # The outcomes that are counted, and those that are listed with a reason
    totals: ClassVar[tuple[KeyOutcome, ...]] = (KeyOutcome.RESTORED,)
    reasons: ClassVar[Mapping[KeyOutcome, Text]] = SKIP_REASONS

    resume_at: bytes
    counts: Mapping[str, int]
    names: Mapping[str, str]

    @property
    def is_complete(self) -> bool:
        """Return whether every key was written, except those whose lease has ended."""
        return not any(self.counts[outcome] for outcome in _MISSED)

    def advance(
        self, outcomes: Iterable[tuple[bytes, KeyOutcome]], resume_at: bytes
    ) -> Self:
        counts, names = dict(self.counts), dict(self.names)
        for key, outcome in outcomes:
            counts[outcome] += 1
            if outcome in self.reasons and counts[outcome] <= MAX_NAMED_KEYS:
                name = key_to_text(key)
                if len(name) > _MAX_NAME_LENGTH:
                    name = name[:_MAX_NAME_LENGTH] + "…"
                names[outcome] += f", {name}" if names[outcome] else name
        return replace(self, resume_at=resume_at, counts=counts, names=names)

    def describe(self) -> Text:
        first, *rest = (*self.describe_totals(), *self._describe_skipped())
        for text in rest:
            first = say("{first} {second}", first=first, second=text)
        return first

    def describe_totals(self) -> Iterator[Text]:
        yield say_count(
            self.counts[KeyOutcome.RESTORED],
            "Restored {count} key.",
            "Restored {count} keys.",
        )

    def _describe_skipped(self) -> Iterator[Text]:
        for outcome, reason in self.reasons.items():
            if count := self.counts[outcome]:
                more = ", …" if count > MAX_NAMED_KEYS else ""
                yield say_count(
                    count,
                    "Skipped {count} key ({reason}): {keys}.",
                    "Skipped {count} keys ({reason}): {keys}.",
                    reason=reason,
                    keys=self.names[outcome] + more,
                )

    def as_json(self) -> dict[str, int | str]:
        names = {f"{outcome}_keys": text for outcome, text in self.names.items()}
        return {"resume_at": self.resume_at.hex(), **self.counts, **names}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            resume_at=bytes.fromhex(stored.get("resume_at", "")),
            counts={
                each.value: stored.get(each, 0) for each in (*cls.totals, *cls.reasons)
            },
            names={each.value: stored.get(f"{each}_keys", "") for each in cls.reasons},
        )
