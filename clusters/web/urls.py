"""URL patterns of the web UI."""

from django.urls import path

from clusters.core.members.cluster_actions import CLUSTER_ACTIONS
from clusters.web import (
    account,
    adoption,
    changing,
    cluster_list,
    cluster_logins,
    cluster_tabs,
    clusters,
    create_cluster,
    exporting,
    hosts,
    importing,
    operations,
    places,
    preferences,
    recovering,
    restoring,
    snapshot_schedules,
    snapshots,
    store_creating,
    stores,
    tokens,
    uploading,
    users,
)
from clusters.web.old_paths import old_paths

urlpatterns = [
    path("", cluster_list.cluster_list, name="clusters"),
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
    path("hosts/", hosts.host_list, name="hosts"),
    path("clusters/new/", create_cluster.create, name="cluster_create"),
    path("clusters/new/preview/", create_cluster.preview, name="cluster_preview"),
    path("clusters/new/check/", create_cluster.start_check, name="check_start"),
    path("clusters/new/check/<uuid:check_id>/", create_cluster.check, name="check"),
    path("clusters/import/", importing.create, name="cluster_import"),
    path("clusters/import/preview/", importing.preview, name="import_preview"),
    *(
        path(
            f"clusters/<slug:name>/{tab.path}",
            cluster_tabs.show,
            {"tab": tab},
            name=tab.url_name,
        )
        for tab in cluster_tabs.TABS
    ),
    path("clusters/<slug:name>/export/<slug:form>/", exporting.show, name="export"),
    path(
        "clusters/<slug:name>/export/<slug:form>/<str:file>",
        exporting.download,
        name="export_file",
    ),
    path("clusters/<slug:name>/delete/", clusters.delete, name="cluster_delete"),
    path(
        "clusters/<slug:name>/credentials/",
        cluster_logins.set_credentials,
        name="cluster_login",
    ),
    path(
        "clusters/<slug:name>/credentials/remove/",
        cluster_logins.remove_credentials,
        name="cluster_login_forget",
    ),
    *changing.action_routes(CLUSTER_ACTIONS),
    path(
        "clusters/<slug:name>/automatic-repair/",
        clusters.set_repair_paused,
        name="hands_off",
    ),
    path(
        "clusters/<slug:name>/replace-after/",
        clusters.replace_after,
        name="replace_after",
    ),
    path(
        "clusters/<slug:name>/free-space-days/",
        clusters.free_space_days,
        name="free_space_days",
    ),
    path("clusters/<slug:name>/adopt/", adoption.adopt_members, name="adopt_members"),
    path("clusters/<slug:name>/accept-id/", clusters.accept_id, name="accept_id"),
    path("hosts/<slug:name>/accept-engine/", hosts.accept_engine, name="accept_engine"),
    path("clusters/<slug:name>/snapshots/take/", snapshots.take, name="snapshot_take"),
    path(
        "clusters/<slug:name>/snapshots/schedule/",
        snapshot_schedules.schedule,
        name="snapshot_schedule",
    ),
    path("snapshots/", snapshots.snapshot_list, name="snapshots"),
    path("snapshots/upload/", uploading.upload, name="snapshot_upload"),
    path("snapshots/<uuid:snapshot_id>/pin/", snapshots.pin, name="snapshot_pin"),
    path(
        "snapshots/<uuid:snapshot_id>/delete/", snapshots.delete, name="snapshot_delete"
    ),
    path(
        "snapshots/<uuid:snapshot_id>/verify/", restoring.verify, name="snapshot_prove"
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore/",
        restoring.restore,
        name="snapshot_restore",
    ),
    path("snapshots/<uuid:snapshot_id>/fetch/", places.fetch, name="snapshot_fetch"),
    path("destinations/", places.destination_list, name="places"),
    path("destinations/new/", places.add, name="place_new"),
    path("destinations/<slug:name>/key/", places.change_key, name="place_key"),
    path("destinations/<slug:name>/check/", places.sync, name="place_look"),
    path("destinations/<slug:name>/remove/", places.remove, name="place_remove"),
    path("clusters/<slug:name>/undo-restore/", restoring.undo, name="undo_restore"),
    path("clusters/<slug:name>/recover/", recovering.recover, name="cluster_recover"),
    path("stores/", stores.store_list, name="stores"),
    path("stores/new/", store_creating.create, name="store_new"),
    path("stores/new/preview/", store_creating.preview, name="store_preview"),
    path("stores/<slug:name>/", stores.store, name="store"),
    path("stores/<slug:name>/check/", stores.check_store, name="store_look"),
    path("stores/<slug:name>/anonymous/", stores.set_anonymous, name="store_anonymous"),
    path("stores/<slug:name>/token/", stores.new_token, name="store_token"),
    path("stores/<slug:name>/delete/", stores.delete, name="store_delete"),
    path("tokens/", tokens.token_list, name="tokens"),
    path("tokens/<uuid:token_id>/revoke/", tokens.revoke, name="token_burn"),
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
urlpatterns += old_paths(urlpatterns)
