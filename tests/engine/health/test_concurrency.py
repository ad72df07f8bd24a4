"""Workers share due clusters, and a stale result never replaces a newer one."""

from dataclasses import replace
from datetime import timedelta

import pytest
from django.db.models import F
from django.db.models.functions import Now

from clusters.core.health.watermark import RevisionWatermark
from clusters.engine.health import claims, results
from clusters.engine.health.results import CheckResult, CheckStart
from clusters.models import Cluster, Observation, StateTransition
from tests.builders import cluster_row, operation_row
from tests.engine.health.conftest import make_due
from tests.racing import run_concurrently

pytestmark = pytest.mark.usefixtures("transactional_db")


def clusters(count):
    return [cluster_row(f"c{n}", first_port=20_000 + 20 * n) for n in range(count)]


def result(cluster, status="healthy", **facts):
    members = cluster.members.all()
    return CheckResult(
        cluster=cluster,
        start=CheckStart.read(cluster),
        observation=Observation(cluster=cluster, status=status, facts=facts),
        members=tuple(Observation(member=m, status="started") for m in members),
        reached=RevisionWatermark(),
        space=None,
    )


def test_each_due_cluster_is_claimed_by_one_worker():
    ids = [cluster.pk for cluster in clusters(12)]
    make_due()
    claimed = []
    run_concurrently(4, lambda _: claimed.extend(claims.claim_due(3, 60)))
    claimed += claims.claim_due(12, 60)
    assert sorted(claim.cluster_id for claim in claimed) == sorted(ids)
    assert claims.claim_due(12, 60) == []


def test_requested_clusters_come_first_then_the_longest_overdue():
    late, later, requested, paused = clusters(4)
    make_due(pk=late.pk)
    rows = Cluster.objects.filter(pk=later.pk)
    rows.update(next_check_at=Now() - timedelta(hours=1))
    operation_row(paused.name, kind="restore")
    assert claims.claim_due(9, 60) == [
        (requested.pk, True),
        (later.pk, False),
        (late.pk, False),
    ]


@pytest.mark.parametrize(
    ("count", "seconds"), [(0, 5), (500, 5), (800, 8), (1000, 10), (10_000, 10)]
)
def test_the_interval_grows_with_the_number_of_clusters(count, seconds):
    assert claims.interval_seconds(count) == seconds


@pytest.mark.guarantee
@pytest.mark.parametrize("time", ["began_at", "probed_at"])
def test_an_older_result_is_dropped_with_its_members(time):
    (cluster,) = clusters(1)
    old = result(cluster)
    later = replace(old.start, **{time: old.start.began_at + 1})
    new = replace(result(cluster, "degraded"), start=later, members=())
    assert results.store([new], wait=True) == {cluster.pk}
    assert results.store([old], wait=True) == set()
    stored = Observation.objects.filter(host=None)
    assert list(stored.values_list("status", flat=True)) == ["degraded"]


@pytest.mark.guarantee
def test_results_of_changed_or_deleted_clusters_are_dropped_from_a_batch():
    kept, changed, deleted = rows = clusters(3)
    batch = [result(cluster) for cluster in rows]
    Cluster.objects.filter(pk=changed.pk).update(generation=F("generation") + 1)
    Cluster.objects.filter(pk=deleted.pk).delete()
    assert results.store(batch, wait=False) == {kept.pk}


def test_the_number_of_queries_does_not_grow_with_the_batch(
    django_assert_max_num_queries,
):
    batch = [result(cluster) for cluster in clusters(10)]
    with django_assert_max_num_queries(9):
        assert len(results.store(batch, wait=False)) == 10


def test_only_changes_of_status_or_code_are_transitions():
    (cluster,) = clusters(1)
    for status, code in [
        ("healthy", ""),
        ("healthy", ""),
        ("degraded", "quota_near"),
        ("degraded", "no_space"),
        ("degraded", "no_space"),
    ]:
        results.store([result(cluster, status, code=code)], wait=True)
    history = cluster.transitions.values_list("previous_status", "status", "code")
    assert list(history.filter(member_name="")) == [
        ("", "healthy", ""),
        ("healthy", "degraded", "quota_near"),
        ("degraded", "degraded", "no_space"),
    ]
    assert list(history.filter(member_name="etcd2")) == [("", "started", "")]


def test_transitions_of_hosts_are_stored_and_expire():
    host = clusters(1)[0].members.first().host
    host.transitions.update(at=Now() - timedelta(days=31))
    for _ in range(2):
        Observation.keep("unusable", {"code": "engine_changed"}, host=host)
    StateTransition.delete_expired()
    history = host.transitions.values_list("previous_status", "status", "code")
    assert list(history) == [("usable", "unusable", "engine_changed")]
