"""Metrics of each member, as the panel last saw it."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from prometheus_client.core import Metric

from clusters.core.external.members import member_specs
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.issue import IssueCode
from clusters.core.spec import Role
from clusters.models import Cluster
from clusters.queries.cluster_rows import fresh_facts
from clusters.queries.metrics.recent import recent_metrics
from clusters.queries.prometheus.gauges import gauge

_LABELS = ("cluster", "member")
# A field of MemberMetrics, and the name and description of its metric
_SCRAPED = (
    ("size", "database_size_bytes", "Size of the member's database."),
    ("memory", "resident_memory_bytes", "Memory that the member uses."),
    ("fsync_p99", "fsync_p99_seconds", "Recent p99 of WAL fsyncs."),
    ("commit_p99", "commit_p99_seconds", "Recent p99 of backend commits."),
    (
        "peer_round_trip_p99",
        "peer_round_trip_p99_seconds",
        "Recent p99 of round trips to the slowest peer.",
    ),
)


class _Member(NamedTuple):
    """A member of any cluster. `facts` are empty without a recent check of it."""

    cluster: str
    name: str
    facts: MemberHealthFacts
    host: str = ""
    zone: str = ""
    is_stopped: bool = False


def member_metrics(clusters: Sequence[Cluster]) -> Iterator[Metric]:
    members = [
        member
        for cluster in clusters
        for member in (_managed(cluster) if cluster.is_managed else _external(cluster))
    ]
    yield gauge(
        "member_info",
        "A member's host and zone, and the etcd version that it reports.",
        [*_LABELS, "host", "zone", "version"],
        (
            (m.cluster, m.name, m.host, m.zone, m.facts.get("version", ""), 1)
            for m in members
        ),
    )
    yield gauge(
        "member_serving",
        "Whether the member answered a linearizable read.",
        _LABELS,
        ((m.cluster, m.name, m.facts.get("serves")) for m in members),
    )
    yield gauge(
        "member_is_leader",
        "Whether the member is the leader.",
        _LABELS,
        ((m.cluster, m.name, m.facts.get("is_leader")) for m in members),
    )
    yield gauge(
        "member_stopped",
        "1 for each member that a user has stopped.",
        _LABELS,
        ((m.cluster, m.name, 1) for m in members if m.is_stopped),
    )
    yield from _scraped_metrics(clusters)


def _scraped_metrics(clusters: Sequence[Cluster]) -> Iterator[Metric]:
    """Yield the panel's own samples, for members that Prometheus cannot reach."""
    recent = recent_metrics()
    samples = [
        (cluster.name, name, sample)
        for cluster in clusters
        if cluster.pk in recent
        for name, sample in recent[cluster.pk].members.items()
    ]
    for field, name, description in _SCRAPED:
        rows = ((*labels, getattr(sample, field)) for *labels, sample in samples)
        yield gauge(f"member_{name}", description, _LABELS, rows)


def _managed(cluster: Cluster) -> Iterator[_Member]:
    for member in cluster.members.all():
        observation = getattr(member, "observation", None)
        if member.role != Role.PROXY:
            yield _Member(
                cluster=cluster.name,
                name=member.name,
                facts=observation.member_facts
                if observation and fresh_facts(cluster)
                else {},
                host=member.host.name,
                zone=member.host.zone,
                is_stopped=member.stopped_at is not None,
            )


def _external(cluster: Cluster) -> Iterator[_Member]:
    stored = fresh_facts(cluster).get("members", {})
    for member in member_specs(cluster.external.members):
        facts = stored.get(member.etcd_id, {})
        is_checked = facts.get("cause") != IssueCode.NOT_REACHABLE
        yield _Member(cluster.name, member.name, facts if is_checked else {})
