"""A removed member's data counts as contained only if its WAL can show that."""

from dataclasses import replace

import pytest

from clusters.core.etcd.log_summary import LogSummary, has_own_writes

SERVING = LogSummary(member_id=1, cluster_id=9, last_write=50, removed=frozenset({2}))
REMOVED = LogSummary(member_id=2, cluster_id=9, last_write=40)


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ({}, False),
        ({"has_earlier_segments": True}, None),
        ({"has_earlier_segments": True, "last_write": 70}, None),
        ({"has_earlier_segments": True, "removed": frozenset({2})}, False),
    ],
)
def test_an_unread_segment_may_hide_a_forced_new_cluster(changes, verdict):
    assert has_own_writes(replace(REMOVED, **changes), [SERVING], 60) is verdict
