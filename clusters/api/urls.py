"""Addresses of the REST interface."""

from django.urls import path, re_path

from clusters.api.description import Docs, Schema
from clusters.api.events import Events
from clusters.api.views import (
    checks,
    clusters,
    discovery,
    hosts,
    logins,
    members,
    operations,
    places,
    snapshots,
    stores,
    transfers,
    uploading,
)
from clusters.api.views.drop_in import AlsoDropIn, DropIn
from clusters.api.views.not_found import Nothing

app_name = "api"

urlpatterns = [
    path("clusters/", clusters.Clusters.as_view(), name="clusters"),
    path("clusters/import/", transfers.Import.as_view(), name="import"),
    path("clusters/<str:name>/", clusters.Cluster.as_view(), name="cluster"),
    path("clusters/<str:name>/members/", members.Members.as_view(), name="members"),
    path(
        "clusters/<str:name>/members/<str:member>/",
        members.OneMember.as_view(),
        name="member",
    ),
    *(
        path(
            f"clusters/<str:name>/members/<str:member>/{act}/",
            view.as_view(),
            name=act,
        )
        for act, view in {
            "replace": members.Replace,
            "lead": members.Lead,
            "stop": members.Stop,
            "start": members.Start,
            "restart": members.Restart,
        }.items()
    ),
    *(
        path(f"clusters/<str:name>/{act}/", view.as_view(), name=f"all_{act}")
        for act, view in {
            "restart": members.RestartAll,
            "compact": members.Compact,
            "defragment": members.Defragment,
            "clear-alarms": members.ClearAlarms,
            "free-space": members.FreeSpace,
        }.items()
    ),
    path("clusters/<str:name>/options/", members.Options.as_view(), name="options"),
    path("clusters/<str:name>/upgrade/", members.Upgrade.as_view(), name="upgrade"),
    path(
        "clusters/<str:name>/downgrade/", members.Downgrade.as_view(), name="downgrade"
    ),
    path("clusters/<str:name>/align/", members.Align.as_view(), name="align"),
    path("clusters/<str:name>/resize/", members.Resize.as_view(), name="resize"),
    path("clusters/<str:name>/adopt/", clusters.Adopt.as_view(), name="adopt_members"),
    path(
        "clusters/<str:name>/accept-id/", clusters.AcceptId.as_view(), name="accept_id"
    ),
    path(
        "clusters/<str:name>/login/",
        logins.ClusterLogin.as_view(),
        name="cluster_login",
    ),
    path("clusters/<str:name>/space/", clusters.Space.as_view(), name="space"),
    path("clusters/<str:name>/export/", transfers.Export.as_view(), name="export"),
    path(
        "clusters/<str:name>/snapshots/",
        snapshots.ClusterSnapshots.as_view(),
        name="cluster_snapshots",
    ),
    path(
        "clusters/<str:name>/snapshots/schedule/",
        snapshots.Schedule.as_view(),
        name="snapshot_schedule",
    ),
    path(
        "clusters/<str:name>/undo-restore/",
        snapshots.UndoRestore.as_view(),
        name="undo_restore",
    ),
    path(
        "clusters/<str:name>/recover/",
        snapshots.Recover.as_view(),
        name="recover_cluster",
    ),
    path("snapshots/", uploading.Snapshots.as_view(), name="snapshots"),
    path(
        "snapshots/<uuid:snapshot_id>/", snapshots.Snapshot.as_view(), name="snapshot"
    ),
    path(
        "snapshots/<uuid:snapshot_id>/file/",
        snapshots.File.as_view(),
        name="snapshot_file",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/prove/",
        snapshots.Prove.as_view(),
        name="prove_snapshot",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore/",
        snapshots.Restore.as_view(),
        name="restore_snapshot",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/fetch/",
        places.Fetch.as_view(),
        name="fetch_snapshot",
    ),
    path("places/", places.Places.as_view(), name="places"),
    path("places/<str:name>/", places.Place.as_view(), name="place"),
    path("places/<str:name>/look/", places.LookAtPlace.as_view(), name="look_at_place"),
    path("operations/", operations.Operations.as_view(), name="operations"),
    path(
        "operations/<uuid:operation_id>/",
        operations.OneOperation.as_view(),
        name="operation",
    ),
    path("operations/<uuid:operation_id>/events/", Events.as_view(), name="events"),
    path(
        "operations/<uuid:operation_id>/cancel/",
        operations.Cancel.as_view(),
        name="cancel",
    ),
    *(
        path(f"operations/<uuid:operation_id>/{act}/", view.as_view(), name=name)
        for act, name, view in (
            ("pause", "pause", operations.Pause),
            ("resume", "resume", operations.Resume),
            ("take-back", "take_back", operations.TakeBack),
        )
    ),
    path(
        "operations/<uuid:operation_id>/retry/",
        operations.Retry.as_view(),
        name="retry",
    ),
    path(
        "operations/<uuid:operation_id>/dismiss/",
        operations.Dismiss.as_view(),
        name="dismiss",
    ),
    path("checks/<uuid:check_id>/", checks.Check.as_view(), name="check"),
    path("hosts/", hosts.Hosts.as_view(), name="hosts"),
    path(
        "hosts/<str:name>/accept-engine/",
        hosts.AcceptEngine.as_view(),
        name="accept_engine",
    ),
    path("discovery/modes/", discovery.Modes.as_view(), name="modes"),
    path("discovery/new", DropIn.as_view(), name="new"),
    path("discovery/new/", AlsoDropIn.as_view()),
    path("discovery/stores/", stores.Stores.as_view(), name="stores"),
    path("discovery/stores/<str:name>/", stores.Store.as_view(), name="store"),
    path("discovery/stores/<str:name>/look/", stores.Look.as_view(), name="look"),
    path("discovery/tokens/", discovery.Tokens.as_view(), name="tokens"),
    path("discovery/tokens/<uuid:token_id>/", discovery.Token.as_view(), name="token"),
    path(
        "discovery/tokens/<uuid:token_id>/burn/", discovery.Burn.as_view(), name="burn"
    ),
    path("schema/", Schema.as_view(), name="schema"),
    path("docs/", Docs.as_view(), name="docs"),
    re_path(r"^.*$", Nothing.as_view()),
]
