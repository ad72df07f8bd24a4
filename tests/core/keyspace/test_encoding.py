"""Any key has one printable text form, and a prefix has a range."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.keyspace.encoding import key_from_text, key_to_text, prefix_range

pytestmark = pytest.mark.quick


@given(st.binary() | st.text(st.sampled_from(" \\x41é\n\u202e")).map(str.encode))
def test_every_key_survives_its_text_form(key):
    text = key_to_text(key)
    assert text.isprintable()
    assert text == text.strip()
    assert key_from_text(text) == key


@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("/app/größe".encode(), "/app/größe"),
        (b"\xff\x00a", r"\xff\x00a"),
        (rb"a\x41", r"a\\x41"),
        (b" a b ", r"\x20a b\x20"),
    ],
)
def test_only_unprintable_bytes_are_escaped(key, text):
    assert key_to_text(key) == text


def test_a_backslash_that_starts_no_escape_stands_for_itself():
    assert key_from_text(r"C:\temp\xz") == rb"C:\temp\xz"


@pytest.mark.parametrize(
    ("prefix", "expected"),
    [(b"", (b"\0", b"\0")), (b"a\xff", (b"a\xff", b"b")), (b"\xff", (b"\xff", b"\0"))],
)
def test_range_of_a_prefix(prefix, expected):
    assert prefix_range(prefix) == expected
