"""Plan that removes the data of replaced members after its retention period."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import with_dependencies
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def with_old_data_of(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with only the old data in the request's `volumes`."""
    named = request["volumes"]
    old = tuple(data for data in spec.old_data if data.volume in named)
    return replace(spec, old_data=old)


def plan_clean_up(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return with_dependencies(
        Step(
            kind=StepKind.REMOVE_OLD_DATA,
            target=old.volume,
            host=old.host,
            cause=say(
                "the retention period for the old data of {member} has ended",
                member=old.member,
            ),
        )
        for old in spec.old_data
    )
