"""A value survives the editor byte for byte; a path splits into its folders."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.errors import SpecError
from clusters.core.keyspace.formats import MAX_HEX_BYTES
from clusters.web.keyspace.draft import Draft, Encoding
from clusters.web.keyspace.links import breadcrumbs, parent_prefix


@given(st.binary() | st.text("ab \t\r\n\0é").map(str.encode))
def test_an_unedited_value_survives_a_browsers_line_endings(value):
    draft = Draft.from_value(value)
    for ending in ("\r\n", "\n"):
        submitted = re.sub(r"\r\n?|\n", ending, draft.text)
        assert Draft(submitted, draft.encoding).to_value() == value


@pytest.mark.parametrize(
    ("value", "encoding"),
    [
        (b"a\nb", Encoding.LF),
        (b"a\r\nb", Encoding.CRLF),
        (b"a\r\nb\n", Encoding.HEX),
        (b"\xff", Encoding.HEX),
        (bytes(MAX_HEX_BYTES + 1), Encoding.FILE),
    ],
    ids=["LF", "CRLF", "mixed", "binary", "large binary"],
)
def test_only_text_with_one_line_ending_is_edited_as_text(value, encoding):
    assert Draft.from_value(value).encoding == encoding


@pytest.mark.parametrize(
    "draft", [Draft("0a f", Encoding.HEX), Draft("", Encoding.FILE)]
)
def test_a_draft_without_a_value_is_refused(draft):
    with pytest.raises(SpecError):
        draft.to_value()


@pytest.mark.parametrize(
    ("path", "names", "parent"),
    [
        ("", [], ""),
        ("/", ["/"], ""),
        ("plain", ["plain"], ""),
        ("/a//b", ["/", "a/", "/", "b"], "/a//"),
        ("/a/b/", ["/", "a/", "b/"], "/a/"),
        ("a/" * 22, ["a/a/a/", *["a/"] * 19], "a/" * 21),
    ],
)
def test_a_path_is_split_after_each_slash(path, names, parent):
    assert [crumb.name for crumb in breadcrumbs(path)] == names
    assert parent_prefix(path) == parent
