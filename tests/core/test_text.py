import json

import pytest
from django.utils import translation
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.text import NOTHING, Text, quote, say, say_count
from clusters.queries.texts import translate, translate_stored

pytestmark = pytest.mark.quick

NESTED = say(
    "{host} cannot be used: {reason}", host="docker", reason=say("{n} errors", n=2)
)
values = st.recursive(
    st.text() | st.integers() | st.floats(allow_nan=False),
    lambda inner: st.builds(
        lambda value: Text("{value}", {"value": value}),
        inner,
    ),
    max_leaves=5,
)


def test_text_is_formatted_with_its_parameters():
    assert str(say("{count} of {size}", count=2, size=3)) == "2 of 3"


def test_texts_can_be_nested():
    assert str(NESTED) == "docker cannot be used: 2 errors"


def test_text_without_parameters_may_contain_braces():
    assert str(say("use {a,b}")) == "use {a,b}"


def test_only_empty_text_is_falsy():
    assert not NOTHING
    assert not Text.from_json(NOTHING.as_json())
    assert say("x")


def test_nested_text_round_trips_through_json():
    kept = json.loads(json.dumps(NESTED.as_json()))
    assert Text.from_json(kept) == NESTED


@given(value=values)
def test_any_text_round_trips_through_json(value):
    text = Text("{value}", {"value": value})
    assert Text.from_json(json.loads(json.dumps(text.as_json()))) == text


def test_missing_text_reads_as_empty():
    assert Text.from_json(None) == Text.from_json({}) == NOTHING
    assert translate_stored(None) == translate_stored({}) == translate(NOTHING) == ""


def test_quoted_text_is_sanitized_and_not_formatted():
    quoted = quote("level=fatal {not} a\x1b[31m template\nsecond line")
    assert str(quoted) == "level=fatal {not} a [31m template second line"
    assert translate(quoted) == str(quoted)


def test_quoted_text_is_truncated():
    assert len(str(quote("x" * 10_000))) == 400


def test_quoted_text_keeps_non_latin_characters():
    assert str(quote("磁盘已满")) == "磁盘已满"


def test_nested_texts_are_translated_on_display():
    """Uses Django's own catalog, which has these strings in every language."""
    text = say("Yes")
    both = say("{one}, {two}", one=text, two=say("{word}", word="Yes"))
    with translation.override("zh-hans"):
        assert translate(text) == "是"
        assert translate(both) == "是, Yes"
    assert translate(both) == "Yes, Yes"


def test_singular_and_plural_forms():
    def count(number):
        one, many = "{count} of {size} member", "{count} of {size} members"
        return str(say_count(number, one, many, size=3))

    assert count(1) == "1 of 3 member"
    assert [count(n) for n in (0, 2)] == ["0 of 3 members", "2 of 3 members"]
