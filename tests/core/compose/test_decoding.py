"""Decoding uploaded or pasted files: encodings, whitespace, Markdown fences."""

import codecs

import pytest

from clusters.core.compose.decoding import (
    UNREADABLE,
    decode,
    normalize_text,
    without_fences,
)
from clusters.core.errors import SpecError

pytestmark = pytest.mark.quick

FILE = "services:\n  etcd:\n    image: etcd # größer\n"


@pytest.mark.parametrize(
    "content",
    [
        FILE.encode(),
        codecs.BOM_UTF8 + FILE.encode(),
        codecs.BOM_UTF16_LE + FILE.encode("utf-16-le"),
        codecs.BOM_UTF16_BE + FILE.encode("utf-16-be"),
        codecs.BOM_UTF32_LE + FILE.encode("utf-32-le"),
        codecs.BOM_UTF32_BE + FILE.encode("utf-32-be"),
        FILE.encode("utf-16-le"),
        FILE.encode("utf-16-be"),
        FILE.encode("utf-32-le"),
        FILE.encode("utf-32-be"),
    ],
)
def test_unicode_encodings_are_detected(content):
    assert decode(content) == FILE


@pytest.mark.parametrize("page", ["cp1252", "gb18030", "mac-roman"])
def test_legacy_code_page_characters_are_marked_unreadable(page):
    text = decode(FILE.encode(page))
    assert text.splitlines()[:2] == FILE.splitlines()[:2]
    assert UNREADABLE in text.splitlines()[2]


@pytest.mark.parametrize("content", [b"", b"\xff", b"\xff\xfea", b"\0", b"\0\0\0\0"])
def test_binary_content_does_not_raise(content):
    decode(content)


def test_whitespace_and_invisible_characters_are_normalized():
    assert normalize_text("a:\r\n\u00a0\u00a0b:\u202fc\rd\u200b: \ufeffe\u00ad") == (
        "a:\n  b: c\nd: e"
    )


@pytest.mark.parametrize(
    ("pasted", "file"),
    [
        ("a: b\nc: d\n", "a: b\nc: d\n"),
        ("```yaml\na: b\n```\n", "\na: b\n\n"),
        ("Here it is:\n\n~~~ yml\na: b\n~~~\nHave fun!", "\n\n\na: b\n\n"),
        ("  ```\n  a: b\n  ```", "\n  a: b\n"),
        ("```\na: b", "\na: b"),
        ("a: b\n```\n\n", "a: b\n\n\n"),
        ("```sh\nls\n```\n```yaml\nservices:\n```", "\n\n\n\nservices:\n"),
        ("a: |\n  ```\n  b\n  ```\n", "a: |\n  ```\n  b\n  ```\n"),
        ("```\n```", "\n"),
    ],
)
def test_markdown_fences_are_stripped(pasted, file):
    assert without_fences(pasted, field="compose") == file


def test_two_fenced_files_are_rejected():
    text = "```\nservices: {a: b}\n```\nor\n```\nservices: {c: d}\n```"
    with pytest.raises(SpecError) as error:
        without_fences(text, field="compose")
    assert str(error.value).startswith("Line 5 starts a second Markdown block")
