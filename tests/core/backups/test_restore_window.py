"""A merged file beside any of its parts is one history."""

from dataclasses import replace
from itertools import combinations

import pytest

from clusters.core.backups.change_log import GapReason, Segment, name_log
from clusters.core.backups.restore_window import BaseSnapshot, RestoreWindow

pytestmark = [pytest.mark.quick, pytest.mark.guarantee]

LOG = name_log(1000, "1", GapReason.ENABLED)
BASE = BaseSnapshot(LOG, 1, 1000, 1000, "base")


def build_part(number, at):
    return Segment(LOG, 2 * number + 2, at, 2 * number + 3, at, at + 4)


def merge(parts):
    return replace(parts[0], last=parts[-1].last, until=parts[-1].until)


def list_ranges(segments):
    ranges = RestoreWindow(segments, [BASE]).ranges
    return [(one.since, one.until, one.first, one.last) for one in ranges]


def iter_subsets(files):
    return (own for size in range(len(files) + 1) for own in combinations(files, size))


PARTS = [build_part(number, 1000 + 10 * number) for number in range(5)]


@pytest.mark.parametrize(
    "merged", [[merge(PARTS)], [merge(PARTS[:4]), merge(PARTS[2:])]], ids=len
)
def test_merged_files_beside_any_of_their_parts_give_one_range(merged):
    for left in iter_subsets([*PARTS, merge(PARTS[1:3])]):
        assert list_ranges([*merged, *left]) == [(1000, 1044, 1, 11)], left


def test_a_step_of_the_clock_after_a_merged_file_still_divides_the_range():
    later = build_part(5, 1020)
    for left in iter_subsets(PARTS):
        found = list_ranges([merge(PARTS), later, *left])
        assert found == [(1000, 1044, 1, 11), (1020, 1024, 11, 13)], left


def test_a_file_that_was_merged_across_a_step_keeps_its_earlier_times():
    merged, step = merge(PARTS), Segment(LOG, 10, 1100, 9, 1038, 1038)
    before, after = RestoreWindow([merged, step], [BASE]).ranges
    assert (before.since, before.last, after.first, after.last) == (1000, 9, 9, 11)
    assert [part.segment for part in before.parts] == [merged]


def test_a_merged_mark_before_a_long_idle_time_is_no_step_of_the_clock():
    marks = [Segment(LOG, 12, at, 11, at, at) for at in (1050, 1100, 1700, 2300, 2900)]
    merged = merge([*PARTS, *marks[:2]])
    assert list_ranges([merged, *marks]) == [(1000, 2900, 1, 11)]


def test_the_idle_time_before_a_step_of_the_clock_can_be_restored():
    mark, step = (Segment(LOG, 12, 1600, 11, at, at) for at in (1600, 1590))
    later = build_part(5, 1599)
    before, after = RestoreWindow([merge(PARTS), mark, step, later], [BASE]).ranges
    assert (before.since, before.until, before.last) == (1000, 1600, 11)
    assert after.parts[-1].since == later.since


def test_a_repeated_catch_up_brings_no_later_write_forward():
    catch_up_and_later_write = Segment(LOG, 6, 1014, 12, 1100, 1120)
    *_, after = list_ranges([merge(PARTS), catch_up_and_later_write])
    assert after == (1100, 1120, 11, 12)


def test_the_first_base_after_each_of_the_last_24_changes_is_retained():
    bases = [
        BaseSnapshot(LOG, 1, at, at, str(at), tag=str(at // 2))
        for at in range(990, 1060)
    ]

    def list_retained(last):
        window = RestoreWindow(PARTS, [base for base in bases if base.at <= last])
        return sorted(map(int, window.retained_keys))

    assert list_retained(1005) == [990, 1000, 1002, 1004]  # the log begins at 1000
    assert list_retained(1059) == [990, *range(1012, 1060, 2)]
