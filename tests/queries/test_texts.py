"""Sentences that an earlier version stored are shown in today's words."""

import pytest
from django.utils import translation

from clusters.core.text import say
from clusters.queries import texts
from tests.test_translations import catalogue, forms, placeholders

PAIRS = sorted(texts.load_rewordings().items())


@pytest.fixture
def reworded(monkeypatch):
    """As after two changes of the same sentence, and one of another."""
    newer = {"No quorom: {what}": "Quorum is gone: {what}"}
    newer |= {"Quorum is gone: {what}": "{kind} of {cluster}"}
    newer |= {"Log in, please.": "Log in to do this."}
    monkeypatch.setattr(texts, "load_rewordings", lambda: newer)


def test_a_stored_sentence_is_shown_as_it_reads_today(reworded):
    old = {"text": "Log in, please.", "params": {}}
    assert texts.translate_stored(old) == "Log in to do this."
    with translation.override("zh-hans"):
        assert texts.translate_stored(old) == "请先登录。"


def test_a_sentence_that_was_reworded_twice_has_its_latest_words(reworded):
    old = say("No quorom: {what}", kind="repair", cluster="shop", what="").as_json()
    assert texts.translate_stored(old) == "repair of shop"


def test_a_sentence_within_another_is_shown_as_it_reads_today(reworded):
    old = say("{what}: {state}", what=say("Log in, please."), state="failed")
    assert texts.translate_stored(old.as_json()) == "Log in to do this.: failed"


def test_every_chain_ends_at_a_sentence_of_the_catalogue():
    known = {form for message in catalogue() for form in forms(message.id)}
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


def test_what_replaced_a_sentence_names_the_same_values():
    for old, new in PAIRS:
        assert placeholders(new) == placeholders(old), old
