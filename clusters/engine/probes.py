"""Probe all members of a cluster, for steps and for health checks."""

from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec
from clusters.engine.job import Backends

PROBE_TIMEOUT = 1.0


def probe_members(
    spec: ClusterSpec, tools: Backends, seconds: float = PROBE_TIMEOUT
) -> dict[str, MemberReport]:
    """Probe every voter in parallel, each with a short deadline."""
    return tools.etcd(spec).probe_all([m.name for m in spec.peers], seconds)
