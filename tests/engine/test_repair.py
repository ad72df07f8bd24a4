"""Members whose data is intact come back by themselves; an empty one never does."""

from datetime import timedelta

import pytest
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.dns.coredns import OLD_DNS_IMAGE
from clusters.core.request import DiscoveryRequest
from clusters.engine import sweep, watch, wiring
from clusters.models import Cluster, Observation, Operation
from tests.engine.conftest import ASKER


def status(member):
    rows = queries.cluster_page("a").members
    return next(row.status for row in rows if row.name == member)


def test_a_member_that_was_removed_comes_back_on_its_data(cluster, world, finish):
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 1
    assert queries.cluster_page("a").verdict.state in {"degraded", "unknown"}
    progress = finish(Operation.objects.get(kind="repair"))
    assert progress.state == "succeeded"
    assert world.counts()["create_volume", "a-etcd2-data"] == 1
    assert status("etcd2") == "started"


def test_the_names_that_programs_know_come_back_with_it(create, finish, world, host):
    names = {"etcd1": ("store",), "etcd2": ("store", "kv.example.test")}
    finish(create(member_aliases=names))
    driver = wiring.driver_for(host)
    before = driver.names_on_network("a-net").keys()
    assert {"store", "kv.example.test"} <= {*before}
    world.remove("a-etcd2")
    assert "kv.example.test" not in driver.names_on_network("a-net")
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    assert driver.names_on_network("a-net").keys() == before


def test_a_member_whose_data_is_gone_is_reported_and_never_started_empty(
    cluster, world
):
    world.remove("a-etcd2")
    world.remove("a-etcd2-data")
    assert sweep.check_clusters() == 0
    assert status("etcd2") == "lost"
    assert not Operation.objects.filter(kind="repair").exists()
    page = queries.cluster_page("a")
    assert page.verdict.do == (
        "Replace etcd2: a new member copies the data from the others."
    )
    lost = next(row for row in page.members if row.name == "etcd2")
    assert lost.cause == "member_lost"
    assert lost.why.startswith("Its data is missing from a-etcd2-data on world.")
    assert lost.advice == "Replace etcd2: a new member copies the data from the others."


def test_a_member_whose_volume_was_emptied_is_not_started_on_it(cluster, world, finish):
    world.remove("a-etcd2")
    world.wipe("a-etcd2-data")
    assert sweep.check_clusters() == 1
    progress = finish(Operation.objects.get(kind="repair"))
    assert (progress.state, progress.code) == ("failed", "member_lost")
    starts = [c for c in world.calls() if c["verb"] == "start_instance"]
    assert [c["target"] for c in starts].count("a-etcd2") == 1
    assert status("etcd2") != "started"


def test_the_last_member_is_started_and_says_why_it_does_not_serve(
    cluster, world, finish
):
    world.remove("a-etcd3")
    for member in ("a-etcd1", "a-etcd2"):
        world.remove(member)
        world.remove(f"{member}-data")
    assert sweep.check_clusters() == 1
    repair = finish(Operation.objects.get(kind="repair"))
    assert repair.state == "succeeded", (repair.code, repair.explanation)
    assert repair.explanation.startswith(
        "etcd3 is running, but cannot serve: too many other members lost their data."
    )
    assert sweep.check_clusters() == 0
    assert queries.cluster_page("a").next_act.offer == "recover"


def test_a_container_that_stopped_is_left_to_its_engine_at_first_sight(
    cluster, world, monkeypatch
):
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(seconds=4))
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 0
    assert sweep.check_clusters() == 0
    row = Observation.objects.filter(member__name="etcd2")
    row.update(since=Now() - timedelta(seconds=5))
    assert sweep.check_clusters() == 1


def test_data_that_is_put_back_brings_its_member_back(cluster, world, finish):
    world.remove("a-etcd2")
    world.remove("a-etcd2-data")
    sweep.check_clusters()
    labels = world.labels()["volumes"]["a-etcd1-data"]
    world.add_volume("a-etcd2-data", labels=labels)
    assert sweep.check_clusters() == 1


def test_a_cluster_is_looked_at_while_it_is_repaired(cluster, world):
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 1
    world.remove("a-etcd3")
    assert sweep.check_clusters() == 0
    assert status("etcd3") == "unstarted"
    assert Operation.objects.filter(kind="repair").count() == 1


def test_hands_off_stops_all_but_watching(cluster, world):
    Cluster.objects.update(hands_off=True)
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 0
    assert status("etcd2") == "unstarted"


def test_repairs_that_do_not_help_are_not_tried_for_ever(cluster, world, finish):
    world.die_on_start("a-etcd2", ["no"], times=100)
    world.remove("a-etcd2")
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="repair")).state == "failed"
    assert sweep.check_clusters() == 0


def test_quorum_is_judged_by_what_members_say(cluster, world):
    Cluster.objects.update(hands_off=True)
    world.remove("a-etcd1")
    sweep.check_clusters()
    verdict = queries.cluster_page("a").verdict
    assert verdict.state == "degraded"
    assert verdict.what == "2 of 3 members healthy; survives 0 more failures."
    world.remove("a-etcd2")
    sweep.check_clusters()
    verdict = queries.cluster_page("a").verdict
    assert verdict.state == "no_quorum"
    assert "0 of 3 members serving, 2 needed" in verdict.what


# Clusters that met in other ways


@pytest.fixture
def named(create, finish):
    """Met by records, on a network with a name server of its own."""
    zone = DiscoveryRequest(domain="ex.test")
    made = create(bootstrap="dns_srv", version="3.7.4", discovery=zone)
    assert finish(made).state == "succeeded"
    return Cluster.objects.get(name="a")


def repaired(finish):
    assert sweep.check_clusters() == 1
    progress = finish(Operation.objects.get(kind="repair"))
    assert progress.state == "succeeded", progress
    return [(step.kind, step.target) for step in progress.steps]


@pytest.mark.usefixtures("named")
def test_a_name_server_that_was_removed_comes_back(world, finish):
    world.remove("a-dns")
    assert repaired(finish) == [("create_dns", "a-dns"), ("start_dns", "a-dns")]
    assert "a-dns" in world.things()["instances"]
    assert sweep.check_clusters() == 0


@pytest.mark.usefixtures("named")
def test_a_name_server_comes_back_from_the_image_of_an_earlier_panel(
    world, finish, settings
):
    settings.PANEL_DNS_IMAGE = "coredns/coredns:99.0.0"
    world.keep_image(OLD_DNS_IMAGE)
    assert sweep.check_clusters() == 0  # the one that runs stays as it is
    world.remove("a-dns")
    assert repaired(finish) == [("create_dns", "a-dns"), ("start_dns", "a-dns")]
    assert sweep.check_clusters() == 0


@pytest.mark.usefixtures("named")
def test_a_name_server_that_stopped_is_started(world, finish):
    world.crash("a-dns")
    assert repaired(finish) == [("start_dns", "a-dns")]
    assert sweep.check_clusters() == 0


def test_a_member_with_a_fixed_address_comes_back_at_it(named, world, finish):
    before = [call for call in world.calls() if call["verb"] == "create_instance"]
    world.remove("a-etcd2")
    kinds = [kind for kind, _ in repaired(finish)]
    assert kinds == [
        "create_member",
        "start_member",
        "await_member",
        "set_restart_policy",
    ]
    assert len(before) == 3
    assert status("etcd2") == "started"
    assert named.members.get(name="etcd2").address == named.to_spec().members[1].address


@pytest.fixture
def with_proxy(create, create_store, finish, world):
    world.offer_image("quay.io/coreos/etcd:v3.5.36")
    create_store()
    made = create(bootstrap="discovery_v2", version="3.5.36", extra_members=1)
    assert finish(made).state == "succeeded"


@pytest.mark.usefixtures("with_proxy")
def test_a_proxy_comes_back_as_a_proxy(world, finish):
    assert status("etcd4") == "proxy"
    world.remove("a-etcd4")
    kinds = [kind for kind, _ in repaired(finish)]
    assert kinds == [
        "create_member",
        "start_proxy",
        "await_proxy",
        "set_restart_policy",
    ]
    assert status("etcd4") == "proxy"


@pytest.mark.usefixtures("with_proxy")
def test_a_member_comes_back_although_its_store_is_gone(world, finish, delete):
    assert finish(delete("meet")).state == "succeeded"
    world.remove("a-etcd2")
    assert "start_member" in [kind for kind, _ in repaired(finish)]
    assert status("etcd2") == "started"


@pytest.mark.usefixtures("with_proxy")
def test_a_cluster_is_deleted_although_its_store_is_gone(world, finish, delete):
    assert finish(delete("meet")).state == "succeeded"
    assert finish(delete("a")).state == "succeeded"
    assert world.things() == {"instances": [], "volumes": [], "networks": []}


def test_hands_off_that_is_said_during_a_look_is_heeded(cluster, world, monkeypatch):
    world.remove("a-etcd2")
    observe = watch.observe_cluster

    def observe_slowly(row):
        seen = observe(row)
        actions.set_repair_paused(ASKER, "a", hands_off=True)
        return seen

    monkeypatch.setattr(watch, "observe_cluster", observe_slowly)
    assert sweep.check_clusters() == 0
    assert not Operation.objects.filter(kind="repair").exists()


def test_a_cluster_that_is_deleted_during_a_look_keeps_no_other_from_it(
    create, finish, world, monkeypatch
):
    for name in ("a", "b"):
        finish(create(name, size=1))
    world.remove("b-etcd1")
    observe = watch.observe_cluster

    def observe_slowly(row):
        Cluster.objects.filter(name="a").delete()
        return observe(row)

    monkeypatch.setattr(watch, "observe_cluster", observe_slowly)
    assert sweep.check_clusters() == 1
    assert Operation.objects.get(kind="repair").cluster_name == "b"


def test_an_engine_that_is_away_does_not_keep_others_from_being_looked_at(
    create, finish, world
):
    for name in ("a", "b"):
        finish(create(name, size=1))
    world.stop_engine()
    assert sweep.check_clusters() == 0
    for name in ("a", "b"):
        (row,) = queries.cluster_page(name).members
        assert row.status == "unreachable"
    world.start_engine()
    world.remove("b-etcd1")
    assert sweep.check_clusters() == 1
    assert Operation.objects.get(kind="repair").cluster_name == "b"
