"""Slow validation runs before the transaction, which holds SQLite's only write lock."""

import pytest
from django.db import connection

from clusters import actions
from clusters.actions import hosts
from clusters.actions.backups import destinations
from clusters.actions.discovery import stores
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.request import StoreRequest
from clusters.models import AuditEntry
from tests.support.backups.destination_requests import destination_request
from tests.support.builders import make_actor

pytestmark = pytest.mark.quick

URL = "http://127.0.0.1:9"


def add_host(actor, _folder):
    actions.add_host(actor, "extra", "docker", address="unix:///run/other.sock")


def add_store(actor, _folder):
    actions.add_external_store(actor, StoreRequest(name="extra", member_url=URL))


def add_destination(actor, folder):
    request = destination_request(
        name="extra",
        where=DestinationAddress(address=str(folder)),
        secrets=DestinationSecrets(),
    )
    actions.add_destination(actor, request)


@pytest.mark.django_db
@pytest.mark.parametrize(
    ("add", "slow_step"),
    [
        (add_host, (hosts, "build_settings")),  # parses private keys
        (add_store, (stores, "external_store_problems")),  # parses private keys
        (add_destination, (destinations, "_reject_snapshot_folder")),  # reads a mount
    ],
)
def test_validation_opens_no_transaction(add, slow_step, monkeypatch, tmp_path):
    original, depths = getattr(*slow_step), []

    def note_depth(*args):
        depths.append(len(connection.atomic_blocks))
        return original(*args)

    monkeypatch.setattr(*slow_step, note_depth)
    add(make_actor(), tmp_path)

    assert depths == [len(connection.atomic_blocks)]
    entry = AuditEntry.objects.get()
    assert (entry.target, entry.outcome) == ("extra", "succeeded")
    assert entry.new
