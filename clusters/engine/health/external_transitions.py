"""The state changes of an external cluster's members, which have no observations."""

from collections.abc import Iterator

from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import MemberStatus
from clusters.models import Observation, StateTransition
from clusters.models.transition import transition_code

# Behind a load balancer, members alternate between these without any change.
_NO_PROBLEM = {
    (MemberStatus.STARTED.value, ""),
    (MemberStatus.UNKNOWN.value, IssueCode.NOT_REACHABLE.value),
}


def member_transitions(
    new: Observation, stored: ClusterHealthFacts
) -> Iterator[StateTransition]:
    """Yield unsaved transitions between a cluster's `stored` facts and `new` ones."""
    for key, facts in new.cluster_facts.get("members", {}).items():
        before = stored.get("members", {}).get(key, {})
        states = {(one.get("status"), transition_code(one)) for one in (before, facts)}
        if len(states) > 1 and states != _NO_PROBLEM:
            yield StateTransition(
                cluster_id=new.cluster_id,
                member_name=facts["name"],
                previous_status=before.get("status", ""),
                status=facts["status"],
                code=transition_code(facts),
            )
