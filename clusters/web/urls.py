"""URL patterns of the web UI."""

from django.urls import path

from clusters.core.members.cluster_actions import CLUSTER_ACTIONS
from clusters.web import exports, manual, operations, takeover
from clusters.web.accounts import account, preferences, users
from clusters.web.alerts import urls as alerts
from clusters.web.audit.pages import audit_log
from clusters.web.auth import views as auth
from clusters.web.backups import (
    clone,
    destination_repair,
    destinations,
    drills,
    point_in_time,
    point_in_time_restore,
    recorded_changes,
    recovery,
    restore,
    restore_commands,
    restore_keys,
    schedules,
    snapshots,
    upload,
)
from clusters.web.clusters import (
    adoption,
    automatic_maintenance,
    certificates,
    checkup,
    cluster_changes,
    connect,
    credentials,
    maintenance,
    overview,
    server_names,
    tabs,
)
from clusters.web.clusters import takeover as cluster_takeover
from clusters.web.clusters.hand_over import hand_over
from clusters.web.compose import import_cluster
from clusters.web.discovery import create_store, stores, tokens
from clusters.web.external import connection
from clusters.web.hosts import changes as host_changes
from clusters.web.hosts import drain
from clusters.web.hosts import pages as hosts
from clusters.web.keyspace import urls as keys
from clusters.web.members import changes
from clusters.web.migration import conflicts as late_conflicts
from clusters.web.migration import views as migration
from clusters.web.notifications import urls as notifications
from clusters.web.old_paths import old_paths
from clusters.web.provisioning import create_cluster
from clusters.web.rollouts import pages as rollouts

urlpatterns = [
    path("", overview.cluster_list, name="clusters"),
    path("help/", manual.show, name="help"),
    path("help/<path:path>", manual.show, name="help_page"),
    path("theme/", preferences.theme, name="theme"),
    path("account/", account.account, name="account"),
    path("account/tokens/new/", account.new_token, name="api_token_new"),
    path(
        "account/tokens/<slug:key>/revoke/",
        account.revoke_token,
        name="api_token_revoke",
    ),
    path("users/", users.users, name="users"),
    path("users/new/", users.create, name="user_new"),
    path("users/<int:user_id>/", users.user, name="user"),
    path(
        "users/<int:user_id>/password/", users.new_password_link, name="user_password"
    ),
    path("users/<int:user_id>/delete/", users.delete, name="user_delete"),
    path("takeover/", takeover.show, name="takeover"),
    path("hosts/", hosts.host_list, name="hosts"),
    # Not below hosts/, where any word can be the name of a host.
    path("add-host/", host_changes.add, name="add_host"),
    path("hosts/<slug:name>/", hosts.show, name="host"),
    path("hosts/<slug:name>/edit/", host_changes.edit, name="edit_host"),
    path("hosts/<slug:name>/remove/", host_changes.remove, name="remove_host"),
    path("hosts/<slug:name>/check/", hosts.check, name="check_host"),
    path("hosts/<slug:name>/accept-key/", hosts.accept_key, name="accept_host_key"),
    path("hosts/<slug:name>/drain/", drain.drain, name="host_drain"),
    path("hosts/<slug:name>/undrain/", hosts.undrain, name="undrain_host"),
    path("clusters/new/", create_cluster.create, name="cluster_create"),
    path("clusters/new/preview/", create_cluster.preview, name="cluster_preview"),
    path("clusters/new/check/", create_cluster.start_check, name="check_start"),
    path("clusters/new/check/<uuid:check_id>/", create_cluster.check, name="check"),
    # Not below clusters/, where "connect" is a legal name.
    path("connect-cluster/", connection.connect, name="cluster_connect"),
    path(
        "clusters/<slug:name>/connection/", connection.change, name="cluster_connection"
    ),
    path("clusters/<slug:name>/migration/", migration.show, name="cluster_migration"),
    *(
        path(f"clusters/<slug:name>/migration/{action}/", view, name=name)
        for action, name, view in (
            ("rehearse", "migration_rehearse", migration.rehearse),
            ("cut-over", "migration_cut_over", migration.cut_over),
            ("copy-writes", "migration_copy", migration.copy),
            ("conflict", "migration_conflict", late_conflicts.resolve),
            ("end", "migration_end", migration.end),
        )
    ),
    path("clusters/import/", import_cluster.create, name="cluster_import"),
    path("clusters/import/preview/", import_cluster.preview, name="import_preview"),
    *(
        path(
            f"clusters/<slug:name>/{tab.path}",
            tabs.show,
            {"tab": tab},
            name=tab.url_name,
        )
        for tab in (*tabs.TABS, *tabs.SUBPAGES)
    ),
    *keys.routes(),
    path("clusters/<slug:name>/connect/", connect.show, name="cluster_connect_client"),
    path("clusters/<slug:name>/export/<slug:form>/", exports.show, name="export"),
    path(
        "clusters/<slug:name>/export/<slug:form>/<str:file>",
        exports.download,
        name="export_file",
    ),
    path("clusters/<slug:name>/delete/", cluster_changes.delete, name="cluster_delete"),
    path("clusters/<slug:name>/disconnect/", hand_over, name="cluster_disconnect"),
    path(
        "clusters/<slug:name>/protection/",
        cluster_changes.set_protected,
        name="cluster_protection",
    ),
    path(
        "clusters/<slug:name>/credentials/",
        credentials.set_credentials,
        name="cluster_login",
    ),
    path(
        "clusters/<slug:name>/credentials/remove/",
        credentials.remove_credentials,
        name="cluster_login_forget",
    ),
    path(
        "clusters/<slug:name>/server-names/",
        server_names.change,
        name="cluster_server_names",
    ),
    path("clusters/<slug:name>/ca.crt", certificates.download_ca, name="cluster_ca"),
    path(
        "clusters/<slug:name>/certificates/new/",
        certificates.issue,
        name="certificate_issue",
    ),
    path(
        "clusters/<slug:name>/certificates/<slug:serial>/revoke/",
        certificates.revoke,
        name="certificate_revoke",
    ),
    *auth.routes(),
    *checkup.routes(),
    *changes.action_routes(CLUSTER_ACTIONS),
    path(
        "clusters/<slug:name>/automatic-repair/",
        cluster_changes.set_repair_paused,
        name="hands_off",
    ),
    path(
        "clusters/<slug:name>/replace-after/",
        cluster_changes.replace_after,
        name="replace_after",
    ),
    path(
        "clusters/<slug:name>/free-space-days/",
        cluster_changes.free_space_days,
        name="free_space_days",
    ),
    path(
        "clusters/<slug:name>/maintenance/",
        maintenance.permission,
        name="cluster_maintenance",
    ),
    path("clusters/<slug:name>/adopt/", adoption.adopt_members, name="adopt_members"),
    path(
        "clusters/<slug:name>/take-over/",
        cluster_takeover.take_over,
        name="take_over_cluster",
    ),
    path(
        "clusters/<slug:name>/accept-id/", cluster_changes.accept_id, name="accept_id"
    ),
    path(
        "clusters/<slug:name>/accept-size/",
        cluster_changes.accept_size,
        name="accept_size",
    ),
    path("hosts/<slug:name>/accept-engine/", hosts.accept_engine, name="accept_engine"),
    path("clusters/<slug:name>/snapshots/take/", snapshots.take, name="snapshot_take"),
    path(
        "clusters/<slug:name>/snapshots/schedule/",
        schedules.schedule,
        name="snapshot_schedule",
    ),
    path(  # takes ?at= or ?revision=
        "clusters/<slug:name>/snapshots/point-in-time/",
        point_in_time.take_snapshot,
        name="snapshot_rewind",
    ),
    path(
        "clusters/<slug:name>/changes/",
        recorded_changes.changes,
        name="cluster_changes",
    ),
    path(  # takes ?prefix= and ?snapshot=
        "clusters/<slug:name>/restore-keys/", restore_keys.compare, name="restore_keys"
    ),
    path(
        "clusters/<slug:name>/restore-keys/diff/",
        restore_keys.diff,
        name="restore_keys_diff",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore-keys/",
        restore_keys.choose_cluster,
        name="snapshot_restore_keys",
    ),
    path("snapshots/", snapshots.snapshot_list, name="snapshots"),
    path("snapshots/upload/", upload.upload, name="snapshot_upload"),
    path("snapshots/<uuid:snapshot_id>/pin/", snapshots.pin, name="snapshot_pin"),
    path(
        "snapshots/<uuid:snapshot_id>/delete/", snapshots.delete, name="snapshot_delete"
    ),
    path("snapshots/<uuid:snapshot_id>/verify/", restore.verify, name="snapshot_prove"),
    path(
        "snapshots/<uuid:snapshot_id>/restore/",
        restore.restore,
        name="snapshot_restore",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore-commands/",
        restore_commands.show,
        name="snapshot_restore_commands",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/fetch/", destinations.fetch, name="snapshot_fetch"
    ),
    path("clusters/<slug:name>/drill/", drills.start, name="cluster_drill"),
    path("drills/", drills.history, name="drills"),
    path("drills/<uuid:drill_id>/", drills.report, name="drill"),
    path("destinations/", destinations.destination_list, name="places"),
    path("destinations/new/", destinations.add, name="place_new"),
    path("destinations/<slug:name>/key/", destinations.change_key, name="place_key"),
    path(
        "destinations/<slug:name>/key-approval/",
        destinations.approval,
        name="place_approval",
    ),
    path(
        "destinations/<slug:name>/archive-approval/",
        destinations.archive_approval,
        name="place_archive_approval",
    ),
    path(
        "destinations/<slug:name>/drill-schedule/", drills.schedule, name="place_drills"
    ),
    path("destinations/<slug:name>/check/", destinations.sync, name="place_look"),
    path(
        "destinations/<slug:name>/repair/",
        destination_repair.repair,
        name="place_repair",
    ),
    path("destinations/<slug:name>/remove/", destinations.remove, name="place_remove"),
    path(
        "clusters/<slug:name>/restore/",
        point_in_time_restore.restore,
        name="cluster_restore",
    ),
    path("clusters/<slug:name>/clone/", clone.clone, name="cluster_clone"),
    path("clusters/<slug:name>/undo-restore/", restore.undo, name="undo_restore"),
    path("clusters/<slug:name>/recover/", recovery.recover, name="cluster_recover"),
    path(
        "clusters/<slug:name>/repair-commands/",
        restore_commands.repair,
        name="cluster_repair_commands",
    ),
    *notifications.routes(),
    path("stores/", stores.store_list, name="stores"),
    path("stores/new/", create_store.create, name="store_new"),
    path("stores/new/preview/", create_store.preview, name="store_preview"),
    path("stores/<slug:name>/", stores.store, name="store"),
    path("stores/<slug:name>/check/", stores.check_store, name="store_look"),
    path("stores/<slug:name>/anonymous/", stores.set_anonymous, name="store_anonymous"),
    path("stores/<slug:name>/token/", stores.new_token, name="store_token"),
    path("stores/<slug:name>/delete/", stores.delete, name="store_delete"),
    path("tokens/", tokens.token_list, name="tokens"),
    path("tokens/<uuid:token_id>/revoke/", tokens.revoke, name="token_burn"),
    *alerts.routes(),
    path("audit/", audit_log, name="audit_log"),
    path("operations/", operations.operation_list, name="operations"),
    path("operations/dismiss/", operations.dismiss_all, name="failures_dismiss"),
    path("operations/<uuid:operation_id>/", operations.operation, name="operation"),
    path(
        "operations/<uuid:operation_id>/cancel/",
        operations.cancel,
        name="operation_cancel",
    ),
    *(
        path(f"operations/<uuid:operation_id>/{action}/", view, name=name)
        for action, name, view in (
            ("pause", "operation_pause", operations.pause),
            ("resume", "operation_resume", operations.resume),
            ("roll-back-member", "operation_take_back", operations.roll_back_member),
        )
    ),
    path(
        "operations/<uuid:operation_id>/retry/",
        operations.retry,
        name="operation_retry",
    ),
    path(
        "operations/<uuid:operation_id>/dismiss/",
        operations.dismiss,
        name="operation_dismiss",
    ),
]
urlpatterns += [*rollouts.routes(), *automatic_maintenance.routes()]
urlpatterns += old_paths(urlpatterns)
