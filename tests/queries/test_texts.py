"""Messages stored by earlier versions are displayed in their current wording."""

import pytest
from django.utils import translation

from clusters.core.text import say
from clusters.queries import texts
from tests.test_translations import catalog_messages, forms, placeholders

pytestmark = pytest.mark.quick

PAIRS = sorted(texts.load_rewordings().items())


@pytest.fixture
def reworded(monkeypatch):
    """Install a mapping in which one message was reworded twice and another once."""
    newer = {"No quorom: {what}": "Quorum is gone: {what}"}
    newer |= {"Quorum is gone: {what}": "{kind} of {cluster}"}
    newer |= {"Log in, please.": "Log in to do this."}
    monkeypatch.setattr(texts, "load_rewordings", lambda: newer)


def test_stored_message_uses_the_current_wording(reworded):
    old = {"text": "Log in, please.", "params": {}}
    assert texts.translate_stored(old) == "Log in to do this."
    with translation.override("zh-hans"):
        assert texts.translate_stored(old) == "请先登录。"


def test_twice_reworded_message_uses_the_latest_wording(reworded):
    old = say("No quorom: {what}", kind="repair", cluster="shop", what="").as_json()
    assert texts.translate_stored(old) == "repair of shop"


def test_nested_message_uses_the_current_wording(reworded):
    old = say("{what}: {state}", what=say("Log in, please."), state="failed")
    assert texts.translate_stored(old.as_json()) == "Log in to do this.: failed"


def test_every_rewording_chain_ends_in_the_catalog():
    known = {form for message in catalog_messages() for form in forms(message.id)}
    assert known.isdisjoint(texts.load_rewordings()), (
        "these are in use again: take them out"
    )
    for old, new in PAIRS:
        assert last_of_chain(new) in known, old


def last_of_chain(template):
    passed = [template]
    while template := texts.load_rewordings().get(template):
        assert template not in passed, "it goes in circles"
        passed.append(template)
    return passed[-1]


def test_rewording_keeps_the_placeholders():
    # Earlier releases stored the source's keys where a limited token reads them.
    hides_keys = "Clients still write to the source: {where}."
    for old, new in PAIRS:
        assert placeholders(new) == ([] if old == hides_keys else placeholders(old)), (
            old
        )


@pytest.mark.parametrize(
    ("stored", "shown"),
    [
        ("etcdpanel enable-tls a --finish", "etcdpanel tls finish a"),
        ("etcdpanel restore-keys a --prefix ''", "etcdpanel key restore a --prefix ''"),
        ("etcdpanel cluster free-space a", "etcdpanel cluster free-space a"),
        ("etcdctl move-leader 1f", "etcdctl move-leader 1f"),
    ],
)
def test_stored_command_line_uses_the_current_spelling(stored, shown):
    message = {"text": "Run: {command}", "params": {"command": stored}}
    assert texts.translate_stored(message) == f"Run: {shown}"


def test_a_message_names_an_operation_as_the_lists_do():
    text = say("{kind} of {cluster}", kind="prove", cluster="shop")
    assert texts.translate(text) == "verify of shop"
