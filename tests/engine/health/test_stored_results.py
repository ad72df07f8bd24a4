"""Stored results are current, belong to one check, and name a running operation."""

from dataclasses import replace
from unittest.mock import Mock

from django.db.models.functions import Now

from clusters import queries
from clusters.core.errors import Unavailable
from clusters.core.observed import NO_LEADER
from clusters.core.text import say
from clusters.drivers.memory import MemoryDriver
from clusters.engine import wiring
from clusters.engine.discovery import store_monitor
from clusters.engine.health import full_check, results
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Observation, Operation, StateTransition
from clusters.queries import cluster_rows
from clusters.queries.health.transitions import recent_transitions


def check_without_leader(cluster, monkeypatch):
    probe = FakeConnection.probe

    def without_leader(*arguments):
        return replace(probe(*arguments), linearizable=False, error=NO_LEADER)

    with monkeypatch.context() as outage:
        outage.setattr(FakeConnection, "probe", without_leader)
        full_check.observe_cluster(cluster)


def test_the_members_and_the_verdict_are_of_the_same_check(cluster, monkeypatch):
    check_without_leader(cluster, monkeypatch)
    read = cluster_rows._members_of

    def read_after_a_check(pk):
        monkeypatch.setattr(cluster_rows, "_members_of", read)
        full_check.observe_cluster(cluster)
        return read(pk)

    monkeypatch.setattr(cluster_rows, "_members_of", read_after_a_check)
    assert queries.cluster_page("a").verdict.state == "healthy"


def test_an_outdated_check_of_a_host_is_repeated_once(cluster, monkeypatch):
    host = cluster.members.first().host
    current = wiring.driver_for(host).facts()
    answers = [replace(current, usable=False), current]
    monkeypatch.setattr(MemoryDriver, "facts", Mock(side_effect=answers))
    monkeypatch.setattr(results, "MAX_AGE_SECONDS", -1)

    full_check.observe_host(host)

    assert Observation.objects.get(host=host).status == "usable"
    assert not StateTransition.objects.filter(status="unusable")


def test_an_outdated_check_of_a_store_is_repeated_once(create_store, monkeypatch):
    store = create_store(protocol="v3")
    registry = wiring.registry_of(store)
    answers = [Unavailable(say("No answer."), code="timeout"), registry.probe()]
    monkeypatch.setattr(type(registry), "probe", Mock(side_effect=answers))
    monkeypatch.setattr(results, "MAX_AGE_SECONDS", -1)

    store_monitor.observe_store(store.pk)

    assert Observation.objects.get(store=store).status == "usable"
    assert not StateTransition.objects.filter(status="unusable")


def test_state_changes_link_to_the_operation_that_was_running(
    cluster, monkeypatch, admin_client
):
    full_check.observe_cluster(cluster)
    Operation.objects.update(kind="restart", started_at=Now())
    check_without_leader(cluster, monkeypatch)
    Operation.objects.update(finished_at=Now())
    full_check.observe_cluster(cluster)

    rows = [row for row in recent_transitions("a", 50) if row.name == "etcd1"]
    assert [row.operation for row in rows[:2]] == [None, Operation.objects.get().pk]
    page = admin_client.get("/clusters/a/activity/").text
    assert "during an operation" in page
