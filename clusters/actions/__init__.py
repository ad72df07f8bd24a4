"""Actions that change state, shared by the web UI, admin site, REST API and CLI."""

from clusters.actions.accounts.api_tokens import (
    create_token,
    new_api_token,
    revoke_api_token,
)
from clusters.actions.accounts.users import (
    change_user,
    create_user,
    delete_user,
    password_link,
)
from clusters.actions.alerts.rule_overrides import change_alert_rule, reset_alert_rule
from clusters.actions.alerts.silences import create_silence, expire_silence
from clusters.actions.authentication import change_auth, read_auth
from clusters.actions.backups.destinations import (
    add_destination,
    approve_destination,
    authorize_key_approval,
    change_key,
    check_destination,
    fetch_snapshot,
    remove_destination,
)
from clusters.actions.backups.restore import (
    recover_cluster,
    restore_in_place,
    undo_restore,
    verify_snapshot,
)
from clusters.actions.backups.restore_new import restore_as_new
from clusters.actions.backups.schedules import change_schedule
from clusters.actions.backups.snapshots import (
    adopt_snapshot_folder,
    delete_snapshot,
    open_snapshot,
    pin_snapshot,
    take_snapshot,
)
from clusters.actions.backups.upload import upload_snapshot
from clusters.actions.checkup import dismiss_checkup_item, restore_checkup_item
from clusters.actions.compose import import_cluster
from clusters.actions.credentials import forget_login, set_login
from clusters.actions.discovery.stores import (
    add_external_store,
    change_store,
    check_store,
    create_managed_store,
    delete_store,
)
from clusters.actions.discovery.tokens import discard_token, new_token
from clusters.actions.drain import drain_host
from clusters.actions.external.connect import connect_cluster, examine_external_cluster
from clusters.actions.external.connection import change_connection
from clusters.actions.external.maintenance import set_maintenance_allowed
from clusters.actions.health.automation import change_cluster, set_repair_paused
from clusters.actions.health.cluster_id import accept_cluster_id
from clusters.actions.host_removal import remove_host
from clusters.actions.hosts import (
    accept_engine,
    add_host,
    authorize_host_changes,
    change_host,
    check_host,
    replace_panel_key,
)
from clusters.actions.members.adoption import adopt_members
from clusters.actions.members.changes import change_members, replace_member
from clusters.actions.notifications.channels import (
    add_channel,
    authorize_notifications,
    change_channel,
    remove_channel,
    replace_channel_secret,
    send_test_notification,
)
from clusters.actions.notifications.heartbeat import remove_heartbeat, set_heartbeat
from clusters.actions.operations.cancellation import cancel_operation
from clusters.actions.operations.dismissal import dismiss_failure, dismiss_failures
from clusters.actions.operations.pause import (
    pause_operation,
    resume_operation,
    roll_back_member,
)
from clusters.actions.operations.reconcile import reconcile_once
from clusters.actions.provisioning.lifecycle import create_cluster, delete_cluster
from clusters.actions.provisioning.preflight import start_check
from clusters.actions.retry import retry_operation
from clusters.actions.secret_key import rotate_secret_key
from clusters.actions.submission import Actor
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.actions.tls.key_export import export_keys
from clusters.compat.keywords import accept_released_keywords

__all__ = [
    "Actor",
    "Asker",
    "accept_cluster_id",
    "accept_engine",
    "add_channel",
    "add_destination",
    "add_external_store",
    "add_host",
    "add_place",
    "adopt_members",
    "adopt_snapshot_folder",
    "approve_destination",
    "authorize_host_changes",
    "authorize_key_approval",
    "authorize_notifications",
    "cancel_operation",
    "change_alert_rule",
    "change_auth",
    "change_channel",
    "change_cluster",
    "change_connection",
    "change_host",
    "change_key",
    "change_members",
    "change_schedule",
    "change_store",
    "change_user",
    "check_destination",
    "check_host",
    "check_store",
    "connect_cluster",
    "create_cluster",
    "create_managed_store",
    "create_silence",
    "create_token",
    "create_user",
    "delete_cluster",
    "delete_snapshot",
    "delete_store",
    "delete_user",
    "discard_token",
    "dismiss_checkup_item",
    "dismiss_failure",
    "dismiss_failures",
    "drain_host",
    "examine_external_cluster",
    "expire_silence",
    "export_keys",
    "fetch_snapshot",
    "forget_login",
    "import_cluster",
    "issue_certificate",
    "look_at_place",
    "look_at_store",
    "new_api_token",
    "new_token",
    "open_snapshot",
    "password_link",
    "pause_operation",
    "pin_snapshot",
    "prove_snapshot",
    "read_auth",
    "reconcile_once",
    "recover_cluster",
    "remove_channel",
    "remove_destination",
    "remove_heartbeat",
    "remove_host",
    "remove_place",
    "replace_channel_secret",
    "replace_member",
    "replace_panel_key",
    "reset_alert_rule",
    "restore_as_new",
    "restore_checkup_item",
    "restore_in_place",
    "resume_operation",
    "retry_operation",
    "revoke_api_token",
    "revoke_certificate",
    "roll_back_member",
    "rotate_secret_key",
    "send_test_notification",
    "set_hands_off",
    "set_heartbeat",
    "set_login",
    "set_maintenance_allowed",
    "set_repair_paused",
    "start_check",
    "take_member_back",
    "take_snapshot",
    "undo_restore",
    "upload_snapshot",
    "verify_snapshot",
]


# The names that earlier releases exported.
Asker = Actor
add_place = add_destination
look_at_place = check_destination
look_at_store = check_store
prove_snapshot = verify_snapshot
remove_place = remove_destination
set_hands_off = set_repair_paused
take_member_back = roll_back_member

accept_released_keywords(globals())
