"""Python code written against an earlier release still imports and calls the app."""

import pytest

from tests.promises.exports import exports, missed, parameters
from tests.promises.stored import promised, recordings


@pytest.mark.parametrize("recording", recordings("exports"))
def test_no_name_and_no_parameter_is_missed_today(recording):
    assert missed(promised(recording), exports()) == []


OLD = {"f": parameters(lambda a, b=1, *, c=2: None)}


@pytest.mark.parametrize(
    ("function", "broken"),
    [
        (lambda a=0, b=1, c=2, d=3: None, []),
        (lambda a, b=1: None, ["f c: gone"]),
        (lambda a, c=2, b=1: None, ["f b: moved"]),
        (lambda a, b, *, c=2, d: None, ["f b: needed now", "f d: needed now"]),
    ],
)
def test_only_changes_that_break_a_call_are_reported(function, broken):
    assert missed(OLD, {"f": parameters(function)}) == broken


def test_a_removed_name_is_reported():
    assert missed(OLD, {}) == ["f: gone"]
