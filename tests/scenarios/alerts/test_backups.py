"""Backups that are late, damaged or not copied: each is an alert of its own."""

import uuid
from contextlib import contextmanager

from tests.faults.panel.rows import Rows
from tests.scenarios.alerts.clusters import create, start
from tests.sequences.backdating import backdate
from tests.up.panels import until


def test_three_faults_of_backups_are_three_alerts(panel, on_call, name, tmp_path):
    late, damaged = f"{name}-late", f"{name}-damaged"
    create(panel, late)
    create(panel, damaged)
    by_request = {"hours": None, "accept": ["less_protection"]}
    path = f"/clusters/{damaged}/snapshots/schedule/"
    panel.run("PATCH", path, by_request).require_success()
    snapshot = take_snapshot(panel, damaged)
    with destination(panel, name, tmp_path / "disk") as disk:
        with unwritable_snapshots(panel, late), unmounted(panel, name, disk):
            created = (("clusters_cluster", "created_at", f"name = '{late}'"),)
            backdate(panel.panel, created, hours=3)
            damage(panel, damaged)
            verification = start(panel, f"/snapshots/{snapshot}/prove/")
            links = {
                ("backup_overdue", late): f"/clusters/{late}/backups/",
                ("backup_verification_failed", damaged): f"/operations/{verification}/",
                ("destination_failing", name): "/destinations/",
            }
            alerts = [on_call.await_firing(*key, link) for key, link in links.items()]
            on_call.await_repeat(*alerts)
        take_snapshot(panel, late)
        path = f"/snapshots/{take_snapshot(panel, damaged)}/prove/"
        panel.run("POST", path).require_success()
        on_call.await_resolved(*alerts)
    overdue, unverified, failing = alerts
    assert "has not been taken" in overdue["cause"]
    assert "The test restore of a snapshot failed" in unverified["cause"]
    assert f"The backup destination {name} is failing" in failing["cause"]


def test_a_weekly_drill_is_overdue_fails_and_passes(panel, on_call, name, tmp_path):
    create(panel, name)
    take_snapshot(panel, name)
    tab, at = f"/clusters/{name}/backups/", f"/destinations/{name}"
    with destination(panel, name, tmp_path / "disk") as disk:
        status, answer = panel.ask(
            "PUT", f"{at}/drill-schedule/", {"weekly_drill": True}
        )
        assert status == 200, answer
        (first,) = until(lambda: panel.get(f"/drills/?cluster={name}")["results"], 180)
        assert first["passed"], first

        # The scheduler's last start is still recent, so it starts no other.
        times = (
            ("clusters_drillresult", "finished_at", f"cluster_name = '{name}'"),
            ("clusters_drillstate", "created_at", "TRUE"),
            ("clusters_place", "drills_since", "TRUE"),
        )
        backdate(panel.panel, times, hours=9 * 24)
        overdue = on_call.await_firing("drill_overdue", name, tab)

        (file,) = (disk / snapshot_folder(panel, name).name).glob("*.db*")
        file.write_bytes(file.read_bytes()[::-1])
        started = (("clusters_drillstate", "attempted_at", "TRUE"),)
        backdate(panel.panel, started, hours=9 * 24)
        failed = on_call.await_firing("drill_failed", name, tab, file.name)
        on_call.await_repeat(failed)

        assert f"destination repair {name}" in failed["next_step"]
        panel.ask("POST", f"{at}/repair/", {})
        until(lambda: not panel.get(f"{at}/repair/")["pending"])
        panel.run("POST", f"/clusters/{name}/drill/", {}).require_success()
        faulty = on_call.await_firing(
            "needs_attention", name, f"{at}/repair/", file.name
        )
        on_call.await_resolved(overdue, failed, faulty)


def take_snapshot(panel, name):
    path = f"/clusters/{name}/snapshots/"
    panel.run("POST", path).require_success()
    return panel.get(path)["results"][0]["id"]


def snapshot_folder(panel, name):
    rows = Rows(f"sqlite:///{panel.panel.home.database}")
    (row,) = rows.ask("SELECT id FROM clusters_cluster WHERE name = %s", name)
    return panel.panel.home.path / "snapshots" / str(uuid.UUID(row["id"]))


def damage(panel, name):
    (file,) = snapshot_folder(panel, name).glob("*.db")
    with file.open("r+b") as data:
        data.seek(8192)
        data.write(b"\xff" * 4096)


@contextmanager
def unwritable_snapshots(panel, name):
    """Put a file in the place of the cluster's snapshot folder."""
    obstacle = snapshot_folder(panel, name)
    obstacle.touch()
    try:
        yield
    finally:
        obstacle.unlink()


@contextmanager
def destination(panel, name, folder):
    """Add a folder as a destination, and wait for its first copies."""
    folder.mkdir()
    body = {"name": name, "address": str(folder), "encryption": False}
    path = f"/destinations/{name}/"
    status, answer = panel.ask("POST", "/destinations/", body)
    assert status == 201, answer
    try:
        until(lambda: (row := panel.get(path))["copies"] and not row["waiting"])
        yield folder
    finally:
        panel.ask("DELETE", f"{path}?confirm={name}")


@contextmanager
def unmounted(panel, name, folder):
    """Leave an empty folder in the place of a destination's files."""
    files = folder.rename(folder.with_name("unmounted"))
    folder.mkdir()
    await_check(panel, name, is_usable=False)
    yield
    files.replace(folder)
    await_check(panel, name, is_usable=True)


def await_check(panel, name, *, is_usable):
    """Request checks until one has this result; a running one may be outdated."""

    def has_result():
        _, row = panel.ask("POST", f"/destinations/{name}/check/")
        return row["usable"] == is_usable

    until(has_result, max_interval=2.0)
