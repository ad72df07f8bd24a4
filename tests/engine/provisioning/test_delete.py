"""A delete checks everything before it removes anything, and says what it has done."""

import json
import re
import sys
from types import SimpleNamespace

import pytest
import yaml
from django.utils import timezone

from clusters import actions
from clusters.actions.provisioning import dependents
from clusters.core.errors import ConflictError
from clusters.core.keyspace.wire import to_wire
from clusters.core.observed import ForeignProgram
from clusters.core.plan import StepKind
from clusters.core.provisioning.dependents import Dependent
from clusters.drivers.memory import MemoryDriver
from clusters.engine import wiring
from clusters.engine.hosts.dependents import prepare_dependents_read
from clusters.engine.operations import dispatch, executor
from clusters.engine.probes import probe_members
from clusters.engine.steps import final_snapshot, snapshots
from clusters.models import Cluster, Member, Operation, Snapshot
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_off
from tests.management.conftest import FakeTerminal, _in_english, manage  # noqa: F401 (fixtures)
from tests.web.conftest import Visitor

CONSENT = ["containers_attached"]
STOP = {"accept": ["breaks_quorum"], "confirm": "a"}
COMPOSE = {"com.docker.compose.project": "a"}
NOTHING_LEFT = {"instances": [], "networks": [], "volumes": []}


@pytest.fixture
def remove(finish):
    def run(**options):
        options = {"snapshot": False, **options}
        return finish(actions.delete_cluster(ACTOR, "a", confirm="a", **options))

    return run


@pytest.fixture
def retry(finish):
    return lambda done: finish(actions.retry_operation(ACTOR, done.id))


@pytest.fixture
def after(monkeypatch):
    """Return a function that lets something happen after the next call of a step."""

    def patch(kind, event):
        apply, events = executor.HANDLERS[kind].apply, iter([event])

        def apply_then_event(*given):
            apply(*given)
            next(events, lambda: None)()

        monkeypatch.setattr(executor.HANDLERS[kind], "apply", apply_then_event)

    return patch


@pytest.fixture
def live_reads(monkeypatch):
    """Answer the live read in this process, which has no broker."""

    def read(cluster):
        result = prepare_dependents_read({"cluster": str(cluster.pk)})()
        return SimpleNamespace(result=json.loads(json.dumps(result)))

    monkeypatch.setattr(dependents, "_read", lambda rows: {c: read(c) for c in rows})


@pytest.fixture
def admin(cluster, django_user_model):
    return Visitor(django_user_model.objects.create_superuser("sam"))


def write(world):
    port = Cluster.objects.get(name="a").members.first().client_port
    return world.write(f"127.0.0.1:{port}")


def final_snapshots():
    rows = Snapshot.objects.filter(manifest__reason="before_delete")
    return [str(pk) for pk in rows.values_list("pk", flat=True)]


def test_an_attached_container_is_named_and_detached_with_consent(
    cluster, world, remove
):
    world.add_instance("app", "a-net")
    before = world.things()

    refused = remove(snapshot=True)

    assert (refused.state, refused.code) == ("rejected", "containers_attached")
    assert "network of a: app." in refused.explanation
    assert refused.advice.startswith("This delete has removed nothing.")
    assert (world.things(), final_snapshots()) == (before, [])
    done = remove(accept=CONSENT)
    assert done.explanation == "a was deleted. Detached from its network: app."
    assert world.things() == NOTHING_LEFT | {"instances": ["app"]}


def test_a_stopped_container_that_was_not_previewed_is_named(cluster, world, remove):
    world.add_instance("app", "a-net")
    world.crash("app")

    done = remove()

    assert done.state == "succeeded"
    assert "until they are detached from it: app." in done.explanation


def test_containers_on_an_existing_network_are_left_alone(
    host, world, create, finish, remove
):
    world.add_network("shared")
    world.add_instance("app", "shared")
    finish(create(network="shared"))

    assert remove().explanation == "a was deleted."
    assert world.things()["networks"] == ["shared"]


def test_the_network_is_kept_for_another_cluster(
    cluster, world, create, finish, remove
):
    other = create("b", size=1, network="a-net", member_names=("other",))
    assert finish(other).state == "succeeded"

    done = remove(accept=CONSENT)

    assert done.explanation.endswith("kept for the members of another cluster.")
    assert world.things()["networks"] == ["a-net"]
    assert not world.counts()["disconnect_instance", "b-other"]


def test_the_rollback_of_a_create_has_the_consent(host, world, create, remove, after):
    world.form_after(3600)
    operation = create()

    def attach_and_delete():
        world.add_instance("app", "a-net")
        actions.delete_cluster(ACTOR, "a", confirm="a", accept=CONSENT)

    after(StepKind.START_MEMBER, attach_and_delete)
    while not Operation.objects.get(pk=operation.pk).is_over:
        dispatch.advance_operation(operation.pk)

    assert world.things() == NOTHING_LEFT | {"instances": ["app"]}


@pytest.mark.parametrize("is_running", [True, False])
def test_a_mounted_volume_refuses_the_delete(cluster, world, remove, retry, is_running):
    world.add_instance("backup", volume="a-etcd3-data")
    if not is_running:
        world.crash("backup")
    before = world.things()

    refused = remove(accept=CONSENT, skip_unreachable=True)

    assert (refused.state, refused.code) == ("rejected", "volume_in_use")
    assert "a-etcd3-data is in use by backup (world)" in refused.explanation
    assert world.things() == before
    world.remove("backup")
    assert retry(refused).state == "succeeded"


def test_mounted_old_data_refuses_the_delete(cluster, world, change, remove):
    assert change("remove", "etcd3", accept=["size_even"]).state == "succeeded"
    (old,) = Cluster.objects.get().old_data
    world.add_instance("backup", volume=old["volume"])

    assert remove().code == "volume_in_use"
    assert old["volume"] in world.things()["volumes"]


def test_a_failure_at_old_data_leaves_the_current_data(cluster, world, change, remove):
    assert change("remove", "etcd3", accept=["size_even"]).state == "succeeded"
    (old,) = Cluster.objects.get().old_data
    world.refuse("remove_volume", old["volume"])

    assert remove().state == "failed"
    assert {"a-etcd1-data", "a-etcd2-data"} <= set(world.things()["volumes"])


def test_the_data_of_an_export_is_not_erased_by_a_retry(cluster, world, remove, retry):
    world.add_instance("a-etcd1-1", labels=COMPOSE, volume="a-etcd1-data")

    refused = remove()
    world.remove("a-etcd1-1")

    assert "etcdpanel cluster disconnect a" in refused.advice
    assert not refused.can_retry
    with pytest.raises(ConflictError, match="not retried"):
        retry(refused)


@pytest.mark.usefixtures("short_slices")
def test_nothing_is_removed_while_one_host_is_unreachable(
    form_on_machines, world, finish
):
    form_on_machines(3, 3)
    power_off(world, "m3")
    before = world.things()
    operation = actions.delete_cluster(ACTOR, "a", confirm="a")

    dispatch.advance_operation(operation.pk)

    assert operation.steps.get(seq=0).state == "running"
    actions.cancel_operation(ACTOR, operation.pk)
    assert finish(operation).state == "cancelled"
    assert world.things() == before


@pytest.mark.parametrize("options", [{"network": "a-net"}, {"volume": "a-etcd2-data"}])
def test_a_late_container_costs_no_data_and_the_retry_reuses_the_snapshot(
    cluster, world, remove, retry, after, options
):
    after(StepKind.REMOVE_MEMBER, lambda: world.add_instance("late", **options))
    volumes = world.things()["volumes"]

    failed = remove(snapshot=True)

    assert failed.state == "failed"
    assert failed.advice.startswith(
        "Members already removed: etcd1, etcd2, etcd3. This delete has erased no data."
    )
    assert world.things()["volumes"] == volumes
    world.remove("late")
    done = retry(failed)
    assert final_snapshots() == [done.final_snapshot] == [failed.final_snapshot]
    assert f"Its final snapshot is {done.final_snapshot}." in done.explanation


def test_the_final_snapshot_has_the_writes_that_followed_the_first(
    cluster, world, remove, after
):
    after(StepKind.COPY_FIRST, lambda: write(world))

    done = remove(snapshot=True)

    first, last = sorted(Snapshot.objects.all(), key=lambda s: s.manifest["revision"])
    assert last.manifest["revision"] == first.manifest["revision"] + 1
    assert done.final_snapshot == str(last.pk)


def test_a_retry_reuses_the_snapshot_of_erased_data(cluster, world, remove, retry):
    write(world)
    world.refuse("remove_volume", "a-etcd2-data")

    failed = remove(snapshot=True)

    assert "Data already erased: etcd1, etcd3." in failed.advice
    assert "Data that may be erased: etcd2." in failed.advice
    world.remove("a-etcd2-data")
    assert retry(failed).final_snapshot == failed.final_snapshot


@pytest.mark.parametrize("has_write", [False, True])
def test_a_retry_takes_a_new_snapshot_only_after_a_write(
    cluster, world, remove, retry, after, has_write
):
    after(StepKind.COPY_FIRST, lambda: world.add_instance("late", "a-net"))
    refused = remove(snapshot=True)
    assert refused.state == "rejected"
    world.remove("late")
    if has_write:
        write(world)

    done = retry(refused)

    assert (done.final_snapshot != refused.final_snapshot) == has_write
    assert len(final_snapshots()) == 1 + has_write


def test_a_retry_saves_writes_that_only_the_volumes_have(
    cluster, world, remove, retry, after
):
    after(StepKind.COPY_FIRST, lambda: write(world))
    world.refuse("remove_instance", "a-etcd3")
    failed = remove(snapshot=True)
    world.crash("a-etcd3")

    done = retry(failed)

    first, last = (Snapshot.objects.get(pk=x.final_snapshot) for x in (failed, done))
    assert last.revision == first.revision + 1


def test_a_stopped_cluster_is_deleted_with_a_snapshot(cluster, world, change, remove):
    revision = write(world)
    assert change("stop_cluster", **STOP).state == "succeeded"

    done = remove(snapshot=True)

    assert Snapshot.objects.get(pk=done.final_snapshot).revision == revision
    assert world.things() == NOTHING_LEFT


def test_the_final_snapshot_is_not_that_of_an_export_that_started_empty(
    cluster, world, change, remove, monkeypatch
):
    spec = cluster.to_spec()
    empty = probe_members(spec, wiring.build_backends(spec))
    revision = write(world)
    change("stop_cluster", no_snapshot=True, **STOP)
    monkeypatch.setattr(snapshots, "_probe", lambda _: empty)
    monkeypatch.setattr(snapshots, "_stream_snapshot", lambda *_: pytest.fail("live"))

    done = remove(snapshot=True)

    assert Snapshot.objects.get(pk=done.final_snapshot).revision == revision


@pytest.mark.usefixtures("live_reads")
def test_the_page_asks_for_consent_and_links_the_snapshot(admin, world, finish):
    world.add_instance("app", "a-net")
    path, answers = "/clusters/a/delete/", {"confirm": "a", "snapshot": "on"}

    assert "network of a: app." in admin.get(path).text
    assert admin.post(path, answers).root.one("input", name="accept")
    admin.post(path, answers, accept=CONSENT)

    done = finish(Operation.objects.get(kind="delete"))
    link = f"/snapshots/{done.final_snapshot}/restore/"
    assert admin.get(f"/operations/{done.id}/").root.one("a", href=link)
    in_admin = admin.get(f"/admin/clusters/operation/{done.id}/change/")
    link = f"/admin/clusters/snapshot/{done.final_snapshot}/change/"
    assert in_admin.root.one("a", href=link)


@pytest.mark.usefixtures("live_reads")
def test_the_page_has_no_form_while_a_volume_is_in_use(admin, world):
    world.add_instance("a-etcd1-1", labels=COMPOSE, volume="a-etcd1-data")

    page = admin.get("/clusters/a/delete/")

    assert "disconnect the cluster instead" in page.text
    assert not page.root.all("input", name="confirm")


@pytest.mark.usefixtures("live_reads")
@pytest.mark.parametrize("is_bulk", [False, True])
def test_the_admin_site_offers_the_snapshot_and_asks_for_consent(
    admin, cluster, world, finish, is_bulk
):
    world.add_instance("app", "a-net")
    path, answers = f"/admin/clusters/cluster/{cluster.pk}/delete/", {}
    if is_bulk:
        path = "/admin/clusters/cluster/"
        answers = {"action": "delete_clusters", "_selected_action": cluster.pk}

    page = admin.post(path, answers) if is_bulk else admin.get(path)

    assert page.root.one("input", name=f"snapshot_{cluster.pk}").has("checked")
    assert "network of a: app. If you accept this, the delete" in page.text
    assert "containers_attached:" not in page.text
    typed = {"confirm": "a", "generation": cluster.generation, "snapshot": "on"}
    answers |= {f"{name}_{cluster.pk}": value for name, value in typed.items()}
    admin.post(path, answers, confirmed="yes")
    assert not Operation.objects.filter(kind="delete").exists()
    admin.post(path, answers | {f"accept_{cluster.pk}": CONSENT}, confirmed="yes")
    assert finish(Operation.objects.get(kind="delete")).final_snapshot


@pytest.mark.usefixtures("live_reads")
def test_rest_and_the_command_ask_for_consent(cluster, world, api, manage, finish):  # noqa: F811
    world.add_instance("app", "a-net")
    path = "/clusters/a/?confirm=a&snapshot=true"

    assert api.send("DELETE", path).json()["code"] == "containers_attached"
    refused = manage("delete_cluster", "a", "--confirm", "a")
    assert "--accept containers_attached" in refused.err
    started = api.send("DELETE", f"{path}&accept=containers_attached").json()

    finish(Operation.objects.get(pk=started["operation"]))
    found = api.found(f"/operations/{started['operation']}/")
    assert [found["final_snapshot"]] == final_snapshots()


def test_a_foreign_unit_on_the_data_stops_the_page_and_programs(
    admin,
    api,  # noqa: F811
    monkeypatch,
):
    unit = {"name": "a.service", "host": "m1", "volume": "data", "may_be_export": True}
    read = SimpleNamespace(result=[to_wire(Dependent(**unit))])
    monkeypatch.setattr(dependents, "_read", lambda rows: dict.fromkeys(rows, read))

    page = admin.post("/clusters/a/delete/", {"confirm": "a"})

    assert "disconnect the cluster instead" in page.text
    assert "The cluster was not deleted." in page.root.id("refused").text
    assert page.root.one("input", name="accept", value="data_used_elsewhere")
    assert not Operation.objects.filter(kind="delete").exists()
    answer = api.send("DELETE", "/clusters/a/?confirm=a")
    assert (answer.status_code, answer.json()["code"]) == (400, "data_used_elsewhere")


def test_the_page_deletes_once_a_warning_is_accepted(admin, monkeypatch):
    unit = {"name": "a.service", "host": "m1", "volume": "data"}
    read = SimpleNamespace(result=[to_wire(Dependent(**unit))])
    monkeypatch.setattr(dependents, "_read", lambda rows: dict.fromkeys(rows, read))

    admin.post("/clusters/a/delete/", {"confirm": "a", "accept": "data_used_elsewhere"})

    assert Operation.objects.filter(kind="delete").exists()


@pytest.mark.usefixtures("cluster")
def test_a_terminal_shows_a_warning_before_it_asks(manage, monkeypatch):  # noqa: F811
    unit = {"name": "a.service", "host": "m1", "volume": "data"}
    read = SimpleNamespace(result=[to_wire(Dependent(**unit))])
    monkeypatch.setattr(dependents, "_read", lambda rows: dict.fromkeys(rows, read))
    monkeypatch.setattr(sys, "stdin", FakeTerminal("\n"))

    before, question, _ = manage("delete_cluster", "a").out.partition("Type a to")

    assert question
    assert "in use by a.service (m1)" in before


def add_unit(monkeypatch, name):
    """Let a foreign unit use the volume of every member."""
    found = (ForeignProgram(id=name, name=name),)
    monkeypatch.setattr(MemoryDriver, "find_volume_users", lambda *_: found)


def test_a_stopped_cluster_that_runs_from_exported_units_is_not_deleted(
    cluster, world, change, remove, monkeypatch
):
    change("stop_cluster", **STOP)
    add_unit(monkeypatch, "a-etcd1.service")
    before = world.things()

    refused = remove()

    assert (refused.code, refused.can_retry) == ("volume_in_use", False)
    assert world.things() == before


def test_the_final_snapshot_is_live_if_a_foreign_unit_serves_the_data(
    cluster, world, remove, monkeypatch
):
    Member.objects.update(stopped_at=timezone.now(), stopped_by="ann")
    add_unit(monkeypatch, "etcd.service")
    monkeypatch.setattr(final_snapshot, "_runs_own_instance", lambda *_: False)
    monkeypatch.setattr(snapshots, "save_stopped_cluster", lambda *_: pytest.fail("no"))

    assert remove(snapshot=True, accept=["data_used_elsewhere"]).final_snapshot


def test_a_unit_that_the_preview_missed_stops_the_delete(
    cluster, world, remove, monkeypatch
):
    add_unit(monkeypatch, "etcd.service")
    monkeypatch.setattr(dependents, "_read", lambda _rows: {})
    before = world.things()

    assert remove().code == "data_used_elsewhere"
    assert world.things() == before


@pytest.mark.usefixtures("live_reads")
def test_an_export_keeps_the_network_of_attached_containers(admin, world):
    def download():
        return admin.client.get("/clusters/a/export/compose/compose.yml").text

    kept = {"net": {"external": True, "name": "a-net"}}
    assert yaml.safe_load(download())["networks"] == {"net": {}}
    (advised,) = re.findall(r"^#   (networks: .*)", download(), re.MULTILINE)
    assert yaml.safe_load(advised)["networks"] == kept

    world.add_instance("app", "a-net")

    assert yaml.safe_load(download())["networks"] == kept
