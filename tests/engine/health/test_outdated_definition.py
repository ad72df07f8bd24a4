"""A panel restored from a backup makes no changes based on an outdated definition."""

import pytest
from django.db import connection
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.core.spec import UNCHECKED_VOLUME_DAYS
from clusters.engine import failpoints, sweep, wiring
from clusters.engine.health import full_check
from clusters.engine.health.membership_check import Comparison, compare_with_hosts
from clusters.engine.hosts.inventory import Inventory
from clusters.engine.operations import dispatch
from clusters.engine.operations.step_runner import StepRunner
from clusters.engine.steps import listed_check
from clusters.models import (
    Cluster,
    Host,
    Installation,
    Observation,
    Operation,
    Snapshot,
)
from clusters.queries import ChangeRequest
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.state_cache import PostgresBackup, SqliteBackup

pytestmark = pytest.mark.guarantee

CODE = "definition_outdated"
OPTIONS = {"snapshot_count": 5000}


def back_up():
    return SqliteBackup() if connection.vendor == "sqlite" else PostgresBackup()


def observe_page():
    full_check.observe_cluster(Cluster.objects.get())
    return queries.cluster_page("a")


def definition():
    spec = Cluster.objects.get().to_spec()
    members = [
        (m.name, spec.volume(m), spec.member_id(m), m.client_port, m.peer_port)
        for m in spec.members
    ]
    return members, spec.version, spec.options, queries.cluster_page("a").cluster_id


@pytest.fixture(autouse=True)
def _home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path


@pytest.fixture
def cluster(form):
    return form("snapshot")


@pytest.fixture
def driver(cluster, host):
    return wiring.driver_for(host)


@pytest.fixture
def on_host(driver):
    """Return a function that lists all instances with their state, and all volumes."""
    mark = Installation.get_id()
    return lambda: (*driver.find_all(mark), *driver.find_volumes(mark))


@pytest.fixture
def ask(cluster):
    """Return a function that requests an operation by name."""
    snapshot = Snapshot.objects.get().pk

    def change_request(kind, **wanted):
        requested_change = ChangeRequest(kind=kind, **wanted)
        accept = ["single_member"]
        return actions.change_members(
            ACTOR, "a", requested_change, confirm="a", accept=accept
        )

    requests = {
        "restore": lambda: actions.restore_in_place(
            ACTOR, snapshot, confirm="a", accept=["empties_cluster"]
        ),
        "replace": lambda: actions.replace_member(
            ACTOR, "a", "etcd2", accept=["member_not_lost"]
        ),
        "grow": lambda: change_request("resize", size=5),
        "shrink": lambda: change_request("resize", size=1),
        "configure": lambda: change_request("configure", options=OPTIONS),
        "bind": lambda: change_request("bind", bind_address="127.0.0.2"),
        "delete": lambda: actions.delete_cluster(ACTOR, "a", confirm="a"),
    }
    return lambda name: requests[name]()


@pytest.fixture
def forget(ask, finish):
    """Return a function that runs operations, then restores the database.

    It returns the definition that the restore discarded.
    """

    def run_and_forget(*names):
        backup = back_up()
        for name in names:
            assert finish(ask(name)).state == "succeeded"
        current = definition()
        backup.put_back()
        return current

    return run_and_forget


@pytest.mark.parametrize(
    "history",
    [
        *("restore", "replace grow", "grow", "shrink", "configure"),
        *("restore replace", "bind"),
    ],
)
def test_adoption_recovers_the_definition(history, forget, on_host, ask, finish):
    current = forget(*history.split())
    before = on_host()

    assert sweep.check_clusters() == 0
    page = queries.cluster_page("a")
    assert (page.verdict.code, page.next_act.offer) == (CODE, "adopt")
    with pytest.raises(ConflictError) as refusal:
        ask("configure")
    assert refusal.value.code == CODE

    actions.adopt_members(ACTOR, "a", fingerprint=page.outdated.fingerprint)
    assert (definition(), on_host()) == (current, before)
    assert observe_page().outdated is None
    assert_healthy(len(current[0]))
    assert finish(ask("delete")).state == "succeeded"
    assert on_host() == ()


def test_adoption_recovers_members_on_different_bind_addresses(ask, finish):
    backup, operation = back_up(), ask("bind")
    failpoints._ARMED["await_member.after_record"] = "raise"
    with pytest.raises(failpoints.InjectedError):
        finish(operation)
    endpoints = queries.cluster_page("a").endpoints
    backup.put_back()

    actions.adopt_members(ACTOR, "a", fingerprint=observe_page().outdated.fingerprint)

    page = observe_page()
    assert (page.endpoints, page.verdict.state) == (endpoints, "healthy")
    assert "bind_change_interrupted" in [warning.code for warning in page.warnings]


@pytest.mark.parametrize(
    "kind",
    ["repair", "upgrade", "configure", "replace", "restore", "clean_up", "delete"],
)
def test_a_queued_operation_stops_before_any_check(kind, forget, on_host, finish):
    forget("restore")
    before = on_host()
    done = finish(Operation.open_for(Cluster.objects.get(), kind, {}, via="panel"))
    assert (done.state, done.code, on_host()) == ("rejected", CODE, before)
    assert queries.cluster_page("a").outdated


@pytest.mark.parametrize("name", ["restore", "replace", "grow", "configure"])
def test_an_operation_active_in_the_backup_is_not_rolled_back(
    name, ask, finish, on_host, monkeypatch
):
    operation = ask(name)
    with monkeypatch.context() as patch:
        patch.setattr(StepRunner, "work", lambda self: self.journal.park(0))
        dispatch.advance_operation(operation.pk)
    backup = back_up()
    assert finish(operation).state == "succeeded"
    current, before = definition(), on_host()
    backup.put_back()
    Operation.objects.filter(pk=operation.pk).update(deadline=Now(), touched=True)

    done = finish(operation)
    assert (done.state, done.code, on_host()) == ("needs_operator", CODE, before)
    actions.adopt_members(ACTOR, "a")
    assert definition() == current
    with pytest.raises(ConflictError) as refusal:
        actions.retry_operation(ACTOR, operation.pk)
    assert refusal.value.code == "superseded"


def test_a_create_active_in_the_backup_keeps_its_members(create, finish):
    operation = create()
    backup = back_up()
    assert finish(operation).state == "succeeded"
    backup.put_back()
    assert finish(operation).code == CODE
    actions.adopt_members(ACTOR, "a")
    observe_page()
    assert_healthy(3)


def test_a_host_that_was_down_is_checked_before_its_first_change(
    forget, ask, finish, on_host, host
):
    forget("restore")
    before = on_host()
    Observation.objects.filter(host=host).update(status="unusable")
    assert (finish(ask("delete")).code, on_host()) == ("no_member", before)
    declining = actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=False)
    assert (finish(declining).code, on_host()) == (CODE, before)


def test_accepting_the_cluster_id_does_not_lift_the_guard(forget):
    forget("restore")
    observe_page()
    actions.accept_cluster_id(ACTOR, "a", cluster_id=observe_page().found_id)
    assert observe_page().verdict.code == CODE


def test_members_that_are_down_get_their_ids_once_they_answer(forget, driver):
    current = forget("restore", "replace")
    instances = driver.find_all(Installation.get_id())
    for instance in instances:
        driver.stop_instance(instance.id)
    assert observe_page().next_act.offer == "adopt"
    actions.adopt_members(ACTOR, "a")
    for instance in instances:
        driver.start_instance(instance.id)
    observe_page()
    assert definition() == current


@pytest.mark.parametrize("are_down", [False, True], ids=["running", "down"])
def test_members_on_newer_volumes_are_not_said_to_have_lost_their_data(
    are_down, forget, driver, world
):
    forget("restore")
    for member in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{member}-data")  # the volume of the outdated definition
    for instance in driver.find_all(Installation.get_id()) if are_down else ():
        driver.stop_instance(instance.id)

    page = observe_page()

    assert (page.verdict.code, page.next_act.offer) == (CODE, "adopt")
    assert "lost" not in {member.status for member in page.members}
    assert not [member.why for member in page.members if "-data" in member.why]


def test_a_removed_container_is_recreated_on_the_newer_volume(forget, driver, finish):
    current = forget("replace")
    driver.remove_instance(driver.find_instance("a-etcd2").id)
    assert sweep.check_clusters() == 0
    actions.adopt_members(ACTOR, "a")
    assert sweep.check_clusters() == 1
    assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    assert definition() == current


@pytest.mark.parametrize(
    ("removed", "is_down"),
    [([4], False), ([2], False), ([3, 4], True), ([1], True), (range(5), True)],
    ids=str,
)
def test_newer_members_with_only_a_volume_are_adopted(
    removed, is_down, ask, forget, driver, finish
):
    assert finish(ask("shrink")).state == "succeeded"
    current = forget("grow")
    instances = [driver.find_instance(f"a-{name}").id for name, *_ in current[0]]
    for instance in instances if is_down else ():
        driver.stop_instance(instance)
    for position in removed:
        driver.remove_instance(instances[position])
    if observe_page().outdated is None:  # only an operation lists the volumes
        assert repair(finish).code == CODE
    name = current[0][removed[-1]][0]
    assert f"{name} has no container" in " ".join(observe_page().outdated.differences)
    actions.adopt_members(ACTOR, "a")
    assert repair(finish).state == "succeeded"
    assert_healthy(5)
    assert definition() == current


def test_removed_members_are_not_adopted_if_only_volumes_are_left(
    forget, driver, finish
):
    current = forget("grow", "shrink", "grow")
    for name, *_ in current[0]:
        driver.remove_instance(driver.find_instance(f"a-{name}").id)
    if observe_page().outdated is None:
        assert repair(finish).code == CODE
    actions.adopt_members(ACTOR, "a")
    assert repair(finish).state == "succeeded"
    assert_healthy(5)
    assert definition() == current


def test_a_newer_member_that_has_left_again_is_adopted_away(forget, driver, finish):
    current = forget("grow", "shrink")
    driver.stop_instance(driver.find_instance(survivor_of(current)).id)
    observe_page()
    actions.adopt_members(ACTOR, "a")
    assert [member.name for member in observe_page().members] == [current[0][0][0]]


def test_none_of_several_newer_volumes_is_guessed_or_expires(forget, driver):
    forget("replace", "replace")
    driver.remove_instance(driver.find_instance("a-etcd2").id)
    assert "several newer volumes" in observe_page().outdated.differences[0]
    actions.adopt_members(ACTOR, "a")
    page = observe_page()
    assert (page.members[1].status, page.outdated) == ("lost", None)
    assert [old.volume for old in page.old_data] == ["a-etcd2-data"]


def test_a_member_added_again_is_not_removed_as_a_leftover(
    ask, finish, forget, on_host, host
):
    assert finish(ask("shrink")).state == "succeeded"
    backup = back_up()
    Cluster.objects.update(old_data=[])  # as after their clean-up
    for name in ("a-etcd2-data", "a-etcd3-data", "a-etcd1-data"):
        if name != definition()[0][0][1]:
            wiring.driver_for(host).remove_volume(name)
    assert finish(ask("grow")).state == "succeeded"
    before = on_host()
    backup.put_back()
    full_check.observe_host(host)
    assert on_host() == before
    observe_page()
    assert actions.adopt_members(ACTOR, "a").old_data == []


def test_only_the_differences_that_were_shown_are_adopted(forget):
    with pytest.raises(ConflictError) as refusal:
        actions.adopt_members(ACTOR, "a")
    assert refusal.value.code == "nothing_to_adopt"
    forget("grow")
    observe_page()
    with pytest.raises(ConflictError) as refusal:
        actions.adopt_members(ACTOR, "a", fingerprint="0" * 16)
    assert (refusal.value.code, observe_page().size) == ("changed_meanwhile", 3)


def stop_member(name):
    driver = wiring.driver_for(Host.objects.get())
    driver.stop_instance(driver.find_instance(name).id)


def survivor_of(current):
    ((name, *_),), *_ = current
    return f"a-{name}"


def repair(finish):
    assert sweep.check_clusters() == 1
    return finish(Operation.objects.filter(kind="repair").latest("created_at"))


def instance_names(driver):
    return [instance.name for instance in driver.find_all(Installation.get_id())]


def test_a_repair_recreates_no_member_that_etcd_does_not_list(
    forget, world, driver, finish
):
    current = forget("shrink")
    stop_member(survivor_of(current))

    assert repair(finish).code == CODE
    assert instance_names(driver) == [survivor_of(current)]
    page = observe_page()
    assert (page.verdict.state, page.next_act.offer) == ("degraded", "adopt")
    actions.adopt_members(ACTOR, "a")
    observe_page()
    assert_healthy(1)


def test_removed_members_that_have_instances_again_can_be_adopted_away(
    forget, world, driver, finish, host
):
    current = forget("shrink")
    world.remove(survivor_of(current))  # so that the repair can ask no member
    repair(finish)
    assert len(instance_names(driver)) == 3

    page = observe_page()
    assert (page.verdict.state, page.verdict.code) == ("degraded", CODE)
    assert "Unused volumes are deleted 7 days" in page.outdated.differences[-1]
    with pytest.raises(ConflictError) as refusal:
        actions.recover_cluster(ACTOR, "a", confirm="a")
    assert refusal.value.code == CODE
    actions.adopt_members(ACTOR, "a")
    full_check.observe_host(host)
    assert len(observe_page().old_data) == 2
    assert_healthy(1)
    assert instance_names(driver) == [survivor_of(current)]


@pytest.mark.parametrize("keeps", [True, False])
def test_a_member_sync_counts_the_quorum_of_etcds_list(keeps, forget, change):
    forget("shrink")
    observe_page()
    assert change("align", keeps=keeps, confirm="a").state == "succeeded"
    assert_healthy(1 if keeps else 3)


@pytest.mark.parametrize("existing", [0, 1, 2])
def test_a_repair_recreates_the_members_that_a_quorum_needs(
    existing, cluster, world, finish, monkeypatch
):
    monkeypatch.setattr(listed_check, "REPLAY_SECONDS", 0)
    for number in (1, 2, 3):
        stop_member(f"a-etcd{number}")
        if number > existing:
            world.remove(f"a-etcd{number}")
    assert repair(finish).state == "succeeded"
    assert_healthy(3)


def test_a_repair_goes_on_if_no_existing_member_answers(
    cluster, world, finish, monkeypatch
):
    monkeypatch.setattr(listed_check, "QUORUM_SECONDS", 0.5)
    world.freeze("a-etcd1")
    world.remove("a-etcd2")
    world.remove("a-etcd3")
    assert repair(finish).state == "succeeded"
    assert observe_page().verdict.state == "degraded"


def test_a_volume_that_cannot_be_compared_does_not_expire(cluster, world):
    for name in ("a-etcd2", "a-etcd3"):
        stop_member(name)
    world.force_new_cluster("a-etcd1")
    world.damage("a-etcd3")

    *_, unchecked, expiring = observe_page().outdated.differences
    assert "could not check whether etcd3 has writes" in unchecked
    assert expiring.endswith("7 days after the adoption: a-etcd2-data.")
    kept = actions.adopt_members(ACTOR, "a").old_data
    assert [old["days"] for old in kept] == [7, UNCHECKED_VOLUME_DAYS]


def test_the_list_of_another_cluster_removes_no_member(cluster, world):
    world.restore_by_hand("a-etcd1")
    stop_member("a-etcd3")
    assert compare_with_hosts(Inventory(cluster)) == Comparison()


def test_the_data_that_a_restore_by_hand_left_out_does_not_expire(cluster, world):
    for name in ("a-etcd2", "a-etcd3"):
        stop_member(name)
    world.restore_by_hand("a-etcd1")
    running = compare_with_hosts(Inventory(cluster)).outdated.spec
    assert [old.expires for old in running.old_data] == [False, False]


def test_checks_after_a_member_sync_inspect_no_instance(
    forget, finish, change, monkeypatch
):
    stop_member(survivor_of(forget("shrink")))
    assert repair(finish).code == CODE
    observe_page()
    assert change("align", keeps=True, confirm="a").state == "succeeded"
    monkeypatch.delattr(Inventory, "inspect")
    assert observe_page().verdict.state == "healthy"
