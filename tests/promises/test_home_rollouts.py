"""The rollouts, maintenance windows and epoch of a recorded home keep their effect."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from tests.promises.home import change, epoch_volume, rollouts, windows
from tests.promises.opening import homes_with
from tests.scenarios.panels import find_member_processes, is_healthy
from tests.up.panels import until

pytestmark = pytest.mark.real

HOMES = homes_with("rollouts")


@pytest.fixture
def stored(opened):
    return opened.recorded["rollouts"]


def test_the_finished_rollout_is_preserved(opened, stored):
    assert opened.found["rollouts"]["succeeded"] == stored["listed"]["succeeded"]


def test_the_paused_rollout_resumes_without_repeating_a_change(opened, stored):
    paused = stored["listed"]["paused"]
    path = f"/rollouts/{paused['id']}/"
    opened.await_check("met", is_healthy)
    assert rollouts(opened)["paused"] == paused

    change(opened, "POST", path, {"command": "resume"})

    ended = until(lambda: opened.get(path), holds=lambda found: found["is_over"])
    assert ended["state"] == "succeeded", ended
    begun, queued = (turn["changes"][0]["operation"] for turn in ended["clusters"])
    assert begun == paused["clusters"][0]["changes"][0][-1]
    assert opened.operation(queued)["cluster"] == "met"
    (member,) = find_member_processes(opened.panel, "met")
    assert (
        "--snapshot-count={snapshot_count}".format(**stored["options"])
        in member.cmdline()
    )


def test_maintenance_windows_open_at_their_recorded_times(opened, stored):
    assert windows(opened) == stored["windows"]
    for name, window in stored["windows"].items():
        today = opened.get(f"/clusters/{name}/maintenance-window/")["window"]
        zone = ZoneInfo(window["time_zone"])
        opens_at = datetime.fromisoformat(today["opens_at"]).astimezone(zone)
        assert f"{opens_at:%H:%M}" == window["start"]
        assert f"{opens_at:%a}".lower() in window["days"]


def test_the_panel_recognizes_its_epoch_and_stays_active(opened):
    """A panel that did not find its record would add one before starting a member."""
    epoch = opened.recorded["epoch"]
    opened.await_check("met", is_healthy)

    today = opened.get("/takeover/")

    for field in ("status", "epoch", "seen_epoch"):
        assert today[field] == epoch["takeover"][field]
    for kind in ("hosts", "destinations"):
        found = {row["name"]: row["epoch"] for row in today[kind]}
        assert found == {row["name"]: row["epoch"] for row in epoch["takeover"][kind]}
    assert epoch_volume(opened.panel) == epoch["volume"]
