"""Whether the data of a cluster went back, by literals."""

import pytest

from clusters.core.reached import RevisionWatermark

BEFORE = RevisionWatermark(revision=4711, seen_at="14:03")
FELL = RevisionWatermark(revision=4711, seen_at="14:03", fell_to=12, fell_at="14:05")


def test_a_revision_that_rises_is_followed():
    assert RevisionWatermark().advance(1, "14:00") == RevisionWatermark(
        revision=1, seen_at="14:00"
    )
    assert BEFORE.advance(4712, "14:04") == RevisionWatermark(
        revision=4712, seen_at="14:04"
    )
    assert BEFORE.advance(4711, "14:04") == RevisionWatermark(
        revision=4711, seen_at="14:04"
    )


def test_while_nobody_tells_a_revision_the_last_one_is_kept():
    assert BEFORE.advance(0, "14:04") == BEFORE


def test_data_that_went_back_stay_so_however_much_is_written_to_them():
    assert not BEFORE.went_back
    assert BEFORE.advance(12, "14:05") == FELL
    assert FELL.went_back
    assert FELL.advance(9000, "15:00") == FELL


def test_data_that_a_person_accepted_are_the_cluster_s_own():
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
def test_of_two_looks_at_once_none_takes_back_what_the_other_kept(mine, latest, kept):
    assert mine.merge(latest, BEFORE) == kept


def test_it_is_kept_among_the_facts_and_older_facts_have_none():
    assert RevisionWatermark.from_facts(FELL.as_facts()) == FELL
    assert RevisionWatermark.from_facts({"serving": 1}) == RevisionWatermark()
