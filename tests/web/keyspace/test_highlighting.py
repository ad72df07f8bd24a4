"""Highlighting adds elements, and alters no text."""

import html
import re

from hypothesis import given
from hypothesis import strategies as st

from clusters.web.keyspace.highlighting import highlight

TEXTS = st.lists(st.sampled_from([*'a<>&":#\\ \n上', r"\u4e0a"])).map("".join)


@given(TEXTS, TEXTS, st.sampled_from(["json", "yaml", "text"]))
def test_only_known_elements_are_added(text, wanted, syntax):
    marked = highlight(text, wanted[:2], syntax)
    assert re.sub(r"</?(mark|span)[^>]*>", "", marked) == html.escape(text)


def test_a_match_interrupts_a_token():
    assert html.unescape(highlight('{"ab": 1}', "B", "json")) == (
        '{<span class="syntax-name">"a</span><mark>b</mark>'
        '<span class="syntax-name">"</span>: <span class="syntax-literal">1</span>}'
    )
