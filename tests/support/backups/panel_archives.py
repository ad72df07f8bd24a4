"""Helpers for tests of panel archives. As a program, it prints all tables as JSON."""

import json
import sys
from functools import cache

import django
import pytest
from django.apps import apps

from clusters.backups import encryption

PASSPHRASE = "correct horse battery"
# A restore changes these on purpose.
_CHANGED = {
    "clusters_installation": {
        *("awaits_takeover", "snapshot_folder_id", "snapshot_folder_location")
    },
    "clusters_apitoken": {"is_suspended"},
    "clusters_place": {"owner", "busy_until", "listed_at", "next_try_at"},
}
_IDENTITY = encryption.new_identity()
_encrypt = cache(encryption.pyrage.passphrase.encrypt)
_decrypt = cache(encryption.pyrage.passphrase.decrypt)


@pytest.fixture
def passphrase_file(tmp_path, monkeypatch):
    """Return a passphrase's file; its slow key derivation runs once for all tests."""
    for module in ("clusters.actions.backups.panel", "clusters.backups.destination"):
        monkeypatch.setattr(f"{module}.new_identity", lambda: _IDENTITY)
    monkeypatch.setattr(encryption.pyrage.passphrase, "encrypt", _encrypt)
    monkeypatch.setattr(encryption.pyrage.passphrase, "decrypt", _decrypt)
    (tmp_path / "passphrase").write_text(f"{PASSPHRASE}\n")
    return tmp_path / "passphrase"


def use_home(settings, home, *, key, from_environment=False):
    """Configure the panel as after a start in this home."""
    home.mkdir(exist_ok=True)
    settings.PANEL_HOME = home
    settings.PANEL_LOCK_FILE = home / "run/lock"
    settings.PANEL_PREVIOUS_KEYS_FILE = home / "secret_key.previous"
    settings.PANEL_PREVIOUS_KEYS = []
    settings.PANEL_SECRET_KEY_FILE = None if from_environment else home / "secret_key"
    settings.SECRET_KEY = key
    if not from_environment:
        (home / "secret_key").write_text(key)


def read_tables():
    """Return every row as the ORM reads it, without what a restore changes."""
    tables = {}
    for model in apps.get_models(include_auto_created=True):
        name = model._meta.db_table
        rows = model._base_manager.all()
        if name == "clusters_auditentry":
            rows = rows.exclude(action__startswith="panel.")
        if name == "clusters_passwordlink":
            rows = rows.none()
        columns = {field.attname for field in model._meta.concrete_fields}
        values = rows.values(*columns - _CHANGED.get(name, set()))
        tables[name] = sorted(
            json.dumps(row, sort_keys=True, default=_describe) for row in values
        )
    return tables


def _describe(value):
    return repr(bytes(value) if isinstance(value, memoryview) else value)


if __name__ == "__main__":
    django.setup()
    json.dump(read_tables(), sys.stdout)
