"""A jump of the clock suspends deletion by age for a day of running time."""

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


def test_a_machine_that_is_off_each_night_finishes_a_suspension():
    reading, free_days = FIRST, set()
    for day in range(30):
        reading = after(reading, DAY / 2, -reading.uptime, boot=str(day))
        assert reading.suspended
        for _ in range(12 * 60):
            reading = after(reading, 60, 60, boot=str(day))
            free_days |= set() if reading.suspended else {day}
    assert free_days == set(range(1, 30, 2))


@pytest.mark.parametrize(
    ("seconds", "boot", "suspended"),
    [
        (3 * DAY, "b", 3600),
        (8 * DAY, "b", SUSPENSION_SECONDS),
        (-DAY, "b", SUSPENSION_SECONDS),
        (3 * DAY, "a", SUSPENSION_SECONDS),
    ],
)
def test_only_an_outage_of_up_to_a_week_starts_no_new_day(seconds, boot, suspended):
    ending = ClockReading(time=10**9, boot="a", uptime=100, suspended=60)
    assert after(ending, seconds, 1, boot).suspended == suspended


def test_a_wrong_stamp_gives_way_to_the_next_plausible_one():
    assert find_latest_times([10, 10**9, 2, 30, 5], 40) == [10, 30, 30, 30, 40]
