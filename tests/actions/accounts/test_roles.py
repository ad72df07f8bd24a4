"""Permissions are enforced in the actions layer, for every interface."""

import ast
import inspect
from importlib import import_module
from pathlib import Path

import pytest

from clusters import actions
from clusters.actions.accounts.users import set_viewer
from clusters.actions.members.declared import ActionCall
from clusters.core.errors import PanelError
from clusters.core.members.cluster_actions import CLUSTER_ACTIONS
from clusters.models import Restriction
from clusters.models.roles import UserRole, is_viewer, role_of
from tests.support.builders import make_actor

pytestmark = [pytest.mark.django_db, pytest.mark.quick]

ROOT = Path(actions.__file__).parents[1]
# Read-only actions, and one's own API tokens, which have only their user's rights.
VIEWER_ACTIONS = {
    *("look_at_place", "look_at_store"),
    *("check_destination", "check_host", "check_store"),
    *("new_api_token", "read_auth", "revoke_api_token", "start_check"),
    *("get_identity", "list_api_tokens", "find_api_token", "preview_restore_in_place"),
    *("preview_apply", "preview_point_in_time"),
    # The names of keys, without values
    *("list_keys", "count_prefix", "list_leases", "measure_space", "watch_keys"),
    *("request_analysis", "read_analysis", "read_migration", "preview_cut_over"),
    "list_conflict",
}
# Command line only: anyone with shell access may do everything.
COMMAND_ONLY_ACTIONS = {"create_token", "reconcile_once"}
FUNCTIONS = {name for name in actions.__all__ if name.islower()}
ACTION_NAMES = sorted(FUNCTIONS - COMMAND_ONLY_ACTIONS)
# Actions that `clusters.actions` does not export, by module.
MODULE_ACTIONS = {
    "accounts.named_users": (
        *("list_users", "show_user", "add_user", "update_user", "remove_user"),
        "create_password_path",
    ),
    "accounts.token_listing": ("get_identity", "list_api_tokens", "find_api_token"),
    "analysis": ("request_analysis", "read_analysis"),
    "backups.snapshots": ("take_analysis_snapshot",),
    "backups.destinations": ("approve_archives",),
    "backups.destination_repair": ("repair_destination",),
    "backups.new_destination": ("add_tested_destination",),
    "backups.key_comparison": ("compare_snapshot", "diff_snapshot_key"),
    "backups.key_restore": ("preview_key_restore", "restore_keys"),
    "backups.restore_dry_run": ("preview_restore_in_place",),
    "backups.point_in_time_restore": (
        "restore_point_in_place",
        "restore_point_as_new",
        "restore_point_keys",
    ),
    "backups.undo_delete": ("preview_delete_undo", "undo_delete"),
    "backups.drill": ("start_drill",),
    "backups.drill_schedule": ("set_drill_schedule",),
    "backups.point_in_time": ("take_point_in_time_snapshot", "preview_point_in_time"),
    "automatic_maintenance": (
        "set_window",
        "set_default_window",
        "set_auto_defragmentation",
    ),
    "rollouts.requests": (
        "apply_file",
        "upgrade_clusters",
        "control_rollout",
        "preview_apply",
    ),
    "keyspace.export": ("export_prefix",),
    "keyspace.imports": ("preview_import", "import_keys"),
    "keyspace.search": ("search_values",),
    "keyspace.staging": ("receive_keys", "stage_copy"),
    "keyspace.listing": ("list_keys", "count_prefix", "list_leases", "measure_space"),
    "keyspace.values": (
        "read_value",
        "read_history",
        "diff_revisions",
        "find_deletion",
    ),
    "keyspace.watch": ("watch_keys",),
    "keyspace.writes": (
        *("put_key", "delete_key", "delete_selected", "delete_prefix"),
        "set_key_writes_allowed",
    ),
    "migration.conflicts": (
        "list_conflict",
        "read_conflict",
        "keep_target",
        "overwrite_target",
    ),
    "migration.late_writes": ("preview_late_copy", "copy_late_writes"),
    "migration.requests": (
        *("read_migration", "rehearse_migration", "migrate_cluster", "end_migration"),
        "preview_cut_over",
    ),
    "provisioning.hand_over": ("hand_over_cluster",),
    "tls.key_export": ("export_ca_keys",),
    "takeover": ("take_over",),
    "members.takeover": ("survey_takeover", "take_over_cluster"),
}
ACTIONS = {name: getattr(actions, name) for name in ACTION_NAMES} | {
    name: getattr(import_module(f"clusters.actions.{module}"), name)
    for module, names in MODULE_ACTIONS.items()
    for name in names
}
# Other names that interfaces may import from the actions layer. None of them writes,
# except the role setter that the admin site calls after Django's permission check.
HELPERS = {
    "ActionCall",  # `submit` writes; its role check is tested below
    "ActionPlan",
    "Actor",
    "ChannelRequest",
    "SavedChannel",
    "Drain",
    "Identity",
    "LogBatch",
    "LogNotice",
    "MemberLine",
    "parse_time",
    # These only read, after a preview or a policy has checked the role.
    *("preview_listed_recovery", "read_in_place", "read_point_in_place"),
    *("check_source", "count_source_keys", "preview_clone"),
    # These only read, and check the role.
    *("can_undo_delete", "preview_past_keys"),
    # Types, and the wording of an error
    *("DeleteUndoPreview", "KeyRestorePreview", "UndoRequest", "advising_earlier_data"),
    *("count_keys_now", "count_selected_keys", "find_deletes", "list_past_deletes"),
    *("preview_point_in_place", "preview_undo", "read_undo", "read_unknown_auth"),
    "read_client_example",
    *("after_downloads", "await_first_listings"),  # these only wait
    *("preview_delete_problems", "preview_delete_problems_of", "export_for_clients"),
    "LogReader",  # checks the role; see tests/api/test_logs.py
    "MAX_CURSOR_LENGTH",
    "MAX_FREE_SPACE_DAYS",
    "AccessLevel",
    "EntryPoint",
    "TARGET_PARAMETERS",
    "SnapshotFile",
    "TokenScope",
    "Upload",
    "UserChange",
    "UserRequest",
    "empty_export_warning",
    "authorize",
    "authorize_action",
    "authorize_logs",
    "build_store_cluster_request",
    "get_active_superuser_ids",
    "get_policy",
    "require_other_superuser",
    "require_token_scope",
    "set_viewer",
    *(module.partition(".")[2] for module in MODULE_ACTIONS),
    *("DEFAULT_DAYS", "DEFAULT_ROLE", "MAX_CLUSTERS"),
    *("KeyWatcher", "find_authorized"),  # both check the role
    "search_keys",  # checks the role, or calls `search_values`
    *(
        "automatic_maintenance",
        "WindowRequest",
        "RolloutPlan",
        "COMMANDS",
        "OBSERVE_SECONDS",
    ),
    "preview_revocation",  # only reads, and checks the role
    "apply_revocation",  # for the admin site, after Django's permission check
    "discard_password_link",  # after the link was used
    "find_repeated_copy",  # only the actor's own operation
    *("IncomingKeys", "discard_file"),  # only for a file that the actor has staged
    # Logging in; tests/web/accounts/ checks who may call them
    *("LOGIN", "admit_identity", "require_local_account", "CodesLockedError"),
    *("enable_second_factor", "verify_second_factor", "disable_second_factor"),
    *("renew_recovery_codes", "reset_second_factor"),
    # The audit log, for what never reaches an action
    *("record", "record_change", "record_refusal", "defer_refusals", "describe_user"),
    *(
        "get_interface",
        "record_addition",
        "record_failed_login",
        "record_logout",
        "Subject",
        "export_audit_log",
        "export_drills",
        "MEDIA_TYPES",
    ),
}


@pytest.fixture
def viewer(ann):
    set_viewer(ann, viewer=True)
    return ann


def call_action(name, user):
    """Call an action with dummy arguments; authorization runs before they are read."""
    action = ACTIONS[name]
    first, *others = inspect.signature(action).parameters.values()
    expected = "asker" if name in ACTION_NAMES else "actor"
    assert first.name == expected, f"{name} does not take the actor first"
    needed = [p for p in others if p.default is p.empty and p.kind is not p.VAR_KEYWORD]
    positional = [object() for p in needed if p.kind is not p.KEYWORD_ONLY]
    named = {p.name: object() for p in needed if p.kind is p.KEYWORD_ONLY}
    return action(make_actor(user), *positional, **named)


@pytest.mark.parametrize("name", sorted(set(ACTIONS) - VIEWER_ACTIONS))
def test_viewer_is_rejected(name, viewer):
    with pytest.raises(PanelError) as refused:
        call_action(name, viewer)
    assert refused.value.code in {"only_looks", "superuser_needed"}


@pytest.mark.parametrize("name", ACTIONS)
def test_disabled_user_is_rejected(name, ann):
    ann.is_active = False
    with pytest.raises(PanelError) as refused:
        call_action(name, ann)
    assert refused.value.code == "not_allowed"


@pytest.mark.parametrize("action", CLUSTER_ACTIONS, ids=lambda action: action.command)
def test_a_viewer_cannot_submit_a_declared_action(action, viewer):
    with pytest.raises(PanelError) as refused:
        ActionCall(action=action, cluster="shop").submit(make_actor(viewer))
    assert refused.value.code == "only_looks"


def test_interfaces_import_only_listed_actions_and_helpers():
    """This guarantees that interfaces can call only the actions listed above."""
    for interface in ("web", "api", "admin"):
        for path in (ROOT / interface).rglob("*.py"):
            for node in ast.walk(ast.parse(path.read_text())):
                assert imported_action_names(node) <= {*ACTIONS, *HELPERS}, path


def imported_action_names(node):
    """Return the names that an AST node takes from the actions layer."""
    match node:
        case ast.ImportFrom(module=str(module), names=names):
            is_actions = module.startswith("clusters.actions")
            return {each.name for each in names} if is_actions else set()
        case ast.Attribute(value=ast.Name(id="actions"), attr=name):
            return {name}
    return set()


def test_unrestricted_user_is_an_operator(ann):
    assert role_of(ann) == UserRole.OPERATOR
    assert not is_viewer(ann)


def test_restriction_can_be_added_and_removed(viewer):
    assert role_of(viewer) == UserRole.VIEWER
    set_viewer(viewer, viewer=False)
    assert role_of(viewer) == UserRole.OPERATOR


def test_a_superuser_is_never_restricted(ann):
    """A leftover Restriction row must not lock out a superuser."""
    ann.is_superuser = True
    ann.save()
    Restriction.objects.create(user=ann)
    assert role_of(ann) == UserRole.SUPERUSER
    assert not is_viewer(ann)
