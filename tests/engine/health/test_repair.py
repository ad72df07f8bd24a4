"""Members with intact data are restarted automatically; empty ones never are."""

from datetime import timedelta

import pytest
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.discovery.dns.coredns import OLD_DNS_IMAGE
from clusters.core.request import DiscoveryRequest
from clusters.engine import sweep, wiring
from clusters.engine.health import full_check
from clusters.models import Cluster, Observation, Operation
from tests.engine.conftest import ACTOR


def status(member):
    rows = queries.cluster_page("a").members
    return next(row.status for row in rows if row.name == member)


def test_removed_member_is_recreated_on_its_data(cluster, world, finish):
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 1
    assert queries.cluster_page("a").verdict.state in {"degraded", "unknown"}
    progress = finish(Operation.objects.get(kind="repair"))
    assert progress.state == "succeeded"
    assert world.counts()["create_volume", "a-etcd2-data"] == 1
    assert status("etcd2") == "started"


def test_recreated_member_keeps_its_aliases(create, finish, world, host):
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


def test_member_is_not_started_on_an_emptied_volume(cluster, world, finish):
    world.remove("a-etcd2")
    world.wipe("a-etcd2-data")
    assert sweep.check_clusters() == 1
    progress = finish(Operation.objects.get(kind="repair"))
    assert (progress.state, progress.code) == ("failed", "member_lost")
    starts = [c for c in world.calls() if c["verb"] == "start_instance"]
    assert [c["target"] for c in starts].count("a-etcd2") == 1
    assert status("etcd2") != "started"


def test_last_member_is_started_and_reports_the_lost_quorum(cluster, world, finish):
    world.remove("a-etcd3")
    for member in ("a-etcd1", "a-etcd2"):
        world.remove(member)
        world.remove(f"{member}-data")
    assert sweep.check_clusters() == 1
    repair = finish(Operation.objects.get(kind="repair"))
    assert repair.state == "succeeded", (repair.code, repair.explanation)
    assert repair.explanation.startswith(
        "etcd3 is running, but cannot serve: too many other members are down."
    )
    assert sweep.check_clusters() == 0
    assert queries.cluster_page("a").next_act.offer == "recover"


def test_repair_waits_for_the_engine_grace_period(cluster, world, monkeypatch):
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(seconds=4))
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 0
    assert sweep.check_clusters() == 0
    row = Observation.objects.filter(member__name="etcd2")
    row.update(since=Now() - timedelta(seconds=5))
    assert sweep.check_clusters() == 1


def test_member_is_repaired_when_its_volume_returns(cluster, world, finish):
    world.remove("a-etcd2")
    world.remove("a-etcd2-data")
    sweep.check_clusters()
    labels = world.labels()["volumes"]["a-etcd1-data"]
    world.add_volume("a-etcd2-data", labels=labels)
    assert sweep.check_clusters() == 1


def test_health_checks_continue_during_a_repair(cluster, world):
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 1
    world.remove("a-etcd3")
    assert sweep.check_clusters() == 0
    assert status("etcd3") == "unstarted"
    assert Operation.objects.filter(kind="repair").count() == 1


def test_paused_repair_still_runs_health_checks(cluster, world):
    Cluster.objects.update(hands_off=True)
    world.remove("a-etcd2")
    assert sweep.check_clusters() == 0
    assert status("etcd2") == "unstarted"


def test_failed_repair_is_not_retried_immediately(cluster, world, finish):
    world.die_on_start("a-etcd2", ["no"], times=100)
    world.remove("a-etcd2")
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="repair")).state == "failed"
    assert sweep.check_clusters() == 0


def test_quorum_is_evaluated_from_member_reports(cluster, world):
    Cluster.objects.update(hands_off=True)
    world.remove("a-etcd1")
    sweep.check_clusters()
    health = queries.cluster_page("a").verdict
    assert health.state == "degraded"
    assert health.what == "2 of 3 members healthy; survives 0 more failures."
    world.remove("a-etcd2")
    sweep.check_clusters()
    health = queries.cluster_page("a").verdict
    assert health.state == "no_quorum"
    assert "reads and writes fail" in health.what


# Other bootstrap modes


@pytest.fixture
def named(create, finish):
    """Return a cluster bootstrapped by DNS SRV, with its own name server."""
    zone = DiscoveryRequest(domain="ex.test")
    made = create(bootstrap="dns_srv", version="3.7.4", discovery=zone)
    assert finish(made).state == "succeeded"
    return Cluster.objects.get(name="a")


def run_repair(finish):
    assert sweep.check_clusters() == 1
    progress = finish(Operation.objects.get(kind="repair"))
    assert progress.state == "succeeded", progress
    return [(step.kind, step.target) for step in progress.steps]


@pytest.mark.usefixtures("named")
def test_removed_name_server_is_recreated(world, finish):
    world.remove("a-dns")
    assert run_repair(finish) == [("create_dns", "a-dns"), ("start_dns", "a-dns")]
    assert "a-dns" in world.things()["instances"]
    assert sweep.check_clusters() == 0


@pytest.mark.usefixtures("named")
def test_name_server_is_recreated_from_an_earlier_image(world, finish, settings):
    settings.PANEL_DNS_IMAGE = "coredns/coredns:99.0.0"
    world.keep_image(OLD_DNS_IMAGE)
    assert sweep.check_clusters() == 0  # the running one is left as is
    world.remove("a-dns")
    assert run_repair(finish) == [("create_dns", "a-dns"), ("start_dns", "a-dns")]
    assert sweep.check_clusters() == 0


@pytest.mark.usefixtures("named")
def test_stopped_name_server_is_started(world, finish):
    world.crash("a-dns")
    assert run_repair(finish) == [("start_dns", "a-dns")]
    assert sweep.check_clusters() == 0


def test_recreated_member_keeps_its_fixed_address(named, world, finish):
    before = [call for call in world.calls() if call["verb"] == "create_instance"]
    world.remove("a-etcd2")
    kinds = [kind for kind, _ in run_repair(finish)]
    assert kinds == [
        "check_listed",
        "create_member",
        "start_member",
        "set_restart_policy",
        "await_member",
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
def test_proxy_is_recreated_as_a_proxy(world, finish):
    assert status("etcd4") == "proxy"
    world.remove("a-etcd4")
    kinds = [kind for kind, _ in run_repair(finish)]
    assert kinds == [
        "create_member",
        "start_proxy",
        "set_restart_policy",
        "await_proxy",
    ]
    assert status("etcd4") == "proxy"


@pytest.mark.usefixtures("with_proxy")
def test_member_is_repaired_after_its_store_was_deleted(world, finish, delete):
    assert finish(delete("meet")).state == "succeeded"
    world.remove("a-etcd2")
    assert "start_member" in [kind for kind, _ in run_repair(finish)]
    assert status("etcd2") == "started"


@pytest.mark.usefixtures("with_proxy")
def test_a_cluster_is_deleted_although_its_store_is_gone(world, finish, delete):
    assert finish(delete("meet")).state == "succeeded"
    assert finish(delete("a")).state == "succeeded"
    assert world.things() == {"instances": [], "volumes": [], "networks": []}


def test_pausing_repair_during_a_health_check_takes_effect(cluster, world, monkeypatch):
    world.remove("a-etcd2")
    observe = full_check.observe_cluster

    def observe_slowly(row, *_):
        seen = observe(row)
        actions.set_repair_paused(ACTOR, "a", hands_off=True)
        return seen

    monkeypatch.setattr(full_check, "observe_cluster", observe_slowly)
    assert sweep.check_clusters() == 0
    assert not Operation.objects.filter(kind="repair").exists()


def test_cluster_deleted_during_a_check_does_not_block_others(
    create, finish, world, monkeypatch
):
    for name in ("a", "b"):
        finish(create(name, size=1))
    world.remove("b-etcd1")
    observe = full_check.observe_cluster

    def observe_slowly(row, *_):
        Cluster.objects.filter(name="a").delete()
        return observe(row)

    monkeypatch.setattr(full_check, "observe_cluster", observe_slowly)
    assert sweep.check_clusters() == 1
    assert Operation.objects.get(kind="repair").cluster_name == "b"


def test_engine_outage_does_not_abort_the_health_checks(create, finish, world):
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
