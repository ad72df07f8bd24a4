"""The role matrix of all commands, as they run for a remote client."""

import io
import json
import shlex

import pytest
from django.contrib.auth.models import User
from django.core.management import get_commands, load_command_class

from clusters import actions
from clusters.actions import Actor
from clusters.core.errors import PanelError
from clusters.core.old_names import OLD_COMMANDS
from clusters.management.base import ExitCode
from clusters.management.remote.catalog import load_remote_command
from clusters.models import ApiToken
from clusters.models.audit import AuditEntry
from clusters.models.operation import Via
from clusters.models.roles import Restriction
from tests.support.builders import cluster_row

LOCAL = {
    "diagnose",
    "repair",
    "reconcile",
    "rotate_secret_key",
    "reset_second_factor",
    "backup_panel",
    "restore_panel",
    "confirm_api_tokens",
}
COMMANDS = sorted(
    {name for name, app in get_commands().items() if app == "clusters"}
    - OLD_COMMANDS.keys()
    - LOCAL
)
# Every command that is in none of these sets needs the Operator role.
READS = {
    *("list_clusters", "show_cluster", "show_checkup", "export_cluster"),
    *("list_operations", "show_operation", "list_hosts", "show_host", "show_ssh_key"),
    *("list_snapshots", "list_destinations", "show_restore_commands"),
    "show_repair_commands",
    *("list_certificates", "show_certificates", "show_ca", "show_auth"),
    *("list_alerts", "list_alert_rules", "list_silences", "export_prometheus"),
    *("list_stores", "list_discovery_tokens", "whoami", "list_audit", "show_takeover"),
    *("show_rollout", "analyze_cluster", "show_migration", "status"),
    *("list_members", "list_options", "show_snapshot", "list_drills"),
    *("list_etcd_users", "list_etcd_roles"),
    "export_client_access",  # its action gives a viewer no certificate
}
OWN_TOKENS = {"create_api_token", "list_api_tokens", "revoke_api_token"}
ADMIN = {
    *("add_host", "change_host", "remove_host", "drain_host", "replace_ssh_key"),
    "take_over_cluster",
    *("add_channel", "change_channel", "remove_channel", "list_channels"),
    *("test_channel", "replace_channel_secret", "list_deliveries"),
    *("set_heartbeat", "show_heartbeat", "remove_heartbeat", "approve_destination"),
    *("add_user", "change_user", "delete_user", "list_users", "show_user"),
    *("set_role", "create_password_link", "take_over_panel"),
}
# What a token that is limited to clusters may run without naming one of them
FILTERED = {
    *("list_clusters", "list_operations", "list_snapshots", "export_prometheus"),
    *("list_alerts", "list_alert_rules", "list_silences", "silence_alerts"),
    *("expire_silence", "whoami", "list_audit", "set_maintenance_window"),
    *("apply", "upgrade_clusters", "show_rollout", "control_rollout", "status"),
    "list_drills",
}
REFUSAL_CODES = {"only_looks", "superuser_needed", "token_read_only", "token_limited"}


def actor_of(role, **limits):
    user = User.objects.create_user(role, is_superuser=role == "admin")
    if role == "viewer":
        Restriction.objects.create(user=user)
    actions.create_token(role, "test", **limits)
    token = ApiToken.objects.get(user=user)
    return Actor(user=token.user, via=Via.COMMAND, token=token)


def run(actor, name, *arguments, **overrides):
    """Return the JSON that a command prints; with no arguments, for its example."""
    command = load_remote_command(name)
    command.actor = actor
    parser = command.create_parser("etcdpanel", name)
    words = arguments or shlex.split(next(iter(command.examples), ""))
    options = vars(parser.parse_known_args(words)[0])
    out = io.StringIO()
    vars(command).update(overrides)
    if not arguments:  # the form that needs the most rights
        options |= {"dry_run": False, "every": 1}
    try:
        command.execute(**options | {"json": True, "stdout": out})
    except SystemExit as ended:
        if ended.code != ExitCode.BAD_INPUT:
            raise
    return json.loads(out.getvalue() or "null")


def refusal(actor, name, *arguments):
    """Return the error code, or None if the command's own code would run."""
    unrun = {"run": lambda _args: ExitCode.DONE, "is_managed_only": False}
    error = run(actor, name, *arguments, **unrun)
    return error and error["code"]


@pytest.mark.parametrize(
    ("role", "limits", "allowed"),
    [
        ("viewer", {}, READS | OWN_TOKENS),
        ("operator", {}, set(COMMANDS) - ADMIN),
        ("admin", {}, set(COMMANDS)),
        ("admin", {"read_only": True}, READS),
    ],
    ids=["viewer", "operator", "admin", "read-only token"],
)
def test_each_command_needs_its_role(db, role, limits, allowed):
    actor = actor_of(role, **limits)

    codes = {name: refusal(actor, name) for name in COMMANDS}

    assert {name for name, code in codes.items() if code is None} == allowed
    assert set(codes.values()) - {None} <= REFUSAL_CODES
    refused = AuditEntry.objects.filter(action="command.run", user_name=role)
    assert refused.count() == len(COMMANDS) - len(allowed)


def test_limited_token_reaches_no_other_cluster(db):
    own = cluster_row("own")
    cluster_row("shop", host=own.members.first().host, first_port=21_000)
    actor = actor_of("admin", clusters=["own"])

    assert {name for name in COMMANDS if refusal(actor, name) is None} == FILTERED
    assert [row["name"] for row in run(actor, "list_clusters")] == ["own"]
    assert run(actor, "show_cluster", "own")["name"] == "own"
    assert refusal(actor, "resize_cluster", "own", "5") is None
    assert refusal(actor, "resize_cluster", "shop", "5", "--dry-run")


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("resize_cluster shop 5 --dry-run", None),
        ("schedule_snapshots shop", None),
        ("copy_late_writes shop --dry-run", "only_looks"),
        ("export_cluster shop --keys", "only_looks"),
        ("analyze_cluster shop --snapshot NEW", "only_looks"),
    ],
)
def test_options_change_the_role_that_a_command_needs(db, line, code):
    assert refusal(actor_of("viewer"), *line.split()) == code


def test_every_other_command_is_refused():
    for name in get_commands().keys() - OLD_COMMANDS.keys() - set(COMMANDS):
        with pytest.raises(PanelError) as refused:
            load_remote_command(name)
        assert refused.value.code == "local_only"
    assert {load_command_class("clusters", name).access for name in LOCAL} == {None}
