"""What the audit log removes from text and settings."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.audit.redaction import REDACTED, redact_settings, redact_text

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("text", "stored"),
    [
        ("https://ann:hunter2@db:5432/app?x=1", "https://db:5432/…"),
        ("postgres://ann:hun/te@r2@db", "postgres://db"),
        ("http://ann:hunter2/x", "http://[redacted]/…"),
        ("http://store/v2/keys/_etcd/registry/0123abcd", "http://store/…"),
        ("see http://[::1]:2379 now", "see http://[::1]:2379 now"),
        ("ann:hunter2@jump:22", "jump:22"),
        ("pnl_0123456789abcdef0123", REDACTED),
        ("key -----BEGIN PRIVATE KEY-----\nabc", f"key {REDACTED}"),
        ("a\0b\n\x1b[2J\ud800", r"a\x00b\n\x1b[2J\ud800"),
        ("/app/config <b>", "/app/config <b>"),
        ("x" * 400, "x" * 299 + "…"),
        ("x" * 5000, REDACTED),
    ],
    ids=range(12),
)
def test_text_loses_its_secrets(text, stored):
    assert redact_text(text) == stored


def test_settings_named_like_secrets_lose_their_values():
    settings = {"labels": {"DB_PASSWORD": "x"}, "discovery.token": "x", "raw": b"x"}
    assert redact_settings(settings | {"sets_password": True, "size": 3}) == {
        "labels": {"DB_PASSWORD": REDACTED},
        "discovery.token": REDACTED,
        "raw": REDACTED,
        "sets_password": True,
        "size": 3,
    }


def test_long_lists_are_cut():
    assert redact_settings({"keys": list(range(500))})["keys"] == [*range(100), "…"]


@given(st.dictionaries(st.text(), st.text(st.characters()) | st.floats() | st.binary()))
def test_any_settings_become_json_that_postgresql_accepts(settings):
    stored = redact_settings(settings)
    json.dumps(stored, allow_nan=False, ensure_ascii=False).encode()
    assert not any("\0" in f"{name}{value}" for name, value in stored.items())
