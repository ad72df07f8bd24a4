"""Sets of revisions and their text form."""

import pytest

from clusters.core.errors import SpecError
from clusters.core.keyspace.revisions import Revisions


def test_spans_are_sorted_joined_and_split():
    found = Revisions.parse("9, 3-5,6 12-14,13")
    assert (str(found), found.count) == ("3-6,9,12-14", 8)
    assert [n for n in range(20) if n in found] == list(found)
    assert (str(found.until(4)), str(found.after(9))) == ("3-4", "12-14")
    assert found.covers(Revisions.parse("4-6"))
    assert not found.covers(Revisions.parse("6-9"))


@pytest.mark.parametrize("text", ["1", "-4", "5-", "9-3", "x", "\u0663", "9" * 19])
def test_anything_else_is_refused(text):
    with pytest.raises(SpecError):
        Revisions.parse(text)
