"""How many voters an external cluster should have.

etcd does not record that, so it is the most that the cluster has had, until its owner
accepts fewer. Voters that were added only to replace others do not count.
"""

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any, Self

from clusters.core.clock import DAY
from clusters.core.external.incidents import repair_command
from clusters.core.external.summary import ExternalCheckResult, describe_accepting
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.text import Text, join_sentences, say

# Within this time after it has grown, a cluster may turn out to replace members.
REPLACEMENT_SECONDS = 7 * DAY


@dataclass(frozen=True, kw_only=True, slots=True)
class ExpectedSize:
    """A `size`, and the IDs of the `voters` when the cluster last had it.

    `earlier` are the voters before it grew, which it last did at the Unix time
    `grown_at`. `learners` are those that the owner has accepted as such. Without
    `voters`, no check has seen the cluster serve yet.
    """

    size: int = 0
    voters: tuple[str, ...] = ()
    earlier: tuple[str, ...] = ()
    grown_at: float = 0
    learners: tuple[str, ...] = ()

    def as_json(self) -> dict[str, Any]:
        return {k: [*v] if isinstance(v, tuple) else v for k, v in asdict(self).items()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        values: dict[str, Any] = {
            k: tuple(v) if isinstance(v, list) else v for k, v in stored.items()
        }
        return cls(**values)

    def advance(self, found: ExternalCheckResult, now: float) -> Self:
        """Return what follows from a check. Only a quorum's member list is current."""
        if not found.shows_membership:
            return self
        ids = tuple(sorted(member.id for member in found.started_voters))
        if not self.voters:
            return replace(self, size=max(self.size, _infer_size(found)), voters=ids)
        earlier = self.earlier if now - self.grown_at < REPLACEMENT_SECONDS else ()
        if len(ids) > self.size:
            # No check may have seen it with the size that was inferred.
            is_known = len(self.voters) == self.size
            earlier = earlier or (self.voters if is_known else ids[: self.size])
            return replace(
                self, size=len(ids), voters=ids, earlier=earlier, grown_at=now
            )
        if len(ids) == self.size or (earlier and self._ends_replacement(ids)):
            return replace(self, size=len(ids), voters=ids)
        return self

    def _ends_replacement(self, ids: tuple[str, ...]) -> bool:
        """Return whether the voters that have left were surplus since it grew."""
        is_one_less = len(ids) == self.size - 1
        if len(ids) != len(self.earlier):
            # An odd number of voters survives as many failures as one more would.
            return len(ids) > len(self.earlier) and is_one_less and len(ids) % 2 == 1
        newcomers = {*self.voters} - {*self.earlier}
        # A lone newcomer is more likely the survivor of a lost quorum.
        return is_one_less or (len(ids) > 1 and not newcomers.isdisjoint(ids))


def _infer_size(found: ExternalCheckResult) -> int:
    """Return the size of a cluster that is first seen, perhaps during a repair.

    Members that do not vote yet, and endpoints of no member, stand for missing voters.
    A single one beside an odd number of voters is more often a spare or a mistake.
    """
    voters = len(found.started_voters)
    # A member that has not started may be the one at such an endpoint.
    unstarted = sum(not member.has_started for member in found.members)
    places = len(found.members) + max(len(found.left_out) - unstarted, 0)
    return max(voters, places - 1 + places % 2)


def describe_accepted(name: str, size: int) -> Text:
    return say("The expected size of {name} is now {size}.", name=name, size=size)


def find_size_issues(
    found: ExternalCheckResult, expected: ExpectedSize
) -> Iterator[HealthIssue]:
    count = len(found.started_voters)
    if found.shows_membership and count < expected.size:
        yield HealthIssue(
            code=IssueCode.FEWER_VOTERS,
            what=say(
                "The cluster has only {count} of its {size} voters.",
                count=count,
                size=expected.size,
            ),
            do=join_sentences(
                say("Add the missing members, and promote them."),
                describe_accepting(found.name, count),
            ),
            commands=(repair_command(found.name),),
        )
