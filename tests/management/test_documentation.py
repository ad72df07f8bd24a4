"""docs/reference/command-line.md documents every command, option and exit code."""

import re
from pathlib import Path

import pytest
from django import get_version
from django.core.management import CommandError, get_commands, load_command_class

from clusters.core.old_names import OLD_COMMANDS
from clusters.management.base import ExitCode
from tests.management import reference

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/command-line.md"
COMMANDS = sorted(name for name, app in get_commands().items() if app == "clusters")


def hyphened(name):
    return name.replace("_", "-")


def doc_section(name):
    return re.search(
        rf"^###? {name}\n(.*?)(?=^##|\Z)", PAGE.read_text(), re.DOTALL | re.MULTILINE
    ).group(1)


def own_options(name):
    command = load_command_class("clusters", name)
    parser = command.create_parser("manage.py", name)
    suppressed = "==SUPPRESS=="
    return {
        action.option_strings[-1]
        for action in parser._actions
        if action.option_strings and action.help != suppressed
    } - {"--help", "--skip-checks"}


def test_command_list_is_complete():
    assert COMMANDS == [
        "accept_cluster_id",
        "add_channel",
        "add_destination",
        "add_etcd_role",
        "add_etcd_user",
        "add_host",
        "add_member",
        "add_place",
        "add_user",
        "adopt_members",
        "adopt_snapshot_folder",
        "align_cluster",
        "allow_key_writes",
        "allow_maintenance",
        "analyze_cluster",
        "apply",
        "approve_destination",
        "backup_panel",
        "cancel_operation",
        "change_channel",
        "change_cluster",
        "change_connection",
        "change_destination",
        "change_etcd_user",
        "change_host",
        "change_place",
        "change_user",
        "clear_alarms",
        "compact_cluster",
        "compare_snapshot",
        "connect_cluster",
        "control_rollout",
        "copy_keys",
        "copy_late_writes",
        "create_api_token",
        "create_cluster",
        "create_discovery_token",
        "create_password_link",
        "create_store",
        "create_token",
        "defragment_cluster",
        "delete_cluster",
        "delete_snapshot",
        "delete_store",
        "delete_user",
        "disable_auth",
        "disconnect_cluster",
        "dismiss_checkup",
        "downgrade_cluster",
        "drain_host",
        "enable_auth",
        "enable_tls",
        "end_migration",
        "expire_silence",
        "export_client_access",
        "export_cluster",
        "export_keys",
        "export_prometheus",
        "fix_space",
        "free_space",
        "grant_permission",
        "import_cluster",
        "import_keys",
        "issue_certificate",
        "list_alert_rules",
        "list_alerts",
        "list_api_tokens",
        "list_audit",
        "list_certificates",
        "list_channels",
        "list_clusters",
        "list_deliveries",
        "list_destinations",
        "list_discovery_tokens",
        "list_hosts",
        "list_operations",
        "list_places",
        "list_silences",
        "list_snapshots",
        "list_stores",
        "list_tokens",
        "list_users",
        "logs",
        "migrate_cluster",
        "move_leader",
        "move_member",
        "new_token",
        "pause_operation",
        "pin_snapshot",
        "prove_snapshot",
        "reconcile",
        "recover_cluster",
        "remove_channel",
        "remove_destination",
        "remove_etcd_role",
        "remove_etcd_user",
        "remove_heartbeat",
        "remove_host",
        "remove_member",
        "remove_place",
        "replace_channel_secret",
        "replace_member",
        "replace_ssh_key",
        "reset_second_factor",
        "resize_cluster",
        "resolve_late_write",
        "restart_cluster",
        "restart_member",
        "restore_cluster",
        "restore_keys",
        "restore_panel",
        "resume_operation",
        "retry_operation",
        "revoke_api_token",
        "revoke_certificate",
        "revoke_permission",
        "roll_back_member",
        "rotate_ca",
        "rotate_secret_key",
        "save_snapshot",
        "schedule_snapshots",
        "set_alert_rule",
        "set_auto_defragment",
        "set_credentials",
        "set_heartbeat",
        "set_login",
        "set_maintenance_window",
        "set_options",
        "set_role",
        "show_auth",
        "show_ca",
        "show_certificates",
        "show_checkup",
        "show_cluster",
        "show_heartbeat",
        "show_host",
        "show_migration",
        "show_operation",
        "show_restore_commands",
        "show_rollout",
        "show_ssh_key",
        "show_takeover",
        "show_user",
        "silence_alerts",
        "snapshot_cluster",
        "spread_cluster",
        "start_member",
        "stop_member",
        "sync_members",
        "take_member_back",
        "take_over_cluster",
        "take_over_panel",
        "test_channel",
        "undo_restore",
        "upgrade_cluster",
        "upgrade_clusters",
        "upload_snapshot",
        "verify_snapshot",
        "whoami",
    ]


def options_in(title):
    lines = doc_section(title).splitlines()
    rows = [line.split("|")[1] for line in lines if line.startswith("| `")]
    return set(re.findall(r"`(?:-[a-z-]+, )?(--[a-z-]+)", "".join(rows)))


@pytest.mark.parametrize("name", sorted({*COMMANDS} - {*OLD_COMMANDS}))
def test_doc_section_lists_exactly_the_command_options(name):
    own = own_options(name) - options_in("Common options")
    assert options_in(hyphened(name)) == own
    assert f"`etcdpanel {hyphened(name)}" in doc_section(hyphened(name))
    assert f"(#{hyphened(name)})" in PAGE.read_text()


def test_the_page_is_current():
    page = PAGE.read_text(encoding="utf-8")

    assert reference.render(page) == page, "run `make docs`"


def test_regenerating_restores_the_help_and_keeps_the_notes():
    page = PAGE.read_text(encoding="utf-8")
    edited = page.replace("It deletes no file.", "A new note.")
    outdated = edited.replace("Restart a member.", "Outdated help.")

    assert page != edited != outdated
    assert reference.render(outdated) == edited


def test_every_exit_code_is_explained():
    text = doc_section("Exit codes")
    for code in ExitCode:
        assert f"| {code.value} |" in text


def test_version_option_means_the_etcd_version():
    parser = load_command_class("clusters", "create_cluster").create_parser("m", "c")
    given = parser.parse_args(["a", "--version", "3.6.17"])
    assert given.version == "3.6.17"


def test_version_option_elsewhere_prints_djangos_and_refuses_a_value(capsys):
    command = load_command_class("clusters", "upgrade_cluster")
    parser = command.create_parser("manage.py", "upgrade_cluster")

    with pytest.raises(CommandError, match="no option --version"):
        parser.parse_args(["a", "--version", "3.6.17"])
    with pytest.raises(SystemExit) as ended:
        parser.parse_args(["--version"])

    assert (ended.value.code, capsys.readouterr().out) == (0, f"{get_version()}\n")
