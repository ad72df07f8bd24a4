"""Cluster ID check: only the cluster's own etcd counts at a member's port."""

from dataclasses import replace

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster, Operation
from clusters.queries.clusters.client_access import client_access
from tests.engine.conftest import ACTOR

OTHER_CLUSTER_ID = 0xABC


@pytest.fixture
def override_probe(monkeypatch):
    """Return a function that rewrites probe results with `changed(port, report)`."""
    probe = FakeConnection.probe

    def change(changed):
        def patched_probe(etcd, member, timeout):
            port = etcd.access(member).client.port
            return changed(port, probe(etcd, member, timeout))

        monkeypatch.setattr(FakeConnection, "probe", patched_probe)

    return change


def observe_page(cluster):
    full_check.observe_cluster(cluster)
    return queries.cluster_page(cluster.name)


def test_id_of_a_new_cluster_is_stored(cluster):
    assert cluster.etcd_id == format(cluster.to_spec().predicted_cluster_id(), "x")
    assert queries.cluster_page("a").cluster_id == cluster.etcd_id


def test_missing_id_is_stored_at_the_next_health_check(cluster):
    stored_id = cluster.etcd_id
    Cluster.objects.update(etcd_id="")
    observe_page(Cluster.objects.get())
    assert Cluster.objects.get().etcd_id == stored_id


def test_foreign_etcd_at_a_member_port_is_reported(cluster, override_probe):
    Cluster.objects.update(hands_off=True)
    first, *others = cluster.to_spec().members
    override_probe(
        lambda port, report: (
            replace(
                report, reachable=True, linearizable=True, cluster_id=7, member_id=8
            )
            if port == first.client_port
            else report
        )
    )
    page = observe_page(cluster)
    named = f"Another etcd answers on port {first.client_port}."
    assert (page.verdict.state, page.verdict.code) == ("degraded", "stranger")
    assert page.verdict.what == named
    assert (page.serving, page.drift, page.found_id) == (2, (), "")
    assert (page.members[0].status, page.members[0].why) == ("unreachable", named)
    own_id = f"{cluster.to_spec().member_id(first):x}"  # as it last reported it
    assert (page.members[0].id, page.members[0].id_is_predicted) == (own_id, False)
    assert page.endpoints == tuple(f"127.0.0.1:{m.client_port}" for m in others)
    assert str(first.client_port) not in page.etcdctl


def test_a_stopped_members_port_is_not_given_to_clients(cluster, world, override_probe):
    Cluster.objects.update(hands_off=True)
    first, *others = (
        f"http://127.0.0.1:{m.client_port}" for m in cluster.members.all()
    )
    cluster.members.filter(name="etcd1").update(stopped_at=timezone.now())
    assert client_access("a").endpoints == tuple(others)

    world.crash("a-etcd1", 0)
    override_probe(
        lambda port, report: (
            replace(report, reachable=True, cluster_id=7, member_id=8)
            if first.endswith(f":{port}")
            else report
        )
    )
    page = observe_page(Cluster.objects.get())
    assert page.client_urls == page.client_locations.machine.urls == tuple(others)

    cluster.members.update(stopped_at=timezone.now())
    access = client_access("a")
    assert (access.endpoints, "is stopped" in access.refusal) == ((), True)


def test_foreign_process_at_an_exited_members_port_is_reported(
    cluster, world, override_probe
):
    Cluster.objects.update(hands_off=True)
    first = cluster.to_spec().members[0]
    world.die_on_start("a-etcd1", ["listen: address already in use"], times=1)
    world.crash("a-etcd1", 1)
    override_probe(
        lambda port, report: (
            replace(report, reachable=False, error="deadline exceeded")
            if port == first.client_port
            else report
        )
    )
    verdict = observe_page(cluster).verdict
    assert (verdict.state, verdict.code) == ("degraded", "stranger")
    assert verdict.what.startswith(f"Another program holds port {first.client_port}")


def test_name_lookup_timeout_is_not_a_foreign_process(cluster, world, override_probe):
    """A containerized panel connects by name, and names vanish with their
    containers.
    """
    Cluster.objects.update(hands_off=True)
    first = cluster.to_spec().members[0]
    world.die_on_start("a-etcd1", ["listen: address already in use"], times=1)
    world.crash("a-etcd1", 1)
    override_probe(
        lambda port, report: (
            replace(
                report,
                endpoint="a-etcd1:2379",
                reachable=False,
                error="deadline exceeded",
            )
            if port == first.client_port
            else report
        )
    )
    page = observe_page(cluster)
    assert (page.verdict.state, page.verdict.code) == ("degraded", "")
    assert page.members[0].cause != "stranger"


def with_other_cluster_id(_, report):
    return replace(report, cluster_id=OTHER_CLUSTER_ID) if report.reachable else report


def test_manually_restored_cluster_is_healthy_once_accepted(cluster, override_probe):
    override_probe(with_other_cluster_id)
    page = observe_page(cluster)
    assert (page.verdict.state, page.verdict.code) == ("degraded", "other_id")
    assert page.found_id == "abc"
    (line,) = page.drift
    assert line.startswith("accept the cluster ID abc: ")
    with pytest.raises(ConflictError):
        actions.accept_cluster_id(ACTOR, "a", cluster_id="def")
    for _ in range(2):  # idempotent
        accepted = actions.accept_cluster_id(ACTOR, "a", cluster_id="abc")
        assert accepted.etcd_id == "abc"
    assert queries.cluster_page("a").found_id == ""
    page = observe_page(Cluster.objects.get())
    assert (page.verdict.state, page.drift, page.cluster_id) == ("healthy", (), "abc")


def test_unobserved_cluster_id_cannot_be_accepted(cluster):
    with pytest.raises(ConflictError) as refusal:
        actions.accept_cluster_id(ACTOR, "a")
    assert refusal.value.code == "other_id_not_seen"
    assert Cluster.objects.get().etcd_id == cluster.etcd_id


def test_repair_does_not_mistake_a_foreign_etcd_for_its_member(
    cluster, world, override_probe, finish
):
    first = cluster.to_spec().members[0]
    world.remove("a-etcd1")
    world.die_on_start("a-etcd1", ["listen: address already in use"], times=100)
    override_probe(
        lambda port, report: (
            replace(
                report, reachable=True, linearizable=True, cluster_id=7, member_id=8
            )
            if port == first.client_port
            else report
        )
    )
    assert sweep.check_clusters() == 1
    progress = finish(Operation.objects.get(kind="repair"))
    assert progress.state == "failed", progress
    assert queries.cluster_page("a").verdict.code == "stranger"
