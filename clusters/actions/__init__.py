"""Actions that change state, shared by the web UI, admin site, REST API and CLI.

An action that refuses a request raises `PanelError`, or one of its exported subclasses.
"""

from typing import TYPE_CHECKING

from clusters.compat.lazy_exports import export_on_use

if TYPE_CHECKING:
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
    from clusters.actions.alerts.rule_overrides import (
        change_alert_rule,
        reset_alert_rule,
    )
    from clusters.actions.alerts.silences import create_silence, expire_silence
    from clusters.actions.applications import add_application
    from clusters.actions.authentication import change_auth, read_auth
    from clusters.actions.backups.clone import clone_cluster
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
    from clusters.actions.external.connect import (
        connect_cluster,
        examine_external_cluster,
    )
    from clusters.actions.external.connection import change_connection
    from clusters.actions.external.maintenance import set_maintenance_allowed
    from clusters.actions.external.size import accept_cluster_size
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
    from clusters.actions.provisioning.deletion import delete_cluster
    from clusters.actions.provisioning.lifecycle import create_cluster
    from clusters.actions.provisioning.preflight import start_check
    from clusters.actions.provisioning.protection import set_protected
    from clusters.actions.retry import retry_operation
    from clusters.actions.secret_key import rotate_secret_key
    from clusters.actions.submission import Actor
    from clusters.actions.tls.client_certificates import (
        issue_certificate,
        revoke_certificate,
    )
    from clusters.actions.tls.key_export import export_keys
    from clusters.core.errors import (
        BackendError,
        ConflictError,
        IdempotencyError,
        LimitError,
        NotFoundError,
        PanelError,
        SpecError,
        Unavailable,
    )

    # The names that earlier releases exported.
    Asker = Actor
    add_place = add_destination
    look_at_place = check_destination
    look_at_store = check_store
    prove_snapshot = verify_snapshot
    remove_place = remove_destination
    set_hands_off = set_repair_paused
    take_member_back = roll_back_member

export_on_use(__name__)
