"""The limits of the route that runs commands. tests/up/test_remote.py runs them."""

from types import SimpleNamespace

import pytest
from django.test import Client

from clusters.api import command_stream
from clusters.api.throttles import ChangeThrottle
from clusters.models import AuditEntry


def start(api, command, *arguments):
    return api.post("/commands/", {"command": command, "arguments": arguments})


def test_session_cannot_run_commands(user):
    client = Client()
    client.force_login(user)

    response = client.post(
        "/api/v1/commands/", {"command": "list-clusters"}, "application/json"
    )

    assert response.status_code == 401


def test_only_changes_count_toward_the_rate_limit(api, monkeypatch):
    monkeypatch.setattr(ChangeThrottle, "rate", "1/min", raising=False)

    assert start(api, "delete-cluster", "a").status_code == 200
    assert start(api, "delete-cluster", "a").status_code == 429
    assert start(api, "create-cluster", "a", "--dry-run").status_code == 200
    assert start(api, "list-clusters").status_code == 200


@pytest.mark.parametrize(
    ("own", "others", "status"),
    [
        (command_stream.MAX_RUNS_PER_USER, 0, 429),
        (0, command_stream.MAX_RUNS_PER_USER, 200),
        (0, command_stream.MAX_RUNS, 429),
    ],
)
def test_concurrent_runs_are_limited(api, user, monkeypatch, own, others, status):
    users = [user] * own + [None] * others
    runs = [SimpleNamespace(actor=SimpleNamespace(user=each)) for each in users]
    monkeypatch.setattr(command_stream, "RUNS", dict(enumerate(runs)))

    assert start(api, "list-clusters").status_code == status


def test_mistyped_command_is_not_audited_as_denied(api):
    start(api, "list-cluster")
    start(api, "migrate")

    entries = AuditEntry.objects.values_list("target", "outcome")
    assert sorted(entries) == [("list-cluster", "rejected"), ("migrate", "denied")]
