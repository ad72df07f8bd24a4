"""Key ranges, and the notation for keys."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.auth.permissions import KeyRange, format_key, parse_key

pytestmark = pytest.mark.quick


@given(st.binary() | st.text().map(str.encode) | st.just(rb"\x41\\"))
def test_every_key_is_shown_as_printable_text_that_reads_back(key):
    text = format_key(key)
    assert text.isprintable()
    assert text == text.strip()
    assert parse_key(text) == key


def test_a_backslash_that_begins_no_escape_is_literal():
    assert parse_key(r"C:\dir\xZZ") == rb"C:\dir\xZZ"


@pytest.mark.parametrize(
    ("prefix", "keys", "scope"),
    [
        (b"/app/", KeyRange(b"/app/", b"/app0"), "prefix"),
        (b"a\xff", KeyRange(b"a\xff", b"b"), "prefix"),
        (b"\xff", KeyRange(b"\xff", b"\0"), "from_key"),
        (b"", KeyRange(b"\0", b"\0"), "all"),
    ],
)
def test_a_prefix_is_the_range_that_etcdctl_uses(prefix, keys, scope):
    assert KeyRange.of_prefix(prefix) == keys
    assert keys.scope == scope
