"""The health status of a cluster that another panel has taken over."""

from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.summary import HealthSummary
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.takeover.records import CODE, advice_for, cause_for
from clusters.engine.health import results
from clusters.models import Cluster, Observation


def observe_taken_over(cluster: Cluster, start: results.CheckStart) -> None:
    """Store the cluster as unknown: its members and CAs may have changed since."""
    summary = HealthSummary(
        state=ClusterState.UNKNOWN,
        what=cause_for(cluster.taken_over_by),
        do=advice_for(cluster.name, cluster.taken_over_by),
        code=CODE,
    )
    result = results.CheckResult(
        cluster=cluster,
        start=start,
        observation=Observation(
            cluster_id=cluster.pk, status=summary.state.value, facts=summary.as_json()
        ),
        members=tuple(
            Observation(member=member, status=MemberStatus.UNKNOWN.value, facts={})
            for member in cluster.members.all()
        ),
        reached=RevisionWatermark.from_facts(start.previous),
        space=None,
    )
    results.store([result], wait=True)
