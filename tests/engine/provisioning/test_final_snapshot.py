"""A delete takes a final snapshot by default, and erases no data without it."""

from dataclasses import replace
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.core.plan import StepKind
from clusters.engine import sweep, wiring
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Operation, Snapshot
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_off
from tests.engine.provisioning.test_delete import (  # noqa: F401 (fixtures)
    NOTHING_LEFT,
    admin,
    after,
    live_reads,
    retry,
    write,
)
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.support.backups.stored_snapshots import store_snapshot

# ruff: noqa: F811 (imported fixtures)
pytestmark = pytest.mark.guarantee

VOLUMES = [f"a-etcd{number}-data" for number in (1, 2, 3)]


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def remove(finish):
    return lambda **given: finish(
        actions.delete_cluster(ACTOR, "a", confirm="a", **given)
    )


def days_left():
    """Return the days until each snapshot expires, or None if it never does."""
    now, rows = timezone.now(), queries.snapshot_list()[0]
    return [r.expires_at and round((r.expires_at - now) / timedelta(1)) for r in rows]


def revision_of(done):
    return Snapshot.objects.get(pk=done.final_snapshot).revision


@pytest.mark.usefixtures("cluster", "live_reads")
@pytest.mark.parametrize(
    "choice",
    [
        ((), "", [30]),
        (("--snapshot",), "&snapshot=true", [None]),
        (("--no-snapshot",), "&snapshot=false", []),
    ],
)
@pytest.mark.parametrize("is_rest", [False, True])
def test_programs_get_a_snapshot_unless_they_decline(
    api, manage, finish, is_rest, choice
):
    flags, query, days = choice
    if is_rest:
        api.send("DELETE", f"/clusters/a/?confirm=a{query}")
    else:
        manage("delete_cluster", "a", "--confirm", "a", *flags)

    done = finish(Operation.objects.get(kind="delete"))

    assert (done.state, days_left()) == ("succeeded", days)
    assert ("unless you pin it" in done.explanation) == (days == [30])


@pytest.mark.usefixtures("live_reads")
def test_the_preselected_checkbox_is_the_default(admin, finish):
    admin.post("/clusters/a/delete/", {"confirm": "a", "snapshot": "on"})
    finish(Operation.objects.get(kind="delete"))

    assert days_left() == [30]


@pytest.mark.parametrize("is_pinned", [False, True])
def test_it_expires_unless_pinned(cluster, world, remove, after, is_pinned):
    after(StepKind.COPY_FIRST, lambda: write(world))
    final, catalog = remove().final_snapshot, wiring.get_snapshot_catalog()
    catalog.maintain()
    assert days_left() == [30, 30]
    actions.pin_snapshot(ACTOR, final, pinned=is_pinned)
    for row in Snapshot.objects.all():
        catalog.set_expiry(row.key, int(timezone.now().timestamp()) - 1)

    catalog.maintain()

    assert [row.id for row in queries.snapshot_list()[0]] == [final] * is_pinned
    assert len(catalog.folder.keys()) == is_pinned


def test_it_pushes_out_no_backup_at_the_cap(cluster, create, finish, remove, home):
    finish(create("b", size=1))
    owner = {"cluster": "b", "cluster_uuid": queries.cluster_uuid("b")}
    for hours in (1, 2, 3):
        at = f"{timezone.now() - timedelta(hours=hours):%Y-%m-%dT%H:%M:%SZ}"
        store_snapshot(home, taken_at=at, reason="scheduled", **owner)
    catalog = wiring.get_snapshot_catalog()
    catalog.max_bytes = sum(row.size for row in Snapshot.objects.all())

    assert remove().final_snapshot
    catalog.maintain()

    assert len(catalog.folder.keys()) == 4


@pytest.mark.parametrize("snapshot", [None, True])
def test_it_gives_way_to_backups_on_a_full_disk_unless_it_was_asked_for(
    cluster, remove, monkeypatch, snapshot
):
    assert remove(snapshot=snapshot).final_snapshot
    catalog = wiring.get_snapshot_catalog()
    monkeypatch.setattr(type(catalog.folder), "free", lambda _self: 0)

    catalog.make_room(1)
    assert catalog.folder.keys()
    catalog.make_room_for_backup(1)
    assert bool(catalog.folder.keys()) == bool(snapshot)


def test_the_snapshot_of_the_last_writes_has_the_ports(cluster, world, remove, after):
    after(StepKind.COPY_FIRST, lambda: write(world))

    assert remove().final_snapshot

    first, last = (row.manifest["ports"] for row in Snapshot.objects.all())
    assert (len(first), first) == (3, last)


def test_a_full_cap_does_not_stop_it(cluster, remove, settings):
    settings.PANEL_SNAPSHOTS_GB = 0

    assert remove().final_snapshot


def test_a_failed_snapshot_removes_nothing_and_names_the_way_out(
    cluster, world, remove
):
    world.refuse("member_copy", code="snapshot_refused")
    before = world.things()

    refused = remove()

    assert (refused.state, world.things()) == ("rejected", before)
    assert "delete a --no-snapshot`, or send snapshot=false" in refused.advice


@pytest.fixture
def unsaved(cluster, world, remove, after):
    """Return a delete that could not save a write that followed its first snapshot."""

    def write_and_break():
        write(world)
        for volume in VOLUMES:
            world.refuse("rescue", volume)

    after(StepKind.COPY_FIRST, write_and_break)
    failed = remove()
    assert (failed.state, world.things()["volumes"]) == ("failed", VOLUMES)
    return failed


@pytest.mark.parametrize("is_automatic", [False, True])
def test_the_cluster_serves_again_if_its_last_writes_were_not_saved(
    unsaved, world, finish, change, monkeypatch, is_automatic
):
    assert "etcdpanel cluster start a" in unsaved.advice
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta())
    sweep.check_clusters()

    if is_automatic:
        assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    else:
        assert change("start_cluster").state == "succeeded"

    assert queries.cluster_page("a").verdict.state == "healthy"
    assert write(world) == revision_of(unsaved) + 2


def test_a_retry_saves_the_last_writes(unsaved, world, retry):
    world.heal()

    done = retry(unsaved)

    assert revision_of(done) == revision_of(unsaved) + 1
    assert (days_left(), world.things()) == ([30, 30], NOTHING_LEFT)


def test_a_retry_can_give_up_the_last_writes(unsaved, world, finish):
    assert unsaved.can_skip_snapshot

    finish(actions.retry_operation(ACTOR, unsaved.id, snapshot=False))

    assert world.things() == NOTHING_LEFT


def test_a_reused_snapshot_is_kept_once_it_is_asked_for(cluster, world, remove, after):
    after(StepKind.COPY_FIRST, lambda: world.add_instance("late", "a-net"))
    assert remove().state == "rejected"
    world.remove("late")

    remove(snapshot=True)

    assert days_left() == [None]


@pytest.mark.parametrize("down", [2, 3])
def test_members_that_are_down_do_not_stop_it(cluster, world, remove, down):
    revision = write(world)
    for number in range(1, down + 1):
        world.crash(f"a-etcd{number}")

    done = remove()

    assert (done.state, revision_of(done)) == ("succeeded", revision)
    assert "may lack" not in done.explanation
    assert Snapshot.objects.get(pk=done.final_snapshot).manifest["has_quorum"]


def test_skipped_hosts_keep_what_the_snapshot_may_lack(form_on_machines, world, remove):
    form_on_machines(3, 3)
    power_off(world, "m2")
    power_off(world, "m3")

    done = remove(skip_unreachable=True)

    assert (done.state, bool(done.final_snapshot)) == ("succeeded", True)
    assert "may lack the last writes" in done.explanation


def test_a_create_that_started_no_member_is_canceled(host, world, create, remove):
    create()

    assert remove().state == "cancelled"
    assert (Cluster.objects.count(), days_left()) == (0, [])


@pytest.mark.usefixtures("short_slices")
def test_a_create_that_may_have_formed_is_not_canceled(host, world, create, remove):
    world.form_after(3600)
    operation = create()
    while (
        operation.steps.filter(kind=StepKind.AWAIT_HEALTH, state="running").count() < 1
    ):
        dispatch.advance_operation(operation.pk)

    with pytest.raises(ConflictError) as refused:
        remove()

    assert "--no-snapshot" in str(refused.value.advice)
    assert remove(snapshot=False).state == "cancelled"


def test_a_failed_create_needs_none(host, world, create, finish, remove):
    world.refuse("start_instance")
    assert finish(create(keep_on_failure=True)).state != "succeeded"

    assert remove().state == "succeeded"
    assert world.things() == NOTHING_LEFT


def test_a_create_whose_members_all_exited_is_deleted(
    host, world, create, finish, remove
):
    for number in (1, 2, 3):
        world.die_on_start(f"a-etcd{number}", ["panic: out of range"], times=99)
    assert finish(create(keep_on_failure=True)).state != "succeeded"

    assert remove().state == "succeeded"
    assert world.things() == NOTHING_LEFT


@pytest.mark.parametrize("first", [None, False])
def test_a_repeated_request_gets_its_first_answer(cluster, finish, first):
    """Earlier releases stored the default as they now store a refusal."""
    actor = replace(ACTOR, key="once")
    operation = actions.delete_cluster(actor, "a", confirm="a", snapshot=first)
    finish(operation)

    assert actions.delete_cluster(actor, "a", confirm="a") == operation
