"""Detection of revision regressions with the revision watermark."""

import pytest

from clusters.core.health.watermark import RevisionWatermark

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
    assert FELL.advance(9000, "15:00") == FELL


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
        (RevisionWatermark(revision=4800), FELL, FELL),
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
