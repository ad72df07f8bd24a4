"""Decide what happens to each staged key, alike for the preview and the import."""

from collections import Counter
from dataclasses import asdict, fields

from clusters.backups.key_comparison import PartialComparison, describe_pair
from clusters.backups.key_pairs import KeyPair
from clusters.backups.key_restore import find_lease_obstacle
from clusters.backups.staged_keys import StagedKeys
from clusters.core.backups.import_plan import (
    COPIED,
    MAY_CHANGE,
    WRITING,
    FirstKeys,
    ImportPart,
    KeyAction,
    PlanCounts,
    PlannedKey,
)
from clusters.core.backups.key_comparison import (
    ComparisonQuery,
    KeyState,
    estimate_size,
)
from clusters.core.backups.key_import import ImportOptions
from clusters.core.backups.key_restore import KeyOutcome, KeySelection
from clusters.core.keyspace.encoding import key_to_text
from clusters.etcd.revision_keys import RevisionKeys

_OBSTACLES = {
    KeyOutcome.LEASE_EXPIRED: KeyAction.SKIP,
    KeyOutcome.TARGET_LEASED: KeyAction.LEAVE,
}
_COUNTED_AS = {
    KeyAction.ADD: "added",
    KeyAction.CHANGE: "changed",
    KeyAction.KEEP: "kept",
    KeyAction.SKIP: "leased",
}


class ImportPlanner:
    """Chooses the action for each staged key in the cluster `name`."""

    def __init__(
        self,
        keys: StagedKeys,
        options: ImportOptions,
        selection: KeySelection,
        live: RevisionKeys,
        name: str,
    ) -> None:
        self.keys, self.options, self.live = keys, options, live
        self._selection = selection
        live.allows_leases = options.keeps_leases(keys.cluster_id, live.cluster_id)
        self._is_own = (keys.source, keys.cluster_id) == (name, live.cluster_id)

    def decide(self, pair: KeyPair) -> KeyAction:
        state = pair.state
        if state == KeyState.UNCHANGED and not self.options.rename:
            return KeyAction.EQUAL
        if self._is_own and pair.stored.mod_revision > self.live.revision:
            return KeyAction.NEWER
        if state == KeyState.UNCHANGED:
            return self._decide_equal(pair)
        if not self._selection.includes(state):
            return KeyAction.KEEP
        write = KeyAction.ADD if state == KeyState.MISSING else KeyAction.CHANGE
        obstacle = find_lease_obstacle(pair, self._selection, self.live)
        return _OBSTACLES[obstacle] if obstacle else write

    def loses_lease(self, pair: KeyPair) -> bool:
        """Return whether a key with a lease never expires once it is written."""
        lease = pair.stored.lease
        return bool(lease) and not pair.live_lease and not self.live.has_lease(lease)

    def _decide_equal(self, pair: KeyPair) -> KeyAction:
        """Decide whether a rename deletes an old key whose value is there already."""
        lease = pair.stored.lease
        if lease and not self.options.include_leased:
            return KeyAction.SKIP
        if lease == pair.live_lease:
            return KeyAction.EQUAL
        if not (pair.live_lease and self._selection.changed):
            return KeyAction.KEEP
        return KeyAction.EQUAL if self._selection.overwrite_leased else KeyAction.LEAVE


class PartialPlan(PartialComparison):
    """A comparison that also counts the actions, and lists the first keys."""

    def __init__(self, planner: ImportPlanner, query: ComparisonQuery) -> None:
        super().__init__(planner.keys, planner.live, query)
        self._planner = planner
        self._plan: Counter[str] = Counter()
        self._first = FirstKeys()

    def _add(self, pair: KeyPair) -> None:
        super()._add(pair)
        if pair.stored is None:
            return
        action, renames = self._planner.decide(pair), self._planner.options.rename
        if action == KeyAction.EQUAL and not renames:
            return
        may_change = action in MAY_CHANGE
        self._count(pair, action, may_change=may_change)
        if self._first.has_room(may_change=may_change):
            old_key = key_to_text(self._planner.keys.get_old_key(pair.key))
            compared = asdict(describe_pair(pair, self._live))
            self._first.add(
                PlannedKey(**compared, old_key=old_key, action=action.value)
            )

    def _count(self, pair: KeyPair, action: KeyAction, *, may_change: bool) -> None:
        plan, is_equal = self._plan, pair.state == KeyState.UNCHANGED
        if action in _COUNTED_AS and not is_equal:
            plan[_COUNTED_AS[action]] += 1
        plan["newer"] += action == KeyAction.NEWER
        plan["may_change"] += may_change
        plan["deleted"] += self._planner.options.rename and action in COPIED
        is_moved = is_equal and pair.live_lease == pair.stored.lease
        plan["leased_targets"] += may_change and bool(pair.live_lease) and not is_moved
        if action in WRITING:
            plan["overwritten"] += action == KeyAction.CHANGE and not pair.live_lease
            plan["permanent"] += self._planner.loses_lease(pair)
            plan["size"] += estimate_size(pair.key, pair.stored.value)

    def _result(self, resume_at: bytes | None) -> ImportPart:
        part = super()._result(resume_at)
        return ImportPart(
            **{each.name: getattr(part, each.name) for each in fields(part)},
            plan=PlanCounts(**self._plan),
            planned=tuple(self._first.keys),
        )
