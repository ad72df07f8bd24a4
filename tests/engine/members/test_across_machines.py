"""Changes, restores and recovery of a cluster whose members are on several machines."""

from dataclasses import replace
from datetime import timedelta
from io import StringIO
from pathlib import Path

import pytest
from django.core.management import call_command
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.command_lookup import get_module, resolve_words
from clusters.core.errors import ConflictError, SpecError
from clusters.core.observed import HostFacts
from clusters.core.request import ClusterRequest
from clusters.core.text import quote
from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.engine.operations import dispatch, planning, timeouts
from clusters.engine.steps import lost_hosts
from clusters.engine.steps.pre_restore_snapshots import SaveOfflineSnapshot
from clusters.models import Cluster, Host, Observation, Operation, PortLease, Snapshot
from clusters.queries import ChangeRequest
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up
from tests.engine.machines import add_machines, create_on_machines, socket_of
from tests.up.panels import until

NOT_LOST = ["member_not_lost"]


@pytest.fixture
def machines(world, transactional_db):
    return add_machines(world, zones=("",) * 5)


@pytest.fixture
def spanning(form_on_machines, world):
    """Create a cluster with five writes on m1, m2 and m3."""
    form_on_machines(5, 3)
    observe()
    write_keys(world, "a", 5)
    observe()


def observe():
    sweep.check_hosts()
    sweep.check_clusters()


def disconnect(world, *hosts):
    """Make hosts unreachable without the panel noticing yet; their members stop."""
    spec = Cluster.objects.get(name="a").to_spec()
    for host in hosts:
        for member in spec.on(host):
            world.remove(spec.instance(member))
        Path(socket_of(world, host)).unlink()


def lose(world, *hosts):
    disconnect(world, *hosts)
    observe()


def locations(name="a"):
    spec = Cluster.objects.get(name=name).to_spec()
    return [(member.host, member.published_address) for member in spec.members]


def on_machines(*numbers):
    return [(f"m{number}", f"10.0.0.{number}") for number in numbers]


def assert_settled():
    """Assert that the cluster is healthy and leases exactly its members' ports."""
    observe()
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.drift) == ("healthy", ()), page.verdict
    members = Cluster.objects.get(name="a").to_spec().members
    used = {(m.host, port) for m in members for port in (m.client_port, m.peer_port)}
    assert set(PortLease.objects.values_list("host__name", "port")) == used


def refusal(action, *arguments, **options):
    with pytest.raises(SpecError) as error:
        action(ACTOR, *arguments, **options)
    return [problem.code for problem in error.value.problems]


def test_a_cluster_grows_onto_new_machines_and_shrinks_again(spanning, change):
    assert change("resize", size=5, hosts=("m4", "m5")).state == "succeeded"
    assert locations() == on_machines(1, 2, 3, 4, 5)
    Host.objects.filter(name="m1").update(is_drained=True)
    assert change("resize", size=3).state == "succeeded"
    assert "m1" not in dict(locations())
    assert_settled()


def test_a_blocked_path_rejects_a_new_member(spanning, world, change):
    world.block_path(socket_of(world, "m2"), "10.0.0.4")
    before = world.things()
    done = change("add", hosts=("m4",), accept=["size_even"])
    assert (done.state, done.code) == ("rejected", "path_blocked")
    assert (locations(), world.things()) == (on_machines(1, 2, 3), before)


def test_a_member_joins_while_another_machine_is_unreachable(spanning, world, change):
    assert change("resize", size=5, hosts=("m4",)).state == "succeeded"
    Path(socket_of(world, "m3")).unlink()  # its member keeps running
    observe()
    done = change("add", hosts=("m5",), accept=["size_even"])
    assert done.state == "succeeded", done


def test_a_member_on_an_unreachable_host_is_not_to_be_started(spanning, world):
    lose(world, "m3")
    with pytest.raises(SpecError, match=r"Check the host m3.* member replace a etcd3"):
        actions.change_members(ACTOR, "a", ChangeRequest(kind="add"))
    steps = queries.preview_replacement("a", "etcd3").text
    assert steps.count("a new member replaces it") == 1


def test_a_member_on_an_unreachable_host_is_removed(spanning, world, change):
    lose(world, "m3")
    assert change("remove", "etcd3", accept=["size_even"]).state == "succeeded"
    assert locations() == on_machines(1, 2)
    assert [old["host"] for old in Cluster.objects.get().old_data] == ["m3"]


def test_a_removal_ends_if_the_host_vanishes_after_planning(
    spanning, world, change, monkeypatch
):
    monkeypatch.setattr(lost_hosts, "HOST_WAIT_SECONDS", 0.0)
    store_plan = planning._store_plan

    def store_and_disconnect(*arguments):
        store_plan(*arguments)
        disconnect(world, "m3")

    monkeypatch.setattr(planning, "_store_plan", store_and_disconnect)
    done = change("remove", "etcd3", accept=["size_even"])
    assert done.state == "succeeded", done
    assert [old["volume"] for old in Cluster.objects.get().old_data] == ["a-etcd3-data"]


@pytest.mark.parametrize(
    "request_",
    [
        ChangeRequest(kind="stop", member="etcd3"),
        ChangeRequest(kind="start", member="etcd3"),
        ChangeRequest(kind="restart", member="etcd3"),
        ChangeRequest(kind="configure", options={"snapshot_count": 5000}),
        ChangeRequest(kind="downgrade"),
    ],
    ids=lambda request_: request_.kind,
)
def test_changes_that_need_an_unreachable_host_name_it(spanning, world, request_):
    lose(world, "m3")
    problems = queries.member_change("a", request_).problems
    assert any("m3 cannot be used" in str(problem.text) for problem in problems)


def test_a_member_is_replaced_on_a_chosen_host(spanning, world, finish):
    assert refusal(actions.replace_member, "a", "etcd2", host="m4") == NOT_LOST
    operation = actions.replace_member(ACTOR, "a", "etcd2", host="m4", accept=NOT_LOST)
    assert finish(operation).state == "succeeded"
    assert locations() == on_machines(1, 4, 3)
    (old,) = Cluster.objects.get().to_spec().old_data
    assert (old.host, old.volume) == ("m2", "a-etcd2-data")
    assert old.volume in world.things()["volumes"]
    assert_settled()


def test_a_cleanup_spares_the_replacement_on_a_shared_engine(spanning, world, finish):
    finish(actions.replace_member(ACTOR, "a", "etcd2", host="m4", accept=NOT_LOST))
    (old,) = Cluster.objects.get().old_data
    Cluster.objects.update(old_data=[old | {"since": "2020-01-01T00:00:00+00:00"}])
    observe()
    assert finish(Operation.objects.get(kind="clean_up")).state == "succeeded"
    assert old["volume"] not in world.things()["volumes"]
    assert "a-etcd2" in world.things()["instances"]


def test_an_earlier_cluster_of_the_same_name_supersedes_no_member(spanning, finish):
    finish(actions.delete_cluster(ACTOR, "a", confirm="a", skip_unreachable=True))
    assert finish(create_on_machines("a", ("m1", "m2", "m3"))).state == "succeeded"
    observe()
    finish(actions.replace_member(ACTOR, "a", "etcd2", host="m4", accept=NOT_LOST))
    observe()
    assert locations() == on_machines(1, 4, 3)
    assert not Host.objects.get(name="m2").superseded.exists()


@pytest.mark.guarantee
def test_an_unreachable_member_is_replaced_only_on_request(spanning, world, finish):
    actions.change_cluster(ACTOR, "a", {"replace_after": 1})
    lose(world, "m2")
    Observation.objects.update(since=Now() - timedelta(hours=1))
    observe()
    assert not Operation.objects.filter(kind="replace").exists()
    preview = queries.preview_replacement("a", "etcd2")
    assert (preview.is_lost, preview.old_host, preview.host) == (False, "m2", "m4")
    assert "m2 is unreachable" in str(preview.problems[0].text)
    done = finish(actions.replace_member(ACTOR, "a", "etcd2", accept=NOT_LOST))
    assert done.state == "succeeded", done
    assert locations() == on_machines(1, 4, 3)
    assert_settled()


def test_a_replacement_is_refused_on_an_unfit_host(spanning, world, finish):
    Host.objects.filter(name="m5").update(is_drained=True)
    for host, code in (("m5", "host_drained"), ("m9", "host_unknown")):
        options = {"host": host, "accept": NOT_LOST}
        assert refusal(actions.replace_member, "a", "etcd2", **options) == [code]
    world.block_path(socket_of(world, "m1"), "10.0.0.4")
    operation = actions.replace_member(ACTOR, "a", "etcd2", host="m4", accept=NOT_LOST)
    done = finish(operation)
    assert (done.state, done.code) == ("rejected", "path_blocked")
    assert locations() == on_machines(1, 2, 3)
    assert_settled()


def test_a_failed_replacement_can_move_on_to_a_third_host(spanning, world, finish):
    world.refuse("create_instance", "a-etcd2")
    operation = actions.replace_member(ACTOR, "a", "etcd2", host="m4", accept=NOT_LOST)
    assert finish(operation).state == "failed"
    world.heal()
    lose(world, "m4")
    done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    assert done.state == "succeeded", done
    assert locations() == on_machines(1, 2, 3)
    assert_settled()


def test_naming_the_same_host_applies_its_new_address(spanning, finish):
    Host.objects.filter(name="m2").update(advertise_address="10.0.0.22")
    assert queries.preview_replacement("a", "etcd2").settings == ()
    operation = actions.replace_member(ACTOR, "a", "etcd2", host="m2", accept=NOT_LOST)
    assert finish(operation).state == "succeeded"
    assert locations()[1] == ("m2", "10.0.0.22")
    assert_settled()


def test_a_blocked_path_to_the_new_address_of_the_same_host_is_found(
    spanning, world, finish
):
    Host.objects.filter(name="m2").update(advertise_address="10.0.0.22")
    world.block_path(socket_of(world, "m1"), "10.0.0.22")
    operation = actions.replace_member(ACTOR, "a", "etcd2", host="m2", accept=NOT_LOST)
    done = finish(operation)
    assert (done.state, done.code) == ("rejected", "path_blocked")
    assert locations() == on_machines(1, 2, 3)
    assert_settled()


@pytest.mark.guarantee
def test_adoption_recovers_the_published_addresses(spanning, change):
    backup = back_up()
    assert change("resize", size=5, hosts=("m1", "m2")).state == "succeeded"
    before = Cluster.objects.get().to_spec()
    backup.put_back()
    observe()
    after = actions.adopt_members(ACTOR, "a").to_spec()
    assert list(map(after.peer_url, after.members)) == list(
        map(before.peer_url, before.members)
    )
    assert after.bind_address == before.bind_address


def test_a_snapshot_is_restored_in_place_and_as_a_new_cluster(spanning, world, finish):
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    snapshot = Snapshot.objects.get()
    done = finish(actions.restore_in_place(ACTOR, snapshot.pk, confirm="a"))
    assert done.state == "succeeded", done
    assert locations() == on_machines(1, 2, 3)
    assert_settled()
    assert refusal(actions.restore_as_new, snapshot.pk, "b") == ["no_tls"]
    done = finish(actions.restore_as_new(ACTOR, snapshot.pk, "b", accept=["no_tls"]))
    assert done.state == "succeeded", done
    assert locations("b") == on_machines(1, 2, 3)
    assert get_revision("b") == snapshot.revision


@pytest.mark.guarantee
def test_a_restore_is_rolled_back_if_a_machine_vanishes_while_all_are_stopped(
    spanning, world, finish, monkeypatch, short_slices
):
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    write_keys(world, "a", 3)
    revision, link = get_revision("a"), Path(socket_of(world, "m3"))
    save = SaveOfflineSnapshot.apply

    def save_without_m3(*arguments):
        link.unlink(missing_ok=True)
        sweep.check_hosts()
        save(*arguments)

    monkeypatch.setattr(SaveOfflineSnapshot, "apply", save_without_m3)
    monkeypatch.setattr(timeouts, "LOST_HOST_TIMEOUT", timedelta(0))
    operation = actions.restore_in_place(ACTOR, Snapshot.objects.get().pk, confirm="a")
    waiting = operation.steps.filter(rollback=True, target="etcd3", attempts__gt=0)

    def waits_for_m3():
        dispatch.advance_operation(operation.pk)
        return waiting.exists()

    until(waits_for_m3)
    assert sorted(world.things()["instances"]) == ["a-etcd1", "a-etcd2"]
    link.symlink_to(world.socket)
    done = finish(operation)
    assert (done.state, done.code) == ("failed", "step_timed_out")
    observe()
    assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    assert get_revision("a") == revision


@pytest.mark.guarantee
def test_two_of_three_machines_are_lost(spanning, world, finish):
    revision = get_revision("a")
    lose(world, "m2", "m3")
    preview = queries.preview_recovery("a")
    assert [member.goes_to for member in preview.members] == ["", "m4", "m5"]
    assert "on m2, m3 may still form a quorum" in preview.risk
    operation = actions.recover_cluster(
        ACTOR,
        "a",
        confirm="a",
        shown=preview.fingerprint,
        accept=["superseded_may_serve"],
    )
    assert finish(operation).state == "succeeded"
    assert locations() == on_machines(1, 4, 5)
    assert get_revision("a") == revision
    assert_settled()


@pytest.mark.guarantee
def test_a_recovery_uses_only_the_hosts_that_were_shown(spanning, world):
    lose(world, "m2", "m3")
    shown = queries.preview_recovery("a").fingerprint
    Host.objects.filter(name="m4").update(is_drained=True)
    with pytest.raises(ConflictError, match="Other hosts"):
        actions.recover_cluster(
            ACTOR, "a", confirm="a", shown=shown, accept=["superseded_may_serve"]
        )
    options = {"confirm": "a", "shown": shown, "accept": ["superseded_may_serve"]}
    assert refusal(actions.recover_cluster, "a", hosts=["m4"], **options) == [
        "host_drained"
    ]
    assert actions.recover_cluster(ACTOR, "a", hosts=["m5"], **options)


def test_a_blocked_path_rejects_a_recovery_before_the_survivor_stops(
    spanning, world, finish
):
    lose(world, "m2", "m3")
    world.block_path(socket_of(world, "m4"), "10.0.0.5")
    before = world.things()
    done = finish(
        actions.recover_cluster(
            ACTOR, "a", confirm="a", accept=["superseded_may_serve"]
        )
    )
    assert (done.state, done.code) == ("rejected", "path_blocked")
    assert world.things() == before


def test_a_cluster_from_one_machine_is_recovered_on_three(machines, world, finish):
    request = ClusterRequest(name="a", hosts=("m1",))
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    lose(world, "m1")
    options = {"confirm": "a", "hosts": machines[1:4]}
    warnings = refusal(actions.recover_cluster, "a", **options)
    assert warnings == [
        "from_snapshot",
        "no_tls",
        "superseded_may_serve",
        "empties_cluster",
    ]
    done = finish(actions.recover_cluster(ACTOR, "a", accept=warnings, **options))
    assert done.state == "succeeded", done
    assert locations() == on_machines(2, 3, 4)
    assert_settled()


def test_a_delete_can_skip_unreachable_hosts(spanning, world, finish):
    lose(world, "m2", "m3")
    assert queries.preview_removal("a").unreachable == ("m2", "m3")
    operation = actions.delete_cluster(ACTOR, "a", confirm="a", skip_unreachable=True)
    assert finish(operation).state == "succeeded"
    assert not Cluster.objects.exists()
    assert sorted(world.things()["volumes"]) == ["a-etcd2-data", "a-etcd3-data"]


def test_the_advised_replacement_runs_as_it_is_printed(spanning, world):
    lose(world, "m3")
    advised = queries.cluster_page("a").next_act.fallback_request.command
    command, *arguments = resolve_words(advised.split()[1:])
    call_command(get_module(command), *arguments, stdout=StringIO())
    assert Operation.objects.filter(kind="replace").exists()


@pytest.mark.parametrize("hosts", [("m3",), ("m1", "m2", "m3")])
def test_a_missing_data_disk_is_not_reported_as_a_dead_host(
    spanning, world, monkeypatch, hosts
):
    unmounted = HostFacts(
        usable=False,
        code="data_folder_unmounted",
        reason=quote("The disk is not mounted."),
        cure=quote("Mount the disk."),
    )

    inspect_hosts = full_check.inspect_hosts

    def inspect(*arguments, **keywords):
        observed = inspect_hosts(*arguments, **keywords)
        changed = {h: replace(observed.hosts[h], facts=unmounted) for h in hosts}
        return replace(observed, hosts={**observed.hosts, **changed})

    monkeypatch.setattr(full_check, "inspect_hosts", inspect)
    lose(world, *hosts)

    page = queries.cluster_page("a")
    text = f"{page.verdict.what} {page.verdict.why}"
    assert f"The data disk is missing on {', '.join(hosts)}, so " in text
    assert "cannot reach" not in text
    assert page.verdict.do == "Mount the disk."
    assert "Neither the member" not in str(page.members)
