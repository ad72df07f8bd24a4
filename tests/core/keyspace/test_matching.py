"""A search finds text however JSON has escaped it."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.keyspace.matching import find_spans

pytestmark = pytest.mark.quick
TEXTS = st.text('au0/\\"\n&é上😀', max_size=8)


def found(value, wanted):
    data = value.encode()
    return {
        data[start:end].decode() for start, end in find_spans(data, wanted.encode())
    }


@pytest.mark.parametrize(
    ("written", "wanted"),
    [
        (r"\u4E0A\u6d77", "上海"),
        (r"x=1\u0026y=2", "X=1&y=2"),
        (r"C:\\data", r"c:\data"),
        (r"\/上\u002B\ud83d\ude00", "/上+😀"),
        (r"\u4e0a", r"\u4e0a"),
    ],
)
def test_a_match_spans_the_text_as_it_is_written(written, wanted):
    assert found(rf'{{"\t\ud800":"<{written}>"}}', wanted) == {written}


@given(TEXTS, TEXTS.filter(bool), TEXTS, st.booleans())
def test_text_is_found_in_json_and_in_json_within_json(before, wanted, after, is_ascii):
    value = json.dumps([before + wanted + after], ensure_ascii=is_ascii)
    assert found(value, wanted)
    assert found(json.dumps({"config": value}), wanted)


def test_other_text_and_an_empty_one_match_nothing():
    assert found(r'"\u4e0a\x\u12"', "海") == found("a", "") == set()
