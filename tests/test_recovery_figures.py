"""Calculation of the figures for `make bench FIGURES=recovery`."""

import pytest

from tests.bench.figures import recovery
from tests.bench.outcome import MET, MISSED
from tests.bench.pairs import Pair


def killed(*seconds, usual=(0.9, 1.0, 1.4), **parts):
    """Build pairs of an interrupted and an uninterrupted create."""
    runs = [
        Pair(ours=ours, theirs=theirs, parts=parts)
        for ours, theirs in zip(seconds, usual, strict=True)
    ]
    return recovery.KillResults(runs=runs)


def test_kill_cost_is_the_time_above_the_baseline_median():
    assert killed(1.0, 2.5, 4.0).extras() == [0.0, 1.5, 3.0]


def test_worker_startup_time_is_subtracted():
    found = killed(5.0, 5.5, 6.0, **{recovery.READY: 2.0})
    assert found.extras(without=recovery.READY) == [2.0, 2.5, 3.0]


def test_two_workers_have_separate_median_and_maximum_limits():
    median, slowest = recovery.two_worker_outcomes("x", killed(1.0, 2.5, 6.5))
    assert (median.median, median.verdict) == (1.5, MET)
    assert (slowest.median, slowest.verdict) == (5.5, MISSED)


@pytest.mark.parametrize(("ready", "verdict"), [(1.0, MISSED), (2.5, MET)])
def test_single_worker_is_allowed_its_startup_time(ready, verdict):
    (found,) = recovery.one_worker_outcomes(
        "x", killed(3.0, 4.0, 6.5, **{recovery.READY: ready})
    )
    assert found.verdict == verdict


def test_one_incomplete_create_misses_the_target():
    lost = killed(1.0, 1.0, 1.0)
    lost.faults.append("create_member.after_call: 4 processes")
    found = recovery.fault_outcome([killed(1.0, 1.0, 1.0), lost])
    assert (found.verdict, found.count, found.notes) == (MISSED, 6, lost.faults)
    assert recovery.fault_outcome([killed(1.0, 1.0, 1.0)]).verdict == MET
