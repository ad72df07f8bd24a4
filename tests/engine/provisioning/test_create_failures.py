"""A rejected or failed create names the cause and leaves nothing behind."""

import pytest

from clusters import actions
from clusters.models import Cluster, PortLease
from clusters.queries.texts import showing_details
from tests.engine.conftest import ACTOR

NOTHING = {"instances": [], "volumes": [], "networks": []}


EXPLICIT_PORTS = {
    "client_ports": (23791, 23792, 23793),
    "peer_ports": (23801, 23802, 23803),
}


def nothing_is_left(world):
    return (
        world.things() == NOTHING
        and not Cluster.objects.exists()
        and not PortLease.objects.exists()
    )


@pytest.mark.parametrize(
    ("add_foreign", "name"),
    [
        ("add_instance", "a-etcd2"),
        ("add_volume", "a-etcd1-data"),
        ("add_network", "a-net"),
    ],
)
def test_foreign_object_with_the_same_name_is_never_touched(
    create, finish, world, add_foreign, name
):
    getattr(world, add_foreign)(name)
    before = world.things()
    progress = finish(create())
    assert (progress.state, progress.code) == ("rejected", "name_conflict")
    assert name in progress.explanation
    assert world.things() == before
    assert world.counts() == {}
    assert not Cluster.objects.exists()


def test_a_port_in_use_is_named_with_its_owner(create, finish, world):
    world.take_port(23802, "nginx (pid 4711)")
    progress = finish(create(**EXPLICIT_PORTS))
    assert (progress.state, progress.code) == ("rejected", "port_in_use")
    assert "23802" in progress.explanation
    assert "nginx" in progress.explanation
    assert nothing_is_left(world)


def test_automatic_ports_avoid_foreign_processes(create, finish, world):
    world.take_port(23802, "nginx (pid 4711)")
    world.take_port(23811)
    operation = create()
    assert finish(operation).state == "succeeded"
    assert operation.events.filter(code="ports_moved").count() == 1
    leases = set(PortLease.objects.values_list("port", flat=True))
    assert leases == {23831, 23832, 23833, 23841, 23842, 23843}


@pytest.mark.parametrize(("name", "port"), [("a", 23791), ("b", 23811)])
def test_only_its_namesake_gets_a_deleted_clusters_ports(create, finish, name, port):
    finish(create())
    finish(actions.delete_cluster(ACTOR, "a", confirm="a"))

    assert finish(create(name=name)).state == "succeeded"
    assert min(PortLease.objects.values_list("port", flat=True)) == port


def test_explicit_client_ports_stay_when_peer_ports_move(create, finish, world):
    world.take_port(23802)
    operation = create(client_ports=(24001, 24002, 24003))
    assert finish(operation).state == "succeeded"
    leases = set(PortLease.objects.values_list("port", flat=True))
    assert leases == {24001, 24002, 24003, 23821, 23822, 23823}


def test_nearly_full_disk_is_reported_with_sizes(create, finish, world, host):
    from clusters.engine.health import full_check

    world.free_disk(900 * 1024**2)
    full_check.observe_host(host)
    progress = finish(create())
    assert (progress.state, progress.code) == ("rejected", "disk_nearly_full")
    assert "900 MiB of free disk space; 1536 MiB needed" in progress.explanation


def test_an_alias_taken_on_an_existing_network_is_refused(create, finish, world):
    world.add_network("shared")
    world.take_alias("shared", "etcd2", "other-etcd2")
    progress = finish(create(network="shared"))
    assert (progress.state, progress.code) == ("rejected", "alias_taken")
    assert "other-etcd2" in progress.explanation


def test_a_limited_token_does_not_learn_which_cluster_has_the_alias(
    create, finish, world
):
    world.add_network("shared")
    finish(create(name="payroll", network="shared"))
    progress = finish(create(network="shared"))
    assert progress.code == "alias_taken"
    assert "a member of another cluster" in progress.explanation
    assert "payroll" not in repr(progress)
    with showing_details():
        assert "payroll-etcd1" in finish(create(network="shared")).explanation


def test_extra_alias_of_a_foreign_container_is_rejected(create, finish, world):
    world.add_network("shared")
    world.take_alias("shared", "store", "old-store-1")
    names = {"etcd1": ("kv",), "etcd3": ("kv", "store")}
    progress = finish(create(network="shared", member_aliases=names))
    assert (progress.state, progress.code) == ("rejected", "alias_taken")
    assert "the name store belongs to old-store-1" in progress.explanation


def test_missing_external_network_is_rejected(create, finish, world):
    progress = finish(create(network="shared"))
    assert (progress.state, progress.code) == ("rejected", "network_absent")


def test_existing_network_is_used_and_not_deleted(create, finish, delete, world):
    world.add_network("shared")
    assert finish(create(network="shared")).state == "succeeded"
    assert finish(delete()).state == "succeeded"
    assert world.things() == NOTHING | {"networks": ["shared"]}


def test_failed_image_pull_leaves_nothing(create, finish, world):
    world.offer_image("quay.io/coreos/etcd:v3.4.45", code="image_not_found")
    progress = finish(create(version="3.4.45"))
    assert (progress.state, progress.code) == ("failed", "image_not_found")
    assert nothing_is_left(world)


def test_a_member_that_exits_at_once_is_explained(create, finish, world):
    last = '{"msg":"discovery failed","error":"listen tcp: address already in use"}'
    world.die_on_start("a-etcd2", ["starting", last])
    progress = finish(create())
    assert progress.state == "failed"
    assert "etcd2 exited unexpectedly with code 1" in progress.explanation
    assert last in progress.evidence
    assert nothing_is_left(world)


def test_missing_quorum_fails_at_the_deadline(create, finish, world, settings):
    settings.PANEL_BOOTSTRAP_SECONDS = 1
    world.form_after(60)
    progress = finish(create())
    assert (progress.state, progress.code) == ("failed", "quorum_timeout")
    assert "0 of 3 serving" in progress.explanation
    assert nothing_is_left(world)


def test_a_failed_create_is_kept_for_inspection_when_asked(create, finish, world):
    world.die_on_start("a-etcd2", ["no"])
    progress = finish(create(keep_on_failure=True))
    assert progress.state == "failed"
    assert len(world.things()["instances"]) == 3
    assert Cluster.objects.filter(name="a").exists()


def test_a_retry_of_a_kept_create_makes_only_what_is_missing(create, finish, world):
    world.die_on_start("a-etcd2", ["no"])
    failed = create(keep_on_failure=True)
    finish(failed)
    world.heal()
    progress = finish(actions.retry_operation(ACTOR, failed.pk))
    assert progress.state == "succeeded"
    assert world.counts()["create_instance", "a-etcd1"] == 1


def test_retry_of_a_rolled_back_create_starts_over(create, finish, world):
    world.refuse("create_instance", "a-etcd3", "no_space")
    failed = create()
    assert finish(failed).state == "failed"
    again = actions.retry_operation(ACTOR, failed.pk)
    assert finish(again).state == "succeeded"


def test_engine_interruption_during_a_create_is_tolerated(create, finish, world):
    world.hang("create_instance", 0.2)
    world.drop_answer("create_instance", "a-etcd1")
    progress = finish(create())
    assert progress.state == "succeeded"
    assert world.counts()["create_instance", "a-etcd1"] == 1
