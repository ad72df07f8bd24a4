"""A clone takes its own snapshot of the source, and restores it as a new cluster."""

import os
from contextlib import suppress
from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.actions.backups.clone import preview_clone
from clusters.core.backups.restore_settings import UNCHANGED, RestoreSettings
from clusters.core.errors import ConflictError, PanelError
from clusters.core.etcd.default_options import NARROW_CORS
from clusters.core.etcd.releases import MINOR_RELEASES
from clusters.engine import failpoints, sweep, wiring
from clusters.engine.health import full_check
from clusters.engine.operations import dispatch
from clusters.engine.probes import probe_members
from clusters.engine.steps import clone_source, snapshots
from clusters.models import AuditEntry, Cluster, Host, Operation, Snapshot
from clusters.queries import ChangeRequest
from clusters.queries.advisory import collect_advisory
from clusters.queries.texts import showing_details
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import run_in_child, wait_for_status

MIB = 1024**2
QUOTA = "quota_backend_bytes"


@pytest.fixture
def source(form, world):
    """Yield the cluster `a`, which has five writes and no snapshot."""
    cluster = form(options={QUOTA: 16 * MIB})
    write_keys(world, "a", 5)
    with showing_details():
        yield cluster


def clone(name="b", **more):
    return actions.clone_cluster(ACTOR, "a", name, **more)


def change(kind, **more):
    return actions.change_members(
        ACTOR,
        "a",
        ChangeRequest(kind=kind, **more),
        accept=["breaks_quorum"],
        confirm="a",
    )


def interrupt(operation, border):
    """End the operation with an internal error, which rolls nothing back."""
    failpoints._ARMED[border] = "raise"
    with suppress(failpoints.InjectedError):
        dispatch.advance_operation(operation.pk)
    assert not failpoints._ARMED


def test_a_cluster_without_snapshots_is_cloned_with_all_its_writes(source, finish):
    Cluster.objects.update(is_protected=True)
    done = finish(clone())
    assert done.state == "succeeded", done
    assert f"the data of a at revision {get_revision('a')}" in done.explanation
    assert get_revision("b") == get_revision("a")
    copy, taken = Cluster.objects.get(name="b"), Snapshot.objects.get()
    assert (taken.cluster_name, taken.manifest["reason"]) == ("a", "clone")
    assert (copy.snapshot, copy.options) == (taken.key, NARROW_CORS | source.options)
    assert not copy.is_protected
    assert copy.etcd_id != source.etcd_id
    endpoints = (set(queries.cluster_page(name).endpoints) for name in "ab")
    assert not set.intersection(*endpoints)
    entries = AuditEntry.objects.filter(operation_id=done.id)
    logged = set(entries.values_list("action", "cluster_name"))
    assert {("cluster.clone", "b"), ("snapshot.take", "a")} <= logged


def test_bad_requests_and_a_dry_run_take_no_snapshot(source):
    for name, more, code in (
        ("a", {}, "name_taken"),
        ("No name", {}, "name_invalid"),
        ("b", {"hosts": ["nowhere"]}, "host_unknown"),
        ("b", {"settings": RestoreSettings(version="3.4")}, "snapshot_newer"),
    ):
        with pytest.raises(PanelError) as refused:
            clone(name, **more)
        assert refused.value.code == code
    preview = preview_clone(ACTOR, "a", "b", hosts=(), accept=(), settings=UNCHANGED)
    assert (preview.size, preview.hosts) == (3, ("world",))
    assert (Operation.objects.count(), Snapshot.objects.count()) == (1, 0)


def test_a_repeated_request_returns_the_same_operation(source, world, finish):
    actor = replace(ACTOR, key="once")
    first = actions.clone_cluster(actor, "a", "b")
    finish(first)
    write_keys(world, "a", 1)
    assert actions.clone_cluster(actor, "a", "b") == first


def test_the_clone_of_a_full_source_gets_a_higher_quota(source, world):
    world.fill("a-etcd1", 15 * MIB)
    sweep.check_clusters()
    with collect_advisory() as notes:
        assert clone().cluster.options[QUOTA] == 32 * MIB
    assert [note.code for note in notes] == ["quota_raised"]


def test_another_kind_of_host_gets_a_safe_release_and_no_container_limits(source):
    Cluster.objects.update(version="3.5.1", memory="512m")
    Host.objects.create(name="here", kind="process")
    copy = clone(hosts=["here"]).cluster
    assert (copy.version, copy.memory) == (str(MINOR_RELEASES[3, 5].newest), "")


def test_only_an_operation_that_changes_the_source_refuses_a_clone(source, finish):
    restart = change("restart")
    with pytest.raises(ConflictError) as refused:
        clone()
    assert refused.value.code == "operation_running"
    finish(restart)
    actions.take_snapshot(ACTOR, "a")
    assert finish(clone()).state == "succeeded"


def test_a_source_without_quorum_is_refused_until_it_has_one(
    source, world, finish, monkeypatch
):
    monkeypatch.setattr(clone_source, "PATIENCE_SECONDS", 0)
    Cluster.objects.update(hands_off=True)
    started = clone()
    for member in ("a-etcd1", "a-etcd2"):
        world.remove(member)
    done = finish(started)
    assert (done.state, done.code) == ("rejected", "source_unavailable")
    assert "a has no quorum" in done.explanation
    assert (Cluster.objects.count(), Snapshot.objects.count()) == (1, 0)
    sweep.check_clusters()
    with pytest.raises(ConflictError) as refused:
        actions.retry_operation(ACTOR, started.pk)
    assert refused.value.code == "source_unavailable"


@pytest.mark.parametrize("has_snapshot", [True, False])
def test_a_stopped_source_is_cloned_and_stays_stopped(source, finish, has_snapshot):
    revision = get_revision("a")
    stop = change("stop_cluster", no_snapshot=not has_snapshot)
    assert finish(stop).state == "succeeded"
    before = Snapshot.objects.count()
    done = finish(clone())
    assert done.state == "succeeded", done
    assert get_revision("b") == revision
    assert Snapshot.objects.count() == before + (not has_snapshot)
    assert Cluster.objects.get(name="a").to_spec().is_stopped


@pytest.mark.parametrize("ends", [False, True])
def test_a_stopped_source_that_has_run_anyway_is_copied_anew(
    source, finish, world, ends
):
    finish(change("stop_cluster"))
    driver = wiring.build_backends(source.to_spec()).drivers["world"]
    for member in source.to_spec().members:
        driver.start_instance(driver.find_instance(f"a-{member.name}").id)
    full_check.observe_cluster(source)
    write_keys(world, "a", 2)  # no check sees these
    revision = get_revision("a")
    for member in source.to_spec().members if ends else ():
        driver.stop_instance(driver.find_instance(f"a-{member.name}").id)
    if ends:
        full_check.observe_cluster(source)

    assert finish(clone()).state == "succeeded"

    assert get_revision("b") == revision


def test_a_clone_is_not_that_of_an_export_that_started_empty(
    source, finish, world, monkeypatch
):
    spec = source.to_spec()
    empty = probe_members(spec, wiring.build_backends(spec))
    write_keys(world, "a", 2)
    revision = get_revision("a")
    finish(change("stop_cluster"))
    Cluster.objects.update(final_snapshot="")
    monkeypatch.setattr(snapshots, "_probe", lambda _: empty)
    monkeypatch.setattr(snapshots, "_stream_snapshot", lambda *_: pytest.fail("live"))

    assert finish(clone()).state == "succeeded"

    assert get_revision("b") == revision


def test_a_reader_of_only_the_clone_is_not_told_its_source(source, finish):
    with showing_details(is_allowed=False):
        assert finish(clone()).explanation == "All members are serving."


def test_a_new_cluster_with_the_name_of_the_source_is_not_copied(
    source, create, delete, finish
):
    started = clone()
    finish(delete("a"))
    finish(create("a"))
    done = finish(started)
    assert (done.state, done.code) == ("rejected", "cluster_gone")
    with pytest.raises(ConflictError) as refused:
        actions.retry_operation(ACTOR, started.pk)
    assert refused.value.code == "cluster_gone"


def test_a_source_that_was_restored_since_the_request_is_not_copied(source, finish):
    finish(actions.take_snapshot(ACTOR, "a"))
    started = clone()
    finish(actions.restore_in_place(ACTOR, Snapshot.objects.get().pk, confirm="a"))
    done = finish(started)
    assert (done.state, done.code) == ("rejected", "changed_meanwhile")
    assert finish(actions.retry_operation(ACTOR, started.pk)).state == "succeeded"


@pytest.mark.parametrize("border", ["before_call", "after_call", "after_record"])
def test_a_killed_worker_leaves_one_snapshot(source, delete, finish, border):
    revision, started = get_revision("a"), clone()

    def work():
        failpoints._ARMED[f"clone_source.{border}"] = "kill"
        dispatch.advance_operation(started.pk)

    assert os.WIFSIGNALED(wait_for_status(run_in_child(work)))
    if border != "before_call":  # the source is no longer needed
        assert finish(delete("a")).state == "succeeded"
    sweep.enqueue_due_operations(dispatch.advance_operation)
    assert finish(started).state == "succeeded"
    assert (get_revision("b"), Snapshot.objects.count()) == (revision, 1)


def test_a_retry_after_a_cancel_copies_the_current_data(source, world, finish):
    started = clone(settings=RestoreSettings(size=1), accept=["size_one"])
    actions.cancel_operation(ACTOR, started.pk)
    assert finish(started).state == "cancelled"
    assert Cluster.objects.count() == 1
    write_keys(world, "a", 2)
    assert finish(actions.retry_operation(ACTOR, started.pk)).state == "succeeded"
    assert get_revision("b") == get_revision("a")
    assert Cluster.objects.get(name="b").size == 1


def test_a_retry_gives_all_kept_members_the_same_snapshot(source, world, finish):
    revision, started = get_revision("a"), clone()
    interrupt(started, "restore_data.after_record")
    write_keys(world, "a", 2)
    assert finish(actions.retry_operation(ACTOR, started.pk)).state == "succeeded"
    assert (get_revision("b"), Snapshot.objects.count()) == (revision, 1)
