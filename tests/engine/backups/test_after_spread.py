"""Restores and recovery of a cluster that was spread after its snapshot was taken."""

import pytest

from clusters import actions, queries
from clusters.engine import wiring
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Snapshot
from tests.engine.backups.test_restore import write_keys
from tests.engine.conftest import ACTOR
from tests.engine.members.test_across_machines import (
    assert_settled,
    locations,
    lose,
    observe,
    on_machines,
)
from tests.engine.move_helpers import request_move

THREE = ("m1", "m2", "m3")


@pytest.fixture
def snapshot(world, form_on_machines, finish):
    """Return a snapshot of a cluster on m1, after which three writes were made."""
    form_on_machines(6, 1)
    observe()
    write_keys(world, "a", 5)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    write_keys(world, "a", 3)
    observe()
    return Snapshot.objects.get()


@pytest.fixture
def spread(snapshot, finish):
    assert finish(request_move(hosts=THREE)).state == "succeeded"
    observe()


def assert_serves(revision, *machines):
    """Assert that members on these machines serve the data of this revision."""
    assert_settled()
    assert sorted(locations()) == on_machines(*machines)
    spec = Cluster.objects.get().to_spec()
    reports = probe_members(spec, wiring.build_backends(spec))
    assert {report.revision for report in reports.values()} == {revision}
    listed = {m.peer_urls for report in reports.values() for m in report.members}
    assert listed == {(spec.peer_url(member),) for member in spec.members}


def test_the_snapshot_is_verified_restored_and_undone(snapshot, spread, finish):
    assert finish(actions.verify_snapshot(ACTOR, snapshot.pk)).state == "succeeded"

    done = finish(actions.restore_in_place(ACTOR, snapshot.pk, confirm="a"))
    assert done.state == "succeeded", done
    assert_serves(snapshot.revision, 1, 2, 3)

    done = finish(actions.undo_restore(ACTOR, "a", confirm="a"))
    assert done.state == "succeeded", done
    assert_serves(snapshot.revision + 3, 1, 2, 3)


@pytest.mark.parametrize("source", ["snapshot", "volumes"])
def test_a_restore_from_before_the_spread_is_undone(snapshot, finish, source):
    done = finish(actions.restore_in_place(ACTOR, snapshot.pk, confirm="a"))
    assert done.state == "succeeded", done
    if source == "volumes":
        Cluster.objects.update(earlier=Cluster.objects.get().earlier | {"snapshot": ""})
    observe()
    assert finish(request_move(hosts=THREE)).state == "succeeded"

    done = finish(actions.undo_restore(ACTOR, "a", confirm="a"))

    assert done.state == "succeeded", done
    assert_serves(snapshot.revision + 3, 1, 2, 3)


@pytest.mark.parametrize(
    ("lost", "after"), [(("m2", "m3"), (1, 4, 5)), (("m1", "m2"), (3, 4, 5))]
)
def test_a_recovery_uses_the_survivor(snapshot, spread, world, finish, lost, after):
    lose(world, *lost)

    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a"))

    assert done.state == "succeeded", done
    assert_serves(snapshot.revision + 3, *after)


def test_a_recovery_without_a_survivor_uses_the_snapshot(
    snapshot, spread, world, finish
):
    lose(world, *THREE)
    assert queries.preview_recovery("a").lost.startswith("3 writes are missing")

    accept = ["from_snapshot"]
    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a", accept=accept))

    assert done.state == "succeeded", done
    assert_serves(snapshot.revision, 4, 5, 6)
