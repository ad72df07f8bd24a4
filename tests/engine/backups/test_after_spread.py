"""Restores and recovery of a cluster that was spread after its snapshot was taken."""

import pytest

from clusters import actions, queries
from clusters.core.health.superseded import MAY_SERVE
from clusters.engine import wiring
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Host, Snapshot
from clusters.queries.checkup.report import checkup_report
from tests.engine.backups.test_restore import write_keys
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_on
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

    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a", accept=[MAY_SERVE]))

    assert done.state == "succeeded", done
    assert_serves(snapshot.revision + 3, *after)


def test_a_recovery_without_a_survivor_uses_the_snapshot(
    snapshot, spread, world, finish
):
    lose(world, *THREE)
    assert queries.preview_recovery("a").lost.startswith("3 writes are missing")

    accept = ["from_snapshot", MAY_SERVE]
    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a", accept=accept))

    assert done.state == "succeeded", done
    assert_serves(snapshot.revision, 4, 5, 6)


def test_a_recovery_onto_one_host_advises_a_spread(snapshot, spread, world, finish):
    def items():
        return {item.code: item for item in checkup_report("a").items}

    assert "shared_host" in {rule.code for rule in checkup_report("a").passed}
    lose(world, "m2", "m3", "m4", "m5", "m6")

    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a", accept=[MAY_SERVE]))

    assert done.explanation.endswith("run etcdpanel cluster spread a."), done
    for host in ("m4", "m5"):  # with two hosts, one still has the quorum
        assert "shared_host" not in items()
        power_on(world, host)
        observe()
    item = items()["shared_host"]
    assert item.title == "The quorum depends on the host m1"
    assert (item.commands, item.severity) == (("etcdpanel cluster spread a",), "info")
    assert finish(request_move()).state == "succeeded"
    assert "shared_host" not in items()


@pytest.mark.parametrize("domain", ["host m1", "zone east"])
def test_a_crowded_cluster_is_advised_a_spread_that_is_accepted(
    form_on_machines, finish, domain
):
    form_on_machines(6, 1 if domain == "host m1" else 3)
    Host.objects.filter(name__in=THREE).update(zone="east")
    others = Host.objects.exclude(name__in=THREE if "zone" in domain else ["m1"])
    observe()
    others.update(is_drained=True)
    assert not queries.cluster_page("a").should_spread
    others.update(is_drained=False)

    page, item = queries.cluster_page("a"), checkup_report("a").item("shared_host")
    assert (page.should_spread, page.warnings) == (True, ())
    assert item.title == f"The quorum depends on the {domain}"
    accept = tuple(item.commands[0].split(" --accept ")[1:])
    assert finish(request_move(accept=accept)).state == "succeeded"
    observe()
    assert "shared_host" in {rule.code for rule in checkup_report("a").passed}
