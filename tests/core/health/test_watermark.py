"""Detection of revision regressions with the revision watermark."""

from dataclasses import replace

import pytest

from clusters.core.health.watermark import RevisionWatermark
from clusters.core.observed import MemberReport

pytestmark = pytest.mark.quick

BEFORE = RevisionWatermark(revision=4711, seen_at="14:03")
FELL = RevisionWatermark(revision=4711, seen_at="14:03", fell_to=12, fell_at="14:05")


def test_watermark_follows_a_rising_revision():
    assert RevisionWatermark().advance(1, "14:00") == RevisionWatermark(
        revision=1, seen_at="14:00"
    )
    assert BEFORE.advance(4712, "14:04") == RevisionWatermark(
        revision=4712, seen_at="14:04"
    )
    assert BEFORE.advance(4711, "14:04") == RevisionWatermark(
        revision=4711, seen_at="14:04"
    )


def test_watermark_is_kept_if_no_revision_is_reported():
    assert BEFORE.advance(0, "14:04") == BEFORE


def test_regression_persists_despite_later_writes():
    assert not BEFORE.went_back
    assert BEFORE.advance(12, "14:05") == FELL
    assert FELL.went_back
    assert FELL.advance(4000, "15:00") == FELL
    later = FELL.advance(9000, "15:00")
    assert later == replace(FELL, later_revision=9000)
    assert (later.went_back, later.highest_revision) == (True, 9000)


def test_accepting_a_regression_resets_the_watermark():
    accepted = FELL.accepted()
    assert not accepted.went_back
    assert accepted.advance(13, "14:06") == RevisionWatermark(
        revision=13, seen_at="14:06"
    )


@pytest.mark.parametrize(
    ("mine", "latest", "kept"),
    [
        (
            RevisionWatermark(revision=4800),
            RevisionWatermark(revision=4750),
            RevisionWatermark(revision=4800),
        ),
        (
            RevisionWatermark(revision=4750),
            RevisionWatermark(revision=4800),
            RevisionWatermark(revision=4800),
        ),
        (RevisionWatermark(revision=4800), FELL, replace(FELL, later_revision=4800)),
        (FELL, BEFORE, FELL),
        (FELL, FELL.accepted(), FELL.accepted()),
        (FELL, RevisionWatermark(revision=13), RevisionWatermark(revision=13)),
    ],
)
def test_concurrent_checks_do_not_undo_each_other(mine, latest, kept):
    assert mine.merge(latest, BEFORE) == kept


def test_watermark_is_stored_in_facts_and_optional():
    assert RevisionWatermark.from_facts(FELL.as_facts()) == FELL
    assert RevisionWatermark.from_facts({"serving": 1}) == RevisionWatermark()


def follow(mark, *indexes, cluster_id=1, rise=1):
    """Store checks with these Raft indexes, at a rising revision."""
    for index in indexes:
        report = MemberReport(
            endpoint="a:1",
            reachable=True,
            linearizable=True,
            leader_id=1,
            cluster_id=cluster_id,
            raft_index=index,
        )
        revision = mark.highest_revision + rise
        mark = mark.advance(revision, "14:04", [report]).merge(mark, mark)
    return mark


@pytest.mark.parametrize(
    ("indexes", "went_back"),
    [
        ((900, 8, 9), True),
        ((900, 0, 8, 9, 2000), True),
        ((900, 8, 901, 8), False),  # a member replays its log, twice
        ((900, 850, 870), False),  # followers behind a load balancer
        ((900, 0, 0), False),  # not reported
    ],
)
def test_a_new_raft_log_is_a_reset_although_the_revision_rises(indexes, went_back):
    mark = follow(BEFORE, *indexes)

    assert (mark.went_back, mark.highest_revision) == (went_back, 4711 + len(indexes))
    assert not follow(mark.accepted(), 10, 11, 12).went_back


def test_the_raft_index_of_another_cluster_id_is_not_compared():
    assert not follow(follow(BEFORE, 900), 8, 9, cluster_id=2).went_back


def test_a_new_raft_log_keeps_the_last_revision_of_the_old_data():
    old = follow(BEFORE, 900)
    mark = follow(old, 8, 9, 10)

    assert (mark.revision, mark.highest_revision) == (4712, 4715)


@pytest.mark.parametrize(
    ("checks", "went_back"),
    [
        ([(13, 1000), (13, 0)], True),
        ([(33, 10**9), (40, 7)], True),
        ([(10**9, 10**9 - 13), (10**9, 0)], False),  # the panel was stopped
        # Status, which has the index, precedes the read, which has the revision.
        ([(13, 100), (113, 9000), (9113, 10**6), (10**6 + 9113, 0)], False),
        ([(0, 1000), (0, 1000)], False),  # not reported
    ],
)
def test_more_revisions_than_raft_entries_are_a_reset(checks, went_back):
    mark = other = follow(BEFORE, 13)
    for index, rise in checks:
        mark = follow(mark, index, rise=rise)
        other = follow(other, index, rise=rise, cluster_id=2)

    assert (mark.went_back, other.went_back) == (went_back, False)
