import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.compose.exporter import escape_dollars
from clusters.core.compose.variables import interpolate

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("written", "text"),
    [
        ("plain", "plain"),
        ("", ""),
        ("a$$b", "a$b"),
        ("$$$$", "$$"),
        ("${A:-b}", "b"),
        ("${A-b}c", "bc"),
        ("${A:-}", ""),
        ("x${A:-${B:-y}}z", "xyz"),
        ("${A:+set}", ""),
        ("${A:-$$5}", "$5"),
        ('${A:-{"b": {}}}c', '{"b": {}}c'),
        ("${A:-http://h:1/?x=1}", "http://h:1/?x=1"),
    ],
)
def test_defaults_are_substituted(written, text):
    filled = interpolate(written)
    assert (filled.text, filled.missing, filled.is_invalid) == (text, (), False)


@pytest.mark.parametrize(
    ("written", "missing"),
    [
        ("$A", ("A",)),
        ("${A}", ("A",)),
        ("${A:?say it}", ("A",)),
        ("${A?}", ("A",)),
        ("${A:-$B}", ("B",)),
        ("$A_1-${B}", ("A_1", "B")),
    ],
)
def test_variables_without_a_default_are_missing(written, missing):
    assert interpolate(written).missing == missing


def test_missing_variable_is_left_unexpanded():
    assert interpolate("https://d/${TOKEN}").text == "https://d/${TOKEN}"


def test_used_defaults_are_recorded():
    assert interpolate("${A:-x${B-y}}").defaults == (("A", "xy"), ("B", "y"))


@pytest.mark.parametrize(
    "written", ["$", "a$ b", "${", "${}", "${A", "${1A}", "${A!x}", "${A:-${B}"]
)
def test_invalid_syntax_is_flagged(written):
    assert interpolate(written).is_invalid
    assert interpolate(written).text == written


@pytest.mark.parametrize(
    "written", ["${A:-" * 2000 + "}" * 2000, "${A:-" * 50_000, "$" * 100_001]
)
def test_excessive_nesting_is_rejected(written):
    assert interpolate(written).is_invalid


@given(st.text())
def test_escaped_text_round_trips(words):
    filled = interpolate(escape_dollars(words))
    assert (filled.text, filled.missing, filled.is_invalid) == (words, (), False)


@given(st.text(alphabet="${}A:-?+ x"))
def test_arbitrary_text_does_not_raise(words):
    interpolate(words)
