"""Probe all members of a cluster, for steps and for health checks."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.health.partitions import has_dialed
from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec
from clusters.engine.job import Backends

PROBE_TIMEOUT = 1.0
_LOG_LINES = 1000


def probe_members(
    spec: ClusterSpec, tools: Backends, seconds: float = PROBE_TIMEOUT
) -> dict[str, MemberReport]:
    """Probe every voter in parallel, each with a short deadline."""
    return tools.etcd(spec).probe_all([m.name for m in spec.peers], seconds)


def has_open_stream(spec: ClusterSpec, tools: Backends, name: str, peer: int) -> bool:
    """Return whether a member's log shows that it is connected to the peer.

    Its metrics reflect only the latest event: they list a peer as inactive for good if
    a message from before the peer's restart fails after the reconnect.
    """
    member = spec.member(name)
    with suppress(BackendError):
        lines = tools.drivers[member.host].log_tail(spec.instance(member), _LOG_LINES)
        return has_dialed(lines, peer)
    return False
