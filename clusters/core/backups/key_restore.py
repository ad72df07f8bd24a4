"""The request and the report of a restore of single keys."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass, fields, replace
from enum import StrEnum
from typing import Any, ClassVar, Self

from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.text import Text, say, say_count

KEYS_SKIPPED = "keys_skipped"
MAX_NAMED_KEYS = 20
_MAX_NAME_LENGTH = 200


@dataclass(frozen=True, kw_only=True, slots=True)
class KeySelection:
    """The keys to restore, in their text form.

    These are `keys` if given, and otherwise the missing keys under `prefix` and, with
    `changed`, the changed ones. With `without_lease`, keys whose lease has expired are
    restored as permanent keys instead of being skipped.
    """

    prefix: str = ""
    keys: tuple[str, ...] = ()
    changed: bool = False
    without_lease: bool = False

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
        return asdict(self) | {"prefix": prefix, "keys": keys}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        values = {field.name: stored[field.name] for field in fields(cls)}
        values["keys"] = tuple(stored["keys"])
        return cls(**values)


class KeyOutcome(StrEnum):
    """What a restore did with a selected key."""

    RESTORED = "restored"
    WRITTEN_SINCE = "written_since"
    LEASE_EXPIRED = "lease_expired"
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
    KeyOutcome.TOO_LARGE: say("larger than the cluster's request limit"),
    KeyOutcome.NOT_IN_SNAPSHOT: say("not in the snapshot"),
}
# A key with an expired lease is not missed: etcd would have deleted it.
_MISSED = SKIP_REASONS.keys() - {KeyOutcome.LEASE_EXPIRED}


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
        """Return whether every key was written, except those skipped for a lease."""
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
