"""Make a cluster whole again that has lost most of its members for good.

Those that were on hosts that are away get another host.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_phases
from clusters.core.plan.restoring import collect_old_data, restore_phases, with_restore
from clusters.core.snapshots import OWN_SNAPSHOT
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

# Of a member, what is another one when its host is.
LOCATION_FIELDS = ("host", "client_port", "peer_port", "address")


def with_recovery(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The same with what the surviving members have, which is yet to be copied; with a
    snapshot where nobody has survived.

    Members whose host is away are at the `locations` that were chosen for them.
    """
    locations = request.get("places", {})
    members = (replace(m, **locations.get(m.name, {})) for m in spec.members)
    address = request.get("bind_address", spec.bind_address)
    moved = replace(spec, members=tuple(members), bind_address=address)
    target = with_restore(moved, {"snapshot": OWN_SNAPSHOT, **request})
    # The hosts that are away are asked once more before their data is given up.
    return replace(target, old_data=collect_old_data(spec, target))


def plan_recovery(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """A restore, after a check of the hosts that members move to."""
    cause = say("new host for members whose host is unreachable")
    checks = [
        Step(kind=StepKind.CHECK_HOST, target=host, host=host, cause=cause)
        for host in _new_hosts(spec)
    ]
    return in_phases((checks, *restore_phases(spec, observed)))


def _new_hosts(spec: ClusterSpec) -> tuple[str, ...]:
    """Those on which no member was before."""
    previous = {(old.member, old.host) for old in spec.old_data}
    return tuple(
        host
        for host in spec.hosts
        if all((member.name, host) not in previous for member in spec.on(host))
    )
