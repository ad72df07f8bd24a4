"""Data that were emptied or restored under a cluster, whose IDs all stayed the same."""

from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.engine import sweep, watch
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster, Observation, Operation
from tests.engine.conftest import ASKER


@pytest.fixture
def written(create, finish, world):
    """A cluster of one with keys in it, which the panel has seen."""
    finish(create(size=1))
    cluster = Cluster.objects.get(name="a")
    for _ in range(3):
        world.write(endpoint(cluster))
    assert verdict_of(cluster).state == "healthy"
    return cluster


def endpoint(cluster):
    spec = cluster.to_spec()
    return spec.endpoint(spec.members[0])


def verdict_of(cluster):
    watch.observe_cluster(cluster)
    return queries.cluster_page("a").verdict


def begin_anew(world):
    """Its engine starts it again by itself, as an empty etcd with the same IDs."""
    world.wipe("a-etcd1-data")
    world.crash("a-etcd1")


def test_data_that_were_emptied_are_told_until_a_person_accepts_them(written, world):
    kept = written.etcd_id
    begin_anew(world)
    verdict = verdict_of(written)
    assert (verdict.state, verdict.code) == ("degraded", "data_anew")
    assert "from revision 4 " in verdict.what
    for _ in range(9):  # soon it is beyond what was lost
        world.write(endpoint(written))
    assert verdict_of(written).code == "data_anew"
    assert sweep.check_clusters() == 0, "there is nothing to repair"
    assert not Operation.objects.filter(kind="repair").exists()
    with pytest.raises(ConflictError):
        actions.accept_cluster_id(ASKER, "a", cluster_id="def")
    assert queries.cluster_page("a").went_back
    for _ in range(2):  # twice is once
        assert actions.accept_cluster_id(ASKER, "a").etcd_id == kept
        assert not queries.cluster_page("a").went_back
    assert verdict_of(written).state == "healthy"
    begin_anew(world)
    assert verdict_of(written).code == "data_anew", "what came after counts again"


def test_a_member_that_is_behind_is_no_loss(create, finish, world, monkeypatch):
    finish(create())
    cluster = Cluster.objects.get(name="a")
    world.write(endpoint(cluster))
    watch.observe_cluster(cluster)
    probe, first = FakeConnection.probe, endpoint(cluster)

    def behind(etcd, member, timeout):
        said = probe(etcd, member, timeout)
        return replace(said, revision=1) if said.endpoint == first else said

    monkeypatch.setattr(FakeConnection, "probe", behind)
    assert verdict_of(cluster).state == "healthy"


def test_what_is_accepted_during_a_look_stays_accepted(written, world, monkeypatch):
    begin_anew(world)
    watch.observe_cluster(written)
    probe_members = watch.probe_members

    def accepted_meanwhile(spec, tools):
        actions.accept_cluster_id(ASKER, "a")
        return probe_members(spec, tools)

    monkeypatch.setattr(watch, "probe_members", accepted_meanwhile)
    watch.observe_cluster(written)
    monkeypatch.undo()
    assert not queries.cluster_page("a").went_back
    assert verdict_of(written).state == "healthy"


def test_the_data_of_another_cluster_say_nothing_before_they_are_accepted(
    written, monkeypatch
):
    probe = FakeConnection.probe

    def moved(etcd, member, timeout):
        said = probe(etcd, member, timeout)
        return replace(said, cluster_id=0xABC, revision=9000)

    monkeypatch.setattr(FakeConnection, "probe", moved)
    assert verdict_of(written).code == "other_id"
    monkeypatch.undo()
    assert verdict_of(written).state == "healthy", "the right data are back"
    facts = Observation.objects.get(cluster=written).facts
    assert facts["reached"]["revision"] == 4
