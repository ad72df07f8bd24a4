"""Maintenance windows and automatic defragmentation."""

from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone

from clusters import actions
from clusters.actions import automatic_maintenance as maintenance
from clusters.actions.automatic_maintenance import (
    WindowRequest,
    start_due_defragmentation,
)
from clusters.core.errors import SpecError
from clusters.core.etcd import defragmentation
from clusters.core.etcd.releases import Version
from clusters.engine.health import automation, full_check
from clusters.models import Cluster, MaintenanceWindow, Observation
from clusters.queries.maintenance import auto_defragmentation, maintenance_window
from tests.engine.conftest import ACTOR

MIB = 1024**2


def observe(size=200 * MIB, in_use=100 * MIB):
    full_check.observe_cluster(cluster := Cluster.objects.get())
    row = Observation.objects.get(cluster=cluster)
    row.facts["space"] = {"size": size, "in_use": in_use, "quota": None}
    row.save()


def closed_window():
    hour = timezone.now().hour
    return WindowRequest(start=f"{(hour + 2) % 24}:00", end=f"{(hour + 3) % 24}:00")


@pytest.mark.parametrize(
    ("time", "now", "opening"),
    [
        ("sat 22:00 04:00", "01-04 02:59", "01-03 21:00 01-04 03:00"),  # past midnight
        ("sat 22:00 04:00", "01-04 03:00", "01-10 21:00 01-11 03:00"),
        ("fri-Monday 0 24:00", "01-05 12:00", "01-04 23:00 01-05 23:00"),
        ("sat 22:00 04:00", "03-28 12:00", "03-28 21:00 03-29 02:00"),  # an hour less
        ("sun 02:00 03:00", "03-28 12:00", "03-29 01:00 03-29 02:00"),  # a skipped hour
        ("sun 02:00 03:00", "10-24 12:00", "10-25 00:00 10-25 02:00"),  # a repeated one
    ],
)
def test_a_window_follows_its_time_zone(db, time, now, opening):
    days, start, end = time.split()
    wanted = WindowRequest(days=[days], start=start, end=end, time_zone="europe/berlin")
    maintenance.set_default_window(ACTOR, wanted)
    at = datetime.fromisoformat(f"2026-{now}").replace(tzinfo=UTC)
    found = MaintenanceWindow.objects.get().find_next(at)
    assert " ".join(f"{each:%m-%d %H:%M}" for each in found) == opening


@pytest.mark.parametrize(
    ("typed", "saved"),
    [
        ({"days": ["mon- wed"]}, "Mon, Tue, Wed 01:00–02:00 UTC"),
        ({"days": ["sat – sun", "tue"]}, "Tue, Sat, Sun 01:00–02:00 UTC"),
        ({"days": ["sat"], "start": "24:00"}, "Sun 00:00–02:00 UTC"),
        ({"time_zone": "gmt +08:00"}, "01:00–02:00 UTC+8"),
        ({"time_zone": "-0330"}, "01:00–02:00 UTC-3:30"),
        ({"time_zone": "Etc/GMT+8"}, "01:00–02:00 Etc/GMT+8 (UTC-8)"),
    ],
)
def test_a_window_is_saved_as_it_was_meant(db, typed, saved):
    wanted = WindowRequest(**{"start": "1", "end": "2"} | typed)
    maintenance.set_default_window(ACTOR, wanted)
    assert str(maintenance_window()) == saved


def test_a_window_with_an_offset_opens_by_that_clock(db):
    wanted = WindowRequest(start="9", end="10", time_zone="UTC+5:30")
    maintenance.set_default_window(ACTOR, wanted)
    assert f"{maintenance_window().opens_at:%H:%M}" == "03:30"


def test_a_window_with_an_unknown_zone_is_closed(create, finish, client, ann):
    finish(create(auto_defragment=True))
    observe()
    maintenance.set_window(ACTOR, "a", WindowRequest(start="0", end="0"))
    MaintenanceWindow.objects.update(time_zone="US/Gone")
    assert start_due_defragmentation() is None
    assert "time zone US/Gone" in auto_defragmentation("a").held_by
    client.force_login(ann)
    for page in ("settings", "maintenance-window"):
        text = client.get(f"/clusters/a/{page}/").text
        assert ("time zone US/Gone" in text, "9999-" in text) == (True, False)


@pytest.mark.parametrize(
    "wrong",
    [
        *({"days": [days]} for days in ("s", "mon-", ",", "mon-wed-fri")),
        *({"time_zone": zone} for zone in ("../x", "UTC+15", "8")),
        {"start": "24:30"},
        {"end": ""},
    ],
)
def test_a_faulty_window_is_refused(db, wrong):
    with pytest.raises(SpecError) as refusal:
        maintenance.set_default_window(
            ACTOR, WindowRequest(**{"start": "1", "end": "2"} | wrong)
        )
    assert [each.field for each in refusal.value.problems] == list(wrong)


def test_defragmentation_starts_when_needed_inside_the_window(
    create, finish, client, ann
):
    finish(create())
    observe()
    assert start_due_defragmentation() is None
    maintenance.set_auto_defragmentation(ACTOR, "a", enabled=True)
    for sizes in ((99 * MIB, MIB), (200 * MIB, 111 * MIB)):
        observe(*sizes)
        assert start_due_defragmentation() is None
    observe()
    maintenance.set_default_window(ACTOR, closed_window())
    actions.change_cluster(ACTOR, "a", {"free_space_days": 1})
    Cluster.objects.update(created_at=timezone.now() - timedelta(days=2))
    cluster = Cluster.objects.get()
    assert start_due_defragmentation() is None
    assert not automation.free_space_if_due(cluster, cluster.to_spec())
    assert auto_defragmentation("a").starts_at == maintenance_window("a").opens_at
    client.force_login(ann)
    assert "can be reclaimed" in client.get("/clusters/a/settings/").text
    maintenance.set_window(ACTOR, "a", WindowRequest(start="0", end="0"))
    operation = start_due_defragmentation()
    assert finish(operation).state == "succeeded"
    assert [step.kind for step in operation.steps.all()] == ["defragment"] * 3
    assert "leadership was transferred" in str(operation.steps.last().message)
    observe()
    assert start_due_defragmentation() is None


@pytest.mark.parametrize(
    ("code", "note", "starts"),
    [
        ("no_space", "logged_in", True),
        ("quota_near", "logged_in", True),
        ("no_space", "partition", False),
        ("corrupt", "no_space", False),
    ],
)
def test_only_a_lack_of_space_is_no_obstacle(create, finish, code, note, starts):
    finish(create(auto_defragment=True))
    observe()
    row = Observation.objects.get(cluster__name="a")
    row.status = "degraded"
    row.facts |= {"code": code, "notes": [{"code": note}]}
    row.save()
    assert bool(auto_defragmentation("a").starts_at) == starts


@pytest.mark.parametrize(("size", "reason"), [(1, "one member"), (3, "corrupts")])
def test_unsafe_clusters_are_not_defragmented(
    create, finish, monkeypatch, size, reason
):
    finish(create(auto_defragment=True, size=size, version="3.6"))
    monkeypatch.setattr(defragmentation, "DEFRAGMENTATION_FIXES", (Version(3, 6, 99),))
    observe()
    assert reason in auto_defragmentation("a").held_by
    assert start_due_defragmentation() is None


def test_defragmentation_needs_disk_space_and_all_members(
    create, finish, world, host, monkeypatch
):
    finish(create(auto_defragment=True))
    world.free_disk(50 * MIB)
    full_check.observe_host(host)
    observe()
    assert "too little free disk" in auto_defragmentation("a").held_by
    world.free_disk(None)
    full_check.observe_host(host)
    assert start_due_defragmentation() is None
    with pytest.raises(SpecError, match="cannot see the free disk"):
        maintenance.set_auto_defragmentation(ACTOR, "a", enabled=True)
    maintenance.set_auto_defragmentation(
        ACTOR, "a", enabled=True, accept=["disk_space_unknown"]
    )
    operation = start_due_defragmentation()
    world.remove(f"a-{operation.request['members'][-1]}")
    monkeypatch.setattr("clusters.engine.steps.space.PROBE_SECONDS", 0.2)
    assert finish(operation).code == "member_down"
    assert not operation.steps.filter(state="succeeded").exists()
