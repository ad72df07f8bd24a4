"""Plans for the manual steps, which are printed without seeing any disk.

Each case states what it assumes. The scripts check that through the fingerprints.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from clusters.core.external.members import ExternalMember
from clusters.core.repair.copies import DataCopy
from clusters.core.repair.facts import (
    Choices,
    Facts,
    MachineFacts,
    Plan,
    State,
)
from clusters.core.repair.planner import plan_repair
from clusters.core.repair.steps import CORRUPT


class AssumedCluster:
    """The `members` by the names of their machines, all with the same data.

    One without an ID is not listed in the cluster. `alarms` name members by machine.
    """

    def __init__(
        self, members: Mapping[str, ExternalMember], alarms: Collection[str] = ()
    ) -> None:
        self._names = list(members)
        listed = tuple(
            ExternalMember(
                id=name,
                name=name if one.name or not one.id else "",
                peer_urls=(name,),
                is_learner=one.is_learner,
            )
            for name, one in members.items()
        )
        self._data = DataCopy(
            fingerprint="assumed",
            revision=2,
            cluster_id="assumed",
            members=listed,
            alarms=frozenset((CORRUPT, name) for name in alarms),
        )

    def plan_start(self, name: str, *, runs: bool, is_bloated: bool) -> Plan:
        """The others serve, and this member has its data."""
        size = 1 << 30 if is_bloated else 0
        own = self._machine(name, State.ANSWERS if runs else State.STOPPED, size=size)
        return self._plan([*self._serving(name), own])

    def plan_rebuild(self, name: str, *, is_listed: bool) -> Plan:
        """The others serve, and this member's data is lost or will be set aside."""
        members = tuple(m for m in self._data.members if is_listed or m.id != name)
        blank = MachineFacts(name=name, peer_urls=(name,), is_enabled=is_listed)
        return self._plan([*self._serving(name, members=members), blank])

    def plan_majority(self, unfit: Collection[str]) -> Plan:
        """There is no quorum, and all but the `unfit` members have their data."""
        unstarted = {one.id for one in self._data.members if not one.name}
        return self._plan(
            [
                MachineFacts(name=name, peer_urls=(name,))
                if name in {*unfit, *unstarted}
                else self._machine(name, State.STOPPED)
                for name in self._names
            ]
        )

    def plan_restore(self, target: str) -> Plan:
        """No majority has its data, and every machine is seen or named as lost."""
        machines = [self._machine(name, State.STOPPED) for name in self._names]
        return self._plan(machines, Choices(members=(target,), must_restore=True))

    def _serving(self, but: str, **changes: Any) -> list[MachineFacts]:
        others = (name for name in self._names if name != but)
        return [self._machine(name, State.SERVES, **changes) for name in others]

    def _machine(self, name: str, state: State, **changes: Any) -> MachineFacts:
        data = replace(self._data, member_id=name, **changes)
        return MachineFacts(name=name, state=state, data=data, peer_urls=(name,))

    @staticmethod
    def _plan(machines: Sequence[MachineFacts], choices: Choices | None = None) -> Plan:
        return plan_repair(Facts(machines=tuple(machines)), choices or Choices())
