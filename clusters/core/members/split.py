"""A cluster whose members no longer share one history, as after force-new-cluster."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Self

from clusters.core.etcd.topology import quorum
from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.members.outdated import ALWAYS_ALLOWED, OutdatedDefinition
from clusters.core.observed import MemberReport
from clusters.core.text import Text, join_sentences, say

CODE = IssueCode.SPLIT.value
ADVICE = say(
    "Stop any etcd that was started by hand on a member's data, then recover the "
    "cluster. That saves the data of each side as a snapshot. Until then the panel "
    "does not repair, reconfigure or adopt members."
)
STOP_ADVICE = say("Stop that etcd on its machine, then recover again.")
# A user may stop the side that clients should not reach.
_ALLOWED = ALWAYS_ALLOWED | {"recover", "stop"}


@dataclass(frozen=True, kw_only=True, slots=True)
class Split:
    """The members of each side. A recovery continues with the data of the first.

    `volumes` are those of all sides, by member. `definition` is set if the stored one
    does not describe these members; a recovery needs it to find their data.
    Unless it `is_reachable`, no side serves or can be read. It then counts as any other
    lost cluster, and is only remembered in case its hosts return.
    """

    sides: tuple[tuple[str, ...], ...]
    volumes: Mapping[str, str]
    definition: OutdatedDefinition | None = None
    is_reachable: bool = True

    @property
    def names(self) -> dict[str, str]:
        """Return the names of the first side (`kept`) and of the `others`."""
        others = (name for side in self.sides[1:] for name in side)
        return {"kept": ", ".join(self.sides[0]), "others": ", ".join(others)}

    @property
    def cause(self) -> Text:
        return say(
            "The cluster has split, as after force-new-cluster on one member. One side "
            "is {kept}. Writes to {others} are missing there.",
            **self.names,
        )

    @property
    def issue(self) -> HealthIssue:
        return HealthIssue(code=IssueCode.SPLIT, what=self.cause, do=ADVICE)

    @property
    def recovery_effect(self) -> Text:
        return say(
            "All members get the data of {kept}. The data of {others} is saved as a "
            "snapshot that never expires, and from which you can restore keys.",
            **self.names,
        )

    def blocks(self, kind: str) -> bool:
        return self.is_reachable and kind not in _ALLOWED

    def with_serving_first(self, serving: Collection[str]) -> Self:
        """Put first the side on which most members serve; a tie changes nothing."""
        sides = sorted(self.sides, key=lambda side: -sum(n in serving for n in side))
        return replace(self, sides=tuple(sides))

    def with_readable_first(self, readable: Collection[str]) -> Self:
        """Put last the sides whose data no recovery could start from."""
        sides = sorted(self.sides, key=lambda side: set(side).isdisjoint(readable))
        return replace(self, sides=tuple(sides))

    def as_json(self) -> dict[str, Any]:
        return {
            "sides": list(map(list, self.sides)),
            "volumes": dict(self.volumes),
            "definition": self.definition.as_json() if self.definition else None,
            "is_reachable": self.is_reachable,
        }

    @classmethod
    def from_facts(cls, facts: ClusterHealthFacts) -> Self | None:
        if not (stored := facts.get("split")):
            return None
        definition = stored["definition"]
        return cls(
            sides=tuple(map(tuple, stored["sides"])),
            volumes=stored["volumes"],
            definition=OutdatedDefinition.from_json(definition) if definition else None,
            is_reachable=stored.get("is_reachable", True),
        )


def group_serving(reports: Mapping[str, MemberReport]) -> list[tuple[str, ...]]:
    """Group the serving members so that those of a group list one another."""
    groups: list[list[str]] = []
    for name, report in reports.items():
        if not (report.serves and report.members and report.member_id):
            continue
        own = (g for g in groups if _list_each_other(reports[g[0]], report))
        if group := next(own, None):
            group.append(name)
        else:
            groups.append([name])
    firsts = [reports[group[0]] for group in groups]
    return [tuple(g) for g in groups if _has_own_quorum(reports[g[0]], firsts)]


def _has_own_quorum(report: MemberReport, others: Iterable[MemberReport]) -> bool:
    """Return whether it can serve without the members of the lists that lack it.

    If not, it answered just before an ordinary removal.
    """
    voters = {member.id for member in report.members if not member.is_learner}
    lists = ({m.id for m in other.members} for other in others if other is not report)
    gone = {one for ids in lists if report.member_id not in ids for one in ids}
    return len(voters - gone) >= quorum(len(voters))


def _list_each_other(one: MemberReport, other: MemberReport) -> bool:
    return all(
        any(listed.id == second.member_id for listed in first.members)
        for first, second in ((one, other), (other, one))
    )


def describe_unstoppable(names: Iterable[str]) -> Text:
    return say(
        "The panel cannot stop the etcd that serves as {names}, so later writes to it "
        "would be lost.",
        names=", ".join(names),
    )


def describe_saved_sides(cluster: str, saved: Iterable[Sequence[str]]) -> Text:
    """Say how to get at the other sides' writes, given members and snapshot IDs."""
    return join_sentences(
        *(
            say(
                "The writes to {names} are in the snapshot {id}. To copy the keys "
                "that the cluster lacks, review this, then run it without --dry-run: "
                "{command}. Add --changed to overwrite differing values too.",
                names=names,
                id=snapshot[:8],
                command=f"etcdpanel key restore {snapshot[:8]} --cluster {cluster} "
                "--prefix '' --dry-run",
            )
            if snapshot
            else say(
                "The data of {names} could not be read, and was not saved.", names=names
            )
            for names, snapshot in saved
        )
    )
