"""Prefixes are ranked by their bytes, and chosen by their writes too."""

import pytest

from clusters.core.analysis.writes import Write, rank_writes

pytestmark = pytest.mark.quick


def test_many_small_writes_get_a_row_beside_a_few_large_ones():
    writes = [Write(0, b"/big", 1_000_000, is_delete=False, is_new=False)] * 10
    writes += [
        Write(0, b"/tiny/%d" % n, 10, is_delete=n >= 600, is_new=n < 200)
        for n in range(1000)
    ]
    big, tiny = rank_writes(writes, 2)
    assert (big.prefix, big.writes_per_second, big.bytes_per_second) == ("/big", 5, 5e6)
    assert (tiny.prefix, tiny.writes_per_second) == ("/tiny/", 500)
    assert (tiny.deletes_per_second, tiny.new_keys_per_second) == (200, 100)
    assert rank_writes([], 2) == ()
