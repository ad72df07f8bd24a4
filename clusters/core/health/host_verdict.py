"""Whether a cluster can use a host, from the host's own check and the cluster's.

Either check may fail first. Members leave a host once its own check has failed, or once
the cluster's has kept failing. The latter does not affect the host's other clusters.
"""

from collections.abc import Iterable
from enum import Enum, auto

from clusters.core.errors import Problem
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.reachability import HOST_UNREACHABLE
from clusters.core.text import say

# Five checks take at least 20 s, in which the host is checked several times.
MAX_HOST_FAILURES = 5
KEEPS_FAILING = say("It passes its own check, but this cluster's checks keep failing.")


class HostVerdict(Enum):
    """The verdict on a host that passed its own last check, or has had none."""

    USABLE = auto()
    UNDECIDED = auto()
    FAILING = auto()


def count_host_failure(previous: MemberHealthFacts) -> MemberHealthFacts:
    """Return a member's facts after one more check that could not read its host."""
    failures = previous.get("host_failures", 0) + 1
    return {"host_failures": min(failures, MAX_HOST_FAILURES)}


def judge_host(members: Iterable[MemberHealthFacts]) -> HostVerdict:
    """Judge by the facts of one cluster's members on the host."""
    verdict = HostVerdict.USABLE
    for facts in members:
        failures = facts.get("host_failures", 0)
        if failures >= MAX_HOST_FAILURES:
            return HostVerdict.FAILING
        if failures or facts.get("cause") == HOST_UNREACHABLE:
            verdict = HostVerdict.UNDECIDED
    return verdict


def undecided_host_problem(field: str, hosts: Iterable[str]) -> Problem:
    text = say(
        "The cluster's last check could not reach {hosts}, but the host's own last "
        "check did. The panel is checking again, to decide whether members must move. "
        "Try again in a minute.",
        hosts=", ".join(hosts),
    )
    return Problem(field=field, code="host_check_pending", text=text)
