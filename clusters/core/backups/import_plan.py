"""What an import, a copy or a rename does with each of its keys."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from enum import StrEnum

from clusters.core.backups.key_comparison import PAGE_SIZE, ComparedKey, ComparisonPart
from clusters.core.text import Text, say


class KeyAction(StrEnum):
    """What happens to a key. A rename deletes the old key after the first three."""

    ADD = "add"
    CHANGE = "change"
    EQUAL = "equal"
    # The cluster's key stays as it is, because the user keeps existing keys.
    KEEP = "keep"
    # The key has a lease in the file, or at its source.
    SKIP = "skip"
    # The cluster's key has a lease, and the user has not accepted that.
    LEAVE = "leave"
    # The source of a copy was written after the revision of the preview.
    NEWER = "newer"


WRITING = frozenset({KeyAction.ADD, KeyAction.CHANGE})
COPIED = WRITING | {KeyAction.EQUAL}
MAY_CHANGE = COPIED | {KeyAction.LEAVE}
_DESCRIPTIONS = {
    KeyAction.ADD: say("add the key"),
    KeyAction.CHANGE: say("change the value"),
    KeyAction.EQUAL: say("only delete the old key"),
    KeyAction.KEEP: say("keep the existing key"),
    KeyAction.SKIP: say("skip: has a lease"),
    KeyAction.LEAVE: say("leave alone unless accepted: the existing key has a lease"),
    KeyAction.NEWER: say("skip: written since"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class PlannedKey(ComparedKey):
    """A key with its `KeyAction`. `old_key` is its name in the file or the source."""

    old_key: str
    action: str

    @property
    def may_change(self) -> bool:
        """Return whether a listed key changes, at least after an acceptance."""
        return self.action in MAY_CHANGE

    def describe_action(self) -> Text:
        if self.action == KeyAction.CHANGE and self.has_live_lease:
            return say("change the value, and keep the lease")
        return _DESCRIPTIONS[KeyAction(self.action)]


@dataclass(frozen=True, kw_only=True, slots=True)
class PlanCounts:
    """Numbers of keys; see `ImportPreview`.

    `overwritten` are the changed keys that have no lease in the cluster, `permanent`
    keys lose their lease, and `may_change` counts as in `PlannedKey`. `size` is the
    bytes that the writes take.
    """

    added: int = 0
    changed: int = 0
    kept: int = 0
    leased: int = 0
    leased_targets: int = 0
    newer: int = 0
    deleted: int = 0
    overwritten: int = 0
    permanent: int = 0
    may_change: int = 0
    size: int = 0


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportPart(ComparisonPart):
    """A part of a comparison with staged keys."""

    plan: PlanCounts
    planned: tuple[PlannedKey, ...]


class FirstKeys:
    """The first keys that may change, and apart from them, the first of the others."""

    def __init__(self, keys: Iterable[PlannedKey] = ()) -> None:
        self.keys: list[PlannedKey] = []
        self._counts: Counter[bool] = Counter()
        for key in keys:
            self.add(key)

    def has_room(self, *, may_change: bool) -> bool:
        return self._counts[may_change] < PAGE_SIZE

    def add(self, key: PlannedKey) -> None:
        if self.has_room(may_change=key.may_change):
            self._counts[key.may_change] += 1
            self.keys.append(key)


def join_plans(
    parts: Sequence[ImportPart],
) -> tuple[PlanCounts, tuple[PlannedKey, ...]]:
    counts: Counter[str] = Counter()
    for part in parts:
        counts.update(asdict(part.plan))
    first = FirstKeys(key for part in parts for key in part.planned)
    return PlanCounts(**counts), tuple(first.keys)
