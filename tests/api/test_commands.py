"""The limits of the route that runs commands. tests/up/test_remote.py runs them."""

from contextlib import ExitStack
from dataclasses import replace

import pytest
from django.test import Client

from clusters.api import command_stream
from clusters.api.command_stream import COMMANDS
from clusters.api.throttles import ChangeThrottle
from clusters.limits import request_scope
from clusters.models import AuditEntry


@pytest.fixture
def commands(monkeypatch):
    """The limit, without the slots of other tests' streams."""
    monkeypatch.setattr(command_stream, "COMMANDS", replace(COMMANDS))
    return command_stream.COMMANDS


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
        (COMMANDS.per_user, 0, 429),
        (0, 2 * COMMANDS.per_user, 200),
        (0, COMMANDS.total, 429),
    ],
)
def test_concurrent_runs_are_limited(api, user, commands, own, others, status):
    with ExitStack() as slots:
        for each in [user.pk] * own + [None] * others:
            slots.enter_context(commands.acquire(each))

        assert start(api, "list-clusters").status_code == status


def test_client_that_leaves_before_the_stream_starts_frees_its_slot(api, commands):
    with request_scope():
        response = start(api, "list-clusters")
        assert len(commands) == 1

    assert (response.status_code, len(commands)) == (200, 0)


def test_mistyped_command_is_not_audited_as_denied(api):
    start(api, "list-cluster")
    start(api, "migrate")

    entries = AuditEntry.objects.values_list("target", "outcome")
    assert sorted(entries) == [("list-cluster", "rejected"), ("migrate", "denied")]


@pytest.mark.parametrize("words", [("Panel", "backup", "x"), ("panel backup", "x")])
def test_a_verb_is_resolved_before_the_check_for_local_commands(api, words):
    assert start(api, *words).json()["code"] == "local_only"
    assert AuditEntry.objects.get().target == "backup-panel"
