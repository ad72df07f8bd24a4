"""A remote command whose token, cluster or database changes while it runs."""

import json
import uuid

import pytest
from django.contrib.auth.models import User
from django.db import OperationalError

from clusters.management.base import ExitCode
from clusters.management.remote import run as remote_run
from clusters.management.remote.catalog import load_remote_command
from clusters.management.remote.terminal import TerminalSettings
from clusters.models import Cluster
from tests.builders import cluster_row
from tests.limited_tokens import token_actor

pytestmark = pytest.mark.django_db(transaction=True)  # a run closes its connections


@pytest.fixture
def admin(monkeypatch):
    monkeypatch.setattr(remote_run, "ACCESS_CHECK_SECONDS", 0)
    cluster_row("shop")
    return User.objects.create_superuser("root")


def run_instead(actor, body):
    """Run `body` as `set-credentials shop`; return the exit code and errors."""
    command = load_remote_command("set-credentials")
    command.run = lambda _args: body(command)
    argv = ["etcdpanel", "set-credentials", "shop"]
    run = remote_run.CommandRun(uuid.uuid4(), command, actor, argv, TerminalSettings())
    run.execute()
    events = list(map(json.loads, run.channel.take().splitlines()))
    errors = "".join(event["text"] for event in events if event["event"] == "stderr")
    return events[-1]["code"], errors


@pytest.mark.parametrize(
    ("is_name_reused", "code"), [(False, ExitCode.DONE), (True, ExitCode.FAILED)]
)
def test_limited_token_does_not_reach_a_new_cluster_of_the_same_name(
    admin, is_name_reused, code
):
    def wait_while_the_cluster_is_deleted(command):
        host = Cluster.objects.get().members.first().host
        Cluster.objects.all().delete()
        if is_name_reused:
            cluster_row("shop", host=host, first_port=21_000)
        command.terminal.wait(0)

    actor = token_actor(admin, clusters=["shop"])

    assert run_instead(actor, wait_while_the_cluster_is_deleted)[0] == code


def test_command_continues_with_the_new_role_of_its_user(admin):
    is_admin = []

    def wait_while_the_role_changes(command):
        User.objects.update(is_superuser=False)
        command.terminal.wait(0)
        is_admin.append(command.actor.is_admin)

    run_instead(token_actor(admin), wait_while_the_role_changes)

    assert is_admin == [False]


def test_database_error_goes_to_the_log_and_not_to_the_client(admin, caplog):
    def fail(_command):
        raise OperationalError("connection to db.internal failed")

    code, errors = run_instead(token_actor(admin), fail)

    assert code == ExitCode.FAILED
    assert errors == "The panel's database does not respond.\nTry again in a moment.\n"
    assert "db.internal" in caplog.text
