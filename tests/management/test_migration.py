"""The commands of a migration. tests/scenarios/external/ moves real clusters."""

import pytest
from django.core.management import CommandError

from clusters.models import Cluster, ClusterMigration, Operation
from etcdpanel.completion.parsers import describe_commands
from tests.routes import given
from tests.support import builders
from tests.support.external.stored_migrations import PROOF, store_migration

MIGRATE = ("migrate_cluster", "external", "--to", "a")
LATE = {"/late": {"revision": 9, "is_delete": False}}


@pytest.fixture(autouse=True)
def _clusters(db):
    given.external({})
    builders.record_observations(builders.cluster_row("a"))


def test_without_a_step_it_explains_all_three(manage):
    done = manage(*MIGRATE, "--wait")

    assert done.code == 2
    steps = ("migration prepare", "migration rehearse", "--confirm a")
    assert all(step in done.err for step in steps)
    assert not Operation.objects.exists()


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("migrate_cluster external --to a --rehearse --host docker", "other_step"),
        ("migrate_cluster external --to b --prepare --client-ports 1", "other_step"),
        ("migrate_cluster external --to a --rehearse --version 3.6", "other_step"),
        ("migrate_cluster external --to b --prepare --dry-run", "other_step"),
        ("resolve_late_write a /late --keep", "no_migration"),
        ("migrate_cluster a --to b --prepare", "already_managed"),
        ("migrate_cluster absent --to b --prepare", "no_such_cluster"),
        ("migrate_cluster external --to absent --rehearse", "no_such_cluster"),
        ("copy_late_writes a --revision 9", "no_migration"),
        ("copy_late_writes a", "no_migration"),
        ("show_migration a", "no_migration"),
        ("end_migration a", "no_migration"),
    ],
)
def test_bad_input_changes_nothing(manage, line, code):
    done = manage(*line.split(), "--json")

    assert (done.code, done.json()["code"]) == (2, code)
    assert not Operation.objects.exists()


@pytest.mark.parametrize(
    "flags", ["--rehearse --confirm a", "--confirm a --client-ports 2379,,x"]
)
def test_two_steps_and_malformed_ports_do_not_parse(manage, flags):
    with pytest.raises(CommandError, match=r"not allowed with|Use port numbers"):
        manage(*MIGRATE, *flags.split())


def test_prepare_requests_a_cluster_of_the_sources_size(manage):
    builders.host_row("second")

    done = manage(*MIGRATE[:3], "b", "--prepare", "--host", "second", "--json")

    assert (done.code, done.json().get("hosts")) == (0, ["second"]), done.out
    assert Cluster.objects.get(name="b").size == 1


def test_prepare_takes_a_version_that_can_read_the_source(manage):
    Cluster.objects.filter(name="external").update(version="3.5.21")
    prepare = (*MIGRATE[:3], "b", "--prepare", "--json", "--version")

    assert manage(*prepare, "3.4").json()["code"] == "snapshot_newer"
    assert manage(*prepare, "3.6").code == 0

    assert Cluster.objects.get(name="b").version.startswith("3.6.")


def test_a_dry_run_leads_with_keys_and_changes_nothing(manage):
    done = manage(*MIGRATE, "--dry-run")

    assert done.out.startswith("The number of keys is unknown")
    assert "Differences from the source" in done.out
    assert not ClusterMigration.objects.exists()


def test_a_late_write_is_compared_and_then_decided_as_printed(manage, monkeypatch):
    given.answer_for_the_worker(monkeypatch)
    store_migration("external", "a", late_writes=LATE, checked_revision=9)

    shown = manage("resolve_late_write", "a", "/late").out
    done = manage(*shown.splitlines()[-1].partition("manage.py ")[2].split())

    assert given.CANARY in shown
    assert "overwritten on the target: 1" in done.out
    assert manage("resolve_late_write", "a", "/late", "--keep").code == 2


def test_a_rehearsed_migration_shows_the_pause_and_the_next_step(manage):
    store_migration("external", "a", proof=None, switched_at=None)

    shown = manage("show_migration", "a").out

    assert "Expected write pause: 3.2 s." in shown
    assert "migrate_cluster external --to a --confirm a --wait" in shown
    assert "Going back" not in shown


def test_a_finished_migration_shows_its_proof_and_late_writes(manage):
    store_migration("external", "a", late_writes=LATE, has_unlisted_writes=True)

    shown = manage("show_migration", "external").out

    assert "Equal at revision 7: keys 4, leases 3, users 2, roles 1." in shown
    assert "Going back to external loses all later writes to a." in shown
    assert ["9", "put", "/late"] in [line.split() for line in shown.splitlines()]
    assert "Some writes are not listed" in shown
    assert "copy_late_writes external --dry-run" in shown
    assert "keeps the backups: manage.py disconnect_cluster external" in shown
    assert manage("show_migration", "a", "--json").json()["proof"] == PROOF


def test_copying_without_a_revision_takes_all_late_writes(manage, monkeypatch):
    given.answer_for_the_worker(monkeypatch)
    store_migration("external", "a", late_writes=LATE, checked_revision=9)

    assert manage("copy_late_writes", "a", "--revision", "10").code == 2
    assert "a --revision 9" in manage("copy_late_writes", "a", "--dry-run").out
    assert "Keys copied: 1. Left unchanged: 0." in manage("copy_late_writes", "a").out
    assert "no late writes" in manage("copy_late_writes", "a").out


@pytest.mark.parametrize("flags", [["--dry-run"], []])
def test_copying_says_that_some_writes_are_not_listed(manage, monkeypatch, flags):
    given.answer_for_the_worker(monkeypatch)
    late = {"late_writes": LATE, "has_unlisted_writes": True}
    store_migration("external", "a", checked_revision=9, **late)

    done = manage("copy_late_writes", "a", *flags)

    assert "Some writes are not listed" in done.out
    assert done.code == (0 if flags else 1)


def test_no_copy_is_suggested_after_a_restore_of_the_target(manage):
    target = store_migration("external", "a", late_writes=LATE).target
    done = Operation.objects.create(cluster=target, kind="restore", state="succeeded")
    done.steps.create(seq=1, kind="keep_data", target="a", state="succeeded")

    shown = manage("show_migration", "a").out

    assert "--dry-run" not in shown
    assert "a has been reset or restored" in shown


def test_an_unproven_cut_over_does_not_suggest_disconnecting(manage):
    store_migration("external", "a", proof=None)

    shown = manage("show_migration", "a").out

    assert "not proven equal" in shown
    assert "disconnect" not in shown


def test_nothing_is_suggested_for_a_disconnected_source(manage):
    store_migration("external", "a", late_writes=LATE)
    Cluster.objects.filter(name="external").delete()

    done = manage("show_migration", "a")

    assert (done.code, "/late" in done.out) == (0, True)
    assert "manage.py" not in done.out


def test_ending_keeps_both_clusters(manage):
    store_migration("external", "a")

    assert manage("end_migration", "a", "--accept=late_writes_uncopied").code == 0

    assert (ClusterMigration.objects.count(), Cluster.objects.count()) == (0, 2)


def test_completion_offers_clusters_as_source_and_target():
    arguments = describe_commands()["migrate-cluster"]["arguments"]

    completed = [each["flags"] for each in arguments if each["is_cluster"]]
    assert completed == [[], ["--to"]]
