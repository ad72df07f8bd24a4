"""Snapshots for analyses yield their disk space to backups."""

from clusters import actions
from clusters.backups.folder import SnapshotFolder
from clusters.engine import wiring
from clusters.models import Snapshot
from tests.engine.analysis import test_run as runs
from tests.engine.backups.test_restore import write_keys
from tests.engine.conftest import ACTOR

analyze, parts = runs.analyze, runs.parts


def test_snapshots_of_analyses_make_room_on_a_full_disk(
    cluster, finish, world, monkeypatch
):
    def kept():
        return {str(one.pk) for one in Snapshot.objects.filter(is_for_analysis=True)}

    def take():
        write_keys(world, "a", 1)
        return analyze(finish=finish, snapshot="new").result.snapshot.id

    pinned, _, second, newest = (take() for _ in range(4))
    actions.pin_snapshot(ACTOR, pinned, pinned=True)
    monkeypatch.setattr(SnapshotFolder, "free", lambda f: (4 - len(f.keys())) << 40)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    assert kept() == {pinned, second, newest}

    actions.delete_snapshot(ACTOR, Snapshot.objects.get(is_for_analysis=False).pk)
    monkeypatch.setattr(SnapshotFolder, "free", lambda _: 0)
    wiring.get_snapshot_catalog().maintain()
    assert kept() == {pinned, newest}
