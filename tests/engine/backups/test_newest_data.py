"""Restores and recoveries that take the newest data, on the fake engine."""

from dataclasses import replace
from datetime import timedelta

import pytest
from django.db.models.functions import Now
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.actions.backups.point_in_time_restore import restore_point_as_new
from clusters.core.clock import SUSPENSION_SECONDS
from clusters.core.metrics.parsing import Reading
from clusters.core.metrics.schedule import Schedule
from clusters.core.metrics.series import Series
from clusters.core.metrics.tracking import MemberState
from clusters.core.rollouts.differences import find_differences
from clusters.engine import wiring
from clusters.engine.health import automation, full_check
from clusters.engine.metrics import dialing
from clusters.engine.metrics.targets import TargetLoader
from clusters.models import Cluster, Installation, MetricScrape, Operation
from clusters.models.backups.clock_guard import may_delete_by_age
from clusters.queries.advisory import collect_advisory
from clusters.queries.backups.point_in_time_checks import Moment
from clusters.queries.rollouts.definitions import load_definitions
from tests.engine.backups import test_restore as restores
from tests.engine.backups.test_restore import get_revision, lose_members, write_keys
from tests.engine.conftest import ACTOR
from tests.management import conftest as commands

snapshot_dir, taken, manage = restores.snapshot_dir, restores.taken, commands.manage

pytestmark = pytest.mark.guarantee

URL = "/api/v1/clusters/a/restore/"


@pytest.fixture
def newer(taken, world, finish):
    """Take a second snapshot, and return its revision."""
    write_keys(world, "a", 2)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    return get_revision("a")


def test_a_named_snapshot_is_restored_with_a_warning_about_newer_data(
    taken, newer, finish
):
    with collect_advisory() as warnings:
        operation = actions.restore_as_new(ACTOR, taken.pk, "b")
    (warning,) = warnings
    assert f"lacks {newer - taken.revision} revisions" in str(warning.text)
    assert (finish(operation).state, get_revision("b")) == ("succeeded", taken.revision)


@pytest.mark.parametrize("code", ["restore_failed", "snapshot_damaged"])
def test_a_preview_says_that_the_only_snapshot_failed_its_test(taken, finish, code):
    def is_noted():
        notes = preview_point_in_time(ACTOR, "a", at="latest").notes
        return any("failed its test restore" in note for note in notes)

    finish(actions.verify_snapshot(ACTOR, taken.pk))
    assert not is_noted()
    failure = {"state": "failed", "code": code, "created_at": Now()}
    Operation.objects.filter(kind="prove").update(**failure)
    assert is_noted()


def test_latest_is_restored_once_for_an_idempotency_key(newer, world, finish):
    actor, latest = replace(ACTOR, key="k"), Moment(at="latest")
    first = restore_point_as_new(actor, "a", latest, "b")
    assert (finish(first).state, get_revision("b")) == ("succeeded", newer)
    write_keys(world, "a", 1)
    finish(actions.take_snapshot(ACTOR, "a"))
    assert restore_point_as_new(actor, "a", latest, "b") == first


def test_a_name_alone_gives_a_new_cluster_the_newest_data(newer, admin_client, manage):
    latest = admin_client.post(
        f"{URL}?dry_run=true", {"name": "b", "at": "latest"}, "application/json"
    ).json()
    named = admin_client.post(f"{URL}?dry_run=true", {"name": "b"}, "application/json")
    printed = manage("restore_cluster", "a", "--as", "b", "--dry-run", "--json").json()
    assert named.json() == latest
    assert (printed["revision"], printed["source"]) == (newer, latest["source"])
    assert (printed["name"], printed["size"]) == ("b", 3)
    assert manage("restore_cluster", "a", "--as", "b", "--at", "").code == 2


def test_bad_requests_and_dry_runs_change_nothing(newer, admin_client, manage):
    count, latest = Operation.objects.count(), {"at": "latest"}
    for body in (
        latest,
        {"in_place": True, "confirm": "a"},
        {"prefix": "a"},
        latest | {"name": "b", "in_place": True},
        latest | {"name": "A B"},
        latest | {"name": "b", "revision": 2},
        latest | {"prefix": "a", "keys": ["a"]},
        {"revision": 10**6, "name": "b"},
    ):
        for url in (URL, f"{URL}?dry_run=true"):
            answer = admin_client.post(url, body, "application/json")
            assert answer.status_code == 400, (body, answer.json())
    body = latest | {"in_place": True}
    assert admin_client.post(URL, body, "application/json").status_code == 400
    answer = admin_client.post(f"{URL}?dry_run=true", body, "application/json")
    assert answer.json()["revision"] == newer
    for command in (("restore_cluster", "--in-place"), ("restore_keys", "--prefix=a")):
        done = manage(command[0], "a", command[1], "--at=latest", "--dry-run", "--json")
        assert (done.code, done.json()["revision"]) == (0, newer)
    assert Operation.objects.count() == count


def test_a_recovery_runs_the_version_that_wrote_its_source(taken, world, finish):
    Cluster.objects.update(version="3.5.36")
    lose_members(world, "etcd1", "etcd2", "etcd3")
    (warning,) = queries.preview_recovery("a").problems
    written = taken.manifest["etcd_version"]
    assert f"will run etcd {written}" in str(warning.text)
    operation = actions.recover_cluster(ACTOR, "a", confirm="a", accept=[warning.code])
    assert finish(operation).state == "succeeded"
    assert Cluster.objects.get().version == written


def test_a_restore_invalidates_no_exported_file_and_a_clock_jump_keeps_its_volumes(
    taken, finish, monkeypatch
):
    exported = {"cluster_token": Cluster.objects.get().token}
    finish(actions.restore_in_place(ACTOR, taken.pk, confirm="a"))
    cluster = Cluster.objects.get()
    full_check.observe_cluster(cluster)
    spec = cluster.to_spec()
    current = load_definitions(["a"])["a"].definition
    assert find_differences(spec, current, exported) == {}

    later = timezone.now() + timedelta(days=8)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert may_delete_by_age()
    reading = Installation.objects.get().clock
    Installation.objects.update(clock=reading | {"suspended": SUSPENSION_SECONDS})
    assert not automation.remove_old_data(cluster, spec)
    Installation.objects.update(clock=reading)
    assert automation.remove_old_data(cluster, spec)


def test_the_hour_after_a_usual_outage_deletes_nothing_but_shows_no_warning(form):
    form("snapshot")
    assert may_delete_by_age()
    reading = Installation.objects.get().clock
    night = {"boot": "earlier", "time": reading["time"] - 12 * 3600}
    for resumed_at, is_warned in ((night["time"] - 12 * 3600, False), (0, True)):
        Installation.objects.update(clock=reading | night | {"resumed_at": resumed_at})
        wiring.get_snapshot_catalog().maintain()
        assert not may_delete_by_age()
        warnings = Installation.objects.get().snapshot_warnings
        assert ("clock_jumped" in warnings) == is_warned


def test_only_a_restored_cluster_has_an_entry_that_is_no_key(
    taken, finish, monkeypatch
):
    counts = {"gauges": {Series.KEYS: 6}, "counters": {Series.WRITES: 2 * 10**9}}

    def scrape_keys():
        full_check.observe_cluster(cluster := Cluster.objects.get())
        (due,) = TargetLoader().load([MetricScrape(cluster=cluster)], 0)
        one = due.targets[0]
        reading = Reading(one.member_id, 0, *counts.values(), {}, {}, frozenset(), None)
        monkeypatch.setattr(dialing, "_request", lambda *_: reading)
        states = {one.name: MemberState()}
        found = dialing.request_all(
            due._replace(targets=[one]), states, Schedule(), float
        )
        return found[one.name][1].gauges[Series.KEYS]

    assert scrape_keys() == 6
    finish(actions.restore_in_place(ACTOR, taken.pk, confirm="a"))
    assert scrape_keys() == 5
