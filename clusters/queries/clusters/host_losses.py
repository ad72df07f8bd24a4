"""The effect of losing each host and zone of a running cluster."""

from collections.abc import Sequence
from dataclasses import dataclass

from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.hosts.failure_domains import domain_losses
from clusters.core.spec import ClusterSpec
from clusters.queries.members.rows import MemberRow
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class HostLossView:
    """The loss of one host or zone, after which `remaining` voters would serve.

    `is_down` means that none of its voters serves now.
    """

    kind: str
    name: str
    members: tuple[str, ...]
    remaining: int
    keeps_quorum: bool
    text: str
    is_down: bool


def host_losses(
    spec: ClusterSpec, members: Sequence[MemberRow], state: str
) -> tuple[HostLossView, ...]:
    """Return the losses, or none unless the cluster is known to have a quorum."""
    if not spec.hosts or state not in {ClusterState.HEALTHY, ClusterState.DEGRADED}:
        return ()
    zones = {member.host: member.zone for member in members}
    serving = [
        member.name
        for member in members
        if member.condition == MemberStatus.STARTED or member.cause == PANEL_CUT_OFF
    ]
    return tuple(
        HostLossView(
            kind=loss.kind.value,
            name=loss.name,
            members=loss.members,
            remaining=loss.remaining,
            keeps_quorum=loss.keeps_quorum,
            text=translate(loss.text),
            is_down=set(loss.members).isdisjoint(serving),
        )
        for loss in domain_losses(spec, zones, serving)
    )
