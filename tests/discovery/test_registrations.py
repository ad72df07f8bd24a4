"""Parsing the registrations that members write to a discovery store."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.discovery_config import ObservedToken, Registration
from clusters.discovery.registrations import read_registration, read_v2_token


@pytest.mark.parametrize(
    ("value", "name", "urls"),
    [
        ("a=http://b:1", "a", ("http://b:1",)),
        ("a=http://b:1,a=http://c:2", "a", ("http://b:1", "http://c:2")),
        ("a=http://b:1?x=y", "a", ("http://b:1?x=y",)),
        ("a", "", ()),
        ("=http://b:1", "", ("http://b:1",)),
        ("", "", ()),
        ("a\u202e=http://b", "a ", ("http://b",)),
    ],
)
def test_a_value_is_a_name_and_its_urls(value, name, urls):
    assert read_registration("1f", value) == Registration(
        member_id="1f", name=name, peer_urls=urls
    )


@given(st.text(), st.text())
def test_any_value_parses_to_printable_text(member_id, value):
    found = read_registration(member_id, value)
    shown = (found.member_id, found.name, *found.peer_urls)
    assert all(text.isprintable() for text in shown)


@pytest.mark.parametrize(
    "nodes",
    [None, 3, "x", {}, [None, 3, "x"], [{"dir": True, "key": "/a/b"}]],
)
def test_malformed_nodes_give_no_registrations(nodes):
    answers = {"/t": {"nodes": nodes}, "/t/_config/size": {"value": "3"}}
    assert read_v2_token("/t", answers.get) == ObservedToken(size="3")


def test_members_without_an_index_sort_first():
    nodes = [
        {"key": "/t/2", "value": "b=u", "createdIndex": 7},
        {"key": "/t/1", "value": "a=u", "createdIndex": "x"},
    ]
    seen = read_v2_token("/t", {"/t": {"nodes": nodes}}.get)
    assert [found.member_id for found in seen.registrations] == ["1", "2"]
