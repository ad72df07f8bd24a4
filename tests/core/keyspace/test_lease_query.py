"""The forms in which a lease ID can be typed."""

import pytest

from clusters.core.errors import SpecError
from clusters.core.keyspace.lease_query import LeaseQuery

pytestmark = pytest.mark.quick

LARGE = 5071232380237674538


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        (str(LARGE), [LARGE]),
        ("0x4660a2fb3586782a", [LARGE]),
        ("A2FB", [LARGE]),
        ("100", [100, 0x100]),
        ("0x100", [0x100]),
        ("-7", [-7]),
        (str(2**64 - 7), [-7]),
    ],
)
def test_a_lease_is_found_by_its_decimal_or_hexadecimal_id(typed, expected):
    query = LeaseQuery(id=typed)
    query.validate()
    assert query.select_ids([LARGE, 0x100, 100, -7]) == expected


@pytest.mark.parametrize("typed", ["0x", "xyz", str(2**64), "a" * 17, "-"])
def test_anything_else_is_refused(typed):
    with pytest.raises(SpecError, match="or the whole ID in decimal"):
        LeaseQuery(id=typed).validate()
