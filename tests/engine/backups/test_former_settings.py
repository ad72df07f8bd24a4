"""A cluster that replaces a deleted one gets its settings, or is told what it lacks."""

from dataclasses import replace

import pytest

from clusters import actions
from clusters.actions.automatic_maintenance import (
    WindowRequest,
    set_auto_defragmentation,
    set_window,
)
from clusters.actions.health.automation import change_cluster
from clusters.actions.provisioning.protection import set_protected
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.models import Cluster, Operation, Snapshot
from clusters.queries.advisory import collect_advisory
from clusters.queries.rollouts.definitions import load_definitions
from tests.engine.backups import test_restore as restores
from tests.engine.conftest import ACTOR
from tests.web.conftest import Visitor

snapshot_dir, taken = restores.snapshot_dir, restores.taken
KEPT = ("snapshots", "maintenance_window", "auto_defragment", "defragment_thresholds")


def read_settings(name="a"):
    cluster, _, definition = load_definitions([name])[name]
    return {
        **{field: definition[field] for field in (*KEPT, "protected")},
        "repair": (cluster.replace_after, cluster.free_space_days),
    }


def restore(row, name="a", actor=ACTOR, **wanted):
    """Return the operation, and its notes by code."""
    with collect_advisory() as notes:
        operation = actions.restore_as_new(actor, row.pk, name, **wanted)
    return operation, {note.code: str(note.text) for note in notes}


@pytest.fixture
def settings_of_a(taken):
    """Change every setting after the snapshot."""
    set_window(ACTOR, "a", WindowRequest(start="02:00", end="04:00", days=["sun"]))
    actions.change_schedule(ACTOR, "a", {"hours": 6, "daily": 30})
    set_auto_defragmentation(
        ACTOR, "a", enabled=True, percent=30, accept=["disk_space_unknown"]
    )
    change_cluster(ACTOR, "a", {"replace_after": 15, "free_space_days": 7})
    return read_settings()


def test_a_deleted_cluster_returns_with_its_name_and_its_last_settings(
    taken, settings_of_a, finish, delete, ann
):
    change_cluster(ACTOR, "a", {"hands_off": True})
    assert finish(delete()).state == "succeeded"
    page = Visitor(ann).get(f"/snapshots/{taken.pk}/restore/")
    assert page.root.one("input", name="name")["value"] == "a"
    assert "keeps the maintenance window, sun 02:00–04:00 UTC" in page.text
    operation, notes = restore(taken, actor=(actor := replace(ACTOR, key="k")))
    assert finish(operation).state == "succeeded"
    assert read_settings() == settings_of_a
    assert not Cluster.objects.get().is_repair_paused
    assert "Automatic repair is on; it was paused." in notes["former_settings"]
    assert "It is not protected against deletion." in notes["former_settings"]
    set_window(ACTOR, "a", None)
    assert restore(taken, actor=actor)[0] == operation
    assert read_settings()["maintenance_window"] is None


def test_another_panel_finds_the_settings_in_the_newest_snapshot(
    taken, settings_of_a, finish
):
    set_protected(ACTOR, "a", protected=True)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    Operation.objects.all().delete()
    Cluster.objects.all().delete()
    _, notes = restore(taken, "b")
    assert read_settings("b") == settings_of_a | {"protected": True}
    assert "It is protected against deletion." in notes["former_settings"]


def test_the_retry_of_a_restore_has_the_settings_too(
    taken, settings_of_a, finish, delete, world
):
    finish(delete())
    world.die_on_start("a-etcd1", ["it died"])
    failed, _ = restore(taken)
    assert (finish(failed).state, Cluster.objects.exists()) == ("failed", False)
    actions.retry_operation(ACTOR, failed.pk)
    assert read_settings() == settings_of_a


def test_a_copy_of_an_existing_cluster_starts_with_the_defaults(taken, settings_of_a):
    _, notes = restore(taken, "b")
    assert "former_settings" not in notes
    assert read_settings("b")["maintenance_window"] is None


@pytest.mark.parametrize(
    ("stored", "words"),
    [
        ({}, "were not recorded"),
        (
            {
                "schedule": dict.fromkeys(("hours", "hourly", "daily", "weekly"), -1)
                | {"window_hours": 1 << 70, "upload_seconds": 0},
                "window": {"days": [1], "start": "x", "end": "", "time_zone": "/"},
                "defragment": [0, "much"],
                "replace_after": 1 << 70,
                "left_out": 3,
            },
            "window cannot be read",
        ),
    ],
)
def test_missing_or_invalid_settings_give_the_defaults_and_a_note(taken, stored, words):
    before = read_settings()
    manifest = {n: x for n, x in taken.manifest.items() if n != "panel_settings"}
    Snapshot.objects.update(
        manifest=manifest | ({"panel_settings": stored} if stored else {})
    )
    Operation.objects.all().delete()
    Cluster.objects.all().delete()
    _, notes = restore(taken, "b")
    assert words in notes["former_settings"]
    for field in ("snapshots", "maintenance_window", "repair"):
        assert read_settings("b")[field] == before[field]


def test_a_restore_names_an_older_patch(form, snapshot_dir, world):
    form("snapshot", version="3.5.36")
    world.offer_image("quay.io/coreos/etcd:v3.5.30")
    older = RestoreSettings(version="3.5.30")
    _, notes = restore(Snapshot.objects.get(), "b", settings=older)
    assert "etcd 3.5.30 is older than 3.5.36" in notes["older_patch"]
