"""Mass deletes among the bars of a timeline."""

import pytest

from clusters.queries.backups.restore_window import Bar, find_mass_deletes

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        ([164, 37], [(201, 100, 120)]),
        ([4, 190, 7], [(201, 100, 130)]),
        ([30, 0, 50, 0, 3], [(50, 120, 130), (30, 100, 110)]),
    ],
)
def test_deletes_in_adjacent_bars_are_one_mass_delete(counts, expected):
    bars = [
        Bar(since=10 * n, until=10 * n + 10, deletes=count, is_mass_delete=count >= 20)
        for n, count in enumerate([0] * 10 + counts)
    ]
    found = find_mass_deletes(bars)
    assert [
        (one.deletes, one.start.timestamp(), one.end.timestamp()) for one in found
    ] == expected
