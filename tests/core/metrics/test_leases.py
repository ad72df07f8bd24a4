"""Leases are listed rarely, and only a lasting rise is steady growth."""

from itertools import accumulate

import pytest

from clusters.core.metrics.leases import LeaseCount, LeaseGrowth

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("nets", "answer", "expected"),
    [
        ([0] * 60, 7, [0, 41]),
        (range(1, 60), 7, [0, 41]),
        ([5, 9, 9, 9, 12, 12], 7, [0, 2]),
        ([0] * 60, None, [0, 1, 3, 8, 18, 35]),
    ],
    ids=["idle", "leaking", "settling", "refused"],
)
def test_few_scrapes_list_the_leases(nets, answer, expected):
    count, listings = LeaseCount(), []
    for number, net in enumerate(nets):
        is_due = count.needs_listing(net)
        listings += [number] * is_due
        count = count.advance(net, answer if is_due else None)
    assert listings == expected


@pytest.mark.parametrize(
    ("rises", "expected"),
    [
        ([0, 0, *[600] * 5], (20, 1800)),
        ([3] * 402, (0.1, 1200)),
        ([600, 0] * 5 + [600], (pytest.approx(10.9, 0.01), 2400)),
        ([600] * 4, None),
        ([0, 9000, 9000, 0, 0], None),
        ([3, 3, 3, 9000, 9000, 3], (0.1, 12)),
        ([600] * 9 + [1, 2, 1], None),
        ([900, -900] * 9, None),
    ],
    ids=["leak", "slow", "batches", "short", "burst", "ramp", "stopped", "churn"],
)
def test_steady_growth_leaves_out_bursts_and_ends_with_the_leak(rises, expected):
    growth = LeaseGrowth.start(0, 0)
    for number, total in enumerate(accumulate(rises), 1):
        growth = growth.advance(30 * number, total)
    assert (growth.steady_rate and (growth.steady_rate, growth.gain)) == expected
