"""A jump of the clock suspends deletion by age for a day of running time."""

from dataclasses import replace

import pytest

from clusters.core.clock import SUSPENSION_SECONDS, ClockReading, find_latest_times

pytestmark = [pytest.mark.guarantee, pytest.mark.quick]

FIRST = ClockReading(time=10**9, boot="a", uptime=100)
DAY = 86_400


def after(previous, seconds, uptime, boot="a"):
    time, uptime = previous.time + seconds, previous.uptime + uptime
    return ClockReading(time=time, boot=boot, uptime=uptime).follow(previous)


@pytest.mark.parametrize(
    ("seconds", "uptime", "boot", "has_jumped"),
    [
        (60, 60, "a", False),
        (30 * DAY, 30 * DAY, "a", False),  # the panel was off, the machine was not
        (60 - 300, 60, "a", True),
        (365 * DAY, 60, "a", True),
        (600, -50, "b", False),
        (-60, -50, "b", False),  # another machine's clock
        (2 * DAY, -50, "b", True),
        (-DAY, -50, "b", True),
    ],
)
def test_a_jump_is_noticed_also_across_a_restart(seconds, uptime, boot, has_jumped):
    assert bool(after(FIRST, seconds, uptime, boot).suspended) == has_jumped


def test_only_running_time_ends_a_suspension():
    reading = after(after(FIRST, DAY, 1), 9 * DAY, 9 * DAY)
    assert reading.suspended == SUSPENSION_SECONDS
    for _ in range(DAY // 60 - 1):
        reading = after(reading, 60, 60)
    assert (reading.suspended, after(reading, 60, 60).suspended) == (60, 0)


@pytest.mark.parametrize(("hours", "weekdays"), [(12, 7), (8, 5), (2, 1)])
def test_a_machine_that_is_regularly_off_waits_for_a_day_only_once(hours, weekdays):
    reading, waits, warned = FIRST, [], 0
    for day in (day for day in range(1, 100) if day % 7 < weekdays):
        outage = FIRST.time + day * DAY - reading.time
        reading, waited = after(reading, outage, -reading.uptime, boot=str(day)), 0
        for _ in range(hours * 6):
            waited += 600 * bool(reading.wait)
            warned += 600 * bool(reading.suspended)
            reading = after(reading, 600, 600, boot=str(day))
        waits.append(waited)
    assert warned == SUSPENSION_SECONDS
    assert set(waits[24 // hours :]) == {3600}


@pytest.mark.parametrize(
    ("run", "seconds", "boot", "has_jumped"),
    [
        (DAY, 3 * DAY, "b", False),
        (30 * DAY, 3 * DAY, "b", True),  # a server's rare outage may be a wrong clock
        (-30 * DAY, 3 * DAY, "b", True),
        (DAY, 8 * DAY, "b", True),
        (DAY, -DAY, "b", True),
        (DAY, 3 * DAY, "a", True),
    ],
)
def test_only_a_usual_outage_is_no_jump(run, seconds, boot, has_jumped):
    reading = after(replace(FIRST, resumed_at=FIRST.time - run), seconds, 1, boot)
    assert reading.suspended == (SUSPENSION_SECONDS if has_jumped else 0)
    assert reading.wait >= 3600


def test_a_clock_that_is_corrected_after_a_usual_outage_has_jumped():
    booted = after(replace(FIRST, resumed_at=FIRST.time), 3 * DAY, 1, "b")
    assert after(booted, -2 * DAY, 60, "b").suspended == SUSPENSION_SECONDS


def test_a_wrong_stamp_gives_way_to_the_next_plausible_one():
    assert find_latest_times([10, 10**9, 2, 30, 5], 40) == [10, 30, 30, 30, 40]
