"""Metrics from the last health check of each cluster."""

from collections.abc import Iterator, Mapping, Sequence

from prometheus_client.core import Metric

from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.status import ClusterState
from clusters.models import Cluster, Operation
from clusters.queries.cluster_rows import fresh_facts, get_expected_size, serving_count
from clusters.queries.health.cluster_warnings import cluster_findings
from clusters.queries.prometheus.gauges import gauge

# In the other states, the panel cannot tell.
_HAS_QUORUM = {
    ClusterState.HEALTHY: True,
    ClusterState.DEGRADED: True,
    ClusterState.NO_QUORUM: False,
}
_SPACE = (
    ("size", "database_size_bytes", "Size of the database closest to its quota."),
    (
        "in_use",
        "database_in_use_bytes",
        "Bytes in use in the database closest to its quota.",
    ),
    ("quota", "database_quota_bytes", "The size at which etcd refuses writes."),
)


def health_metrics(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> Iterator[Metric]:
    """Yield the metrics of rows from `with_observation`, annotated with `now`."""
    yield gauge(
        "cluster_info",
        "A cluster's etcd version and kind of hosts.",
        ["cluster", "version", "host_kind"],
        ((c.name, c.version, c.host_kind, 1) for c in clusters),
    )
    yield from _state_metrics(clusters, running)
    yield from _problem_metrics(clusters, running)
    for key, name, description in _SPACE:
        yield gauge(
            f"cluster_{name}",
            description,
            ["cluster"],
            ((c.name, (fresh_facts(c).get("space") or {}).get(key)) for c in clusters),
        )


def _state_metrics(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> Iterator[Metric]:
    states = {c.name: _state(c, running.get(c.name)) for c in clusters}
    yield gauge(
        "cluster_state",
        "1 for the state that the cluster is in, 0 for the others.",
        ["cluster", "state"],
        ((name, one, one == states[name]) for name in states for one in ClusterState),
    )
    yield gauge(
        "cluster_has_quorum",
        "Whether the cluster has a quorum.",
        ["cluster"],
        ((name, _HAS_QUORUM.get(state)) for name, state in states.items()),
    )
    yield gauge(
        "cluster_members",
        "Number of voting members.",
        ["cluster"],
        ((c.name, c.size) for c in clusters),
    )
    yield gauge(
        "cluster_members_expected",
        "Number of voting members that the cluster should have.",
        ["cluster"],
        ((c.name, get_expected_size(c)) for c in clusters),
    )
    yield gauge(
        "cluster_members_serving",
        "Number of members that answered a linearizable read.",
        ["cluster"],
        ((c.name, serving_count(c)) for c in clusters),
    )
    yield gauge(
        "cluster_last_check_age_seconds",
        "Time since the last health check, or since creation if there was none.",
        ["cluster"],
        ((c.name, _check_age(c)) for c in clusters),
    )


def _problem_metrics(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> Iterator[Metric]:
    yield gauge(
        "cluster_issue",
        "1 for each health issue that the last check found.",
        ["cluster", "code"],
        ((c.name, code, 1) for c in clusters for code in _issue_codes(c)),
    )
    warnings = {
        (name, one.code)
        for name, own in cluster_findings(clusters, running).items()
        for one in own
        if one.code not in SPACE_CODES
    }
    yield gauge(
        "cluster_warning",
        "1 for each warning, such as an overdue backup.",
        ["cluster", "code"],
        ((name, code, 1) for name, code in sorted(warnings)),
    )


def _state(cluster: Cluster, running: Operation | None) -> ClusterState:
    if running is not None and running.rules.state:
        return running.rules.state
    is_fresh = vars(cluster)["is_fresh"]
    return ClusterState(cluster.observation.status if is_fresh else "unknown")


def _check_age(cluster: Cluster) -> float:
    observation = getattr(cluster, "observation", None)
    since = observation.seen_at if observation else cluster.created_at
    return max(float((vars(cluster)["now"] - since).total_seconds()), 0)


def _issue_codes(cluster: Cluster) -> list[str]:
    facts = fresh_facts(cluster)
    codes = {facts.get("code", ""), *(note["code"] for note in facts.get("notes", ()))}
    return sorted(filter(None, codes))
