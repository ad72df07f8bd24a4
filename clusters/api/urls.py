"""URL patterns of the REST API."""

import re
from collections.abc import Iterator

from django.urls import URLPattern, path, re_path

from clusters.api.docs import Docs, Schema
from clusters.api.events import Events
from clusters.api.views import (
    accounts,
    alerts,
    audit,
    authentication,
    certificate_expiry,
    certificates,
    channels,
    checks,
    checkup,
    cluster_metrics,
    cluster_takeover,
    clusters,
    commands,
    credentials,
    destinations,
    discovery,
    drain,
    external_connection,
    hosts,
    import_export,
    keyspace,
    logs,
    maintenance,
    members,
    operations,
    prometheus,
    restore_commands,
    snapshot_keys,
    snapshot_upload,
    snapshots,
    stores,
    takeover,
)
from clusters.api.views.discovery_url import NewDiscoveryUrl, NewDiscoveryUrlAlias
from clusters.api.views.not_found import NotFoundView
from clusters.core.members.cluster_actions import CLUSTER_ACTIONS
from clusters.core.old_names import OLD_ROUTES

app_name = "api"

_ROUTES = [
    path("clusters/", clusters.Clusters.as_view(), name="clusters"),
    path("clusters/import/", import_export.Import.as_view(), name="import"),
    path("clusters/<str:name>/", clusters.Cluster.as_view(), name="cluster"),
    *members.action_routes(CLUSTER_ACTIONS),
    *accounts.routes(),
    *alerts.routes(),
    *audit.routes(),
    *authentication.routes(),
    *checkup.routes(),
    *channels.routes(),
    *keyspace.routes(),
    *commands.routes(),
    path("clusters/<str:name>/adopt/", clusters.Adopt.as_view(), name="adopt_members"),
    path(
        "clusters/<str:name>/take-over/",
        cluster_takeover.TakeOverCluster.as_view(),
        name="take_over_cluster",
    ),
    path(
        "clusters/<str:name>/accept-id/", clusters.AcceptId.as_view(), name="accept_id"
    ),
    path(
        "clusters/<str:name>/credentials/",
        credentials.ClusterCredentials.as_view(),
        name="cluster_login",
    ),
    path("clusters/<str:name>/ca/", certificates.Ca.as_view(), name="ca"),
    *(
        path(f"clusters/<str:name>/certificates/{rest}", view.as_view(), name=name)
        for rest, name, view in (
            ("", "certificates", certificates.Certificates),
            ("<str:serial>/", "certificate", certificates.Certificate),
            ("<str:serial>/revoke/", "revoke_certificate", certificates.Revoke),
        )
    ),
    path(
        "clusters/<str:name>/member-certificates/",
        certificate_expiry.MemberCertificates.as_view(),
        name="member_certificates",
    ),
    path(
        "clusters/<str:name>/maintenance/",
        maintenance.Maintenance.as_view(),
        name="maintenance",
    ),
    path("clusters/<str:name>/logs/", logs.Logs.as_view(), name="logs"),
    path("clusters/<str:name>/space/", clusters.Space.as_view(), name="space"),
    path(
        "clusters/<str:name>/metrics/",
        cluster_metrics.ClusterMetrics.as_view(),
        name="cluster_metrics",
    ),
    path("clusters/<str:name>/export/", import_export.Export.as_view(), name="export"),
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
    path(
        "clusters/<str:name>/connection/",
        external_connection.Connection.as_view(),
        name="connection",
    ),
    path(
        "external-clusters/",
        external_connection.ExternalClusters.as_view(),
        name="external_clusters",
    ),
    path(
        "clusters/<str:name>/snapshots/<uuid:snapshot_id>/comparison/",
        snapshot_keys.Comparison.as_view(),
        name="compare_snapshot",
    ),
    path(
        "clusters/<str:name>/snapshots/<uuid:snapshot_id>/diff/",
        snapshot_keys.Diff.as_view(),
        name="diff_snapshot_key",
    ),
    path(
        "clusters/<str:name>/snapshots/<uuid:snapshot_id>/restore-keys/",
        snapshot_keys.RestoreKeys.as_view(),
        name="restore_keys",
    ),
    path("snapshots/", snapshot_upload.Snapshots.as_view(), name="snapshots"),
    path(
        "snapshots/<uuid:snapshot_id>/", snapshots.Snapshot.as_view(), name="snapshot"
    ),
    path(
        "snapshots/<uuid:snapshot_id>/file/",
        snapshots.Download.as_view(),
        name="snapshot_file",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/verify/",
        snapshots.Verify.as_view(),
        name="prove_snapshot",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore/",
        snapshots.Restore.as_view(),
        name="restore_snapshot",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/restore-commands/",
        restore_commands.RestoreCommands.as_view(),
        name="restore_commands",
    ),
    path(
        "snapshots/<uuid:snapshot_id>/fetch/",
        destinations.Fetch.as_view(),
        name="fetch_snapshot",
    ),
    path("destinations/", destinations.Destinations.as_view(), name="places"),
    path(
        "destinations/<str:name>/",
        destinations.DestinationDetail.as_view(),
        name="place",
    ),
    path(
        "destinations/<str:name>/key-approval/",
        destinations.KeyApproval.as_view(),
        name="place_approval",
    ),
    path(
        "destinations/<str:name>/archive-approval/",
        destinations.ArchiveApproval.as_view(),
        name="place_archive_approval",
    ),
    path(
        "destinations/<str:name>/check/",
        destinations.SyncDestination.as_view(),
        name="look_at_place",
    ),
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
        path(f"operations/<uuid:operation_id>/{action}/", view.as_view(), name=name)
        for action, name, view in (
            ("pause", "pause", operations.Pause),
            ("resume", "resume", operations.Resume),
            ("roll-back-member", "take_back", operations.RollBackMember),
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
    path("hosts/<str:name>/", hosts.HostDetail.as_view(), name="host"),
    path("hosts/<str:name>/check/", hosts.CheckHost.as_view(), name="check_host"),
    path("hosts/<str:name>/drain/", drain.DrainHost.as_view(), name="drain_host"),
    path("takeover/", takeover.PanelTakeover.as_view(), name="takeover"),
    path("ssh-key/", hosts.SshKey.as_view(), name="ssh_key"),
    path(
        "hosts/<str:name>/accept-engine/",
        hosts.AcceptEngine.as_view(),
        name="accept_engine",
    ),
    path("discovery/modes/", discovery.Modes.as_view(), name="modes"),
    path("discovery/new", NewDiscoveryUrl.as_view(), name="new"),
    path("discovery/new/", NewDiscoveryUrlAlias.as_view()),
    path("discovery/stores/", stores.Stores.as_view(), name="stores"),
    path("discovery/stores/<str:name>/", stores.Store.as_view(), name="store"),
    path(
        "discovery/stores/<str:name>/check/", stores.CheckStore.as_view(), name="look"
    ),
    path("discovery/tokens/", discovery.Tokens.as_view(), name="tokens"),
    path("discovery/tokens/<uuid:token_id>/", discovery.Token.as_view(), name="token"),
    path(
        "discovery/tokens/<uuid:token_id>/revoke/",
        discovery.Revoke.as_view(),
        name="burn",
    ),
    path("prometheus/targets/", prometheus.Targets.as_view(), name="targets"),
    path("schema/", Schema.as_view(), name="schema"),
    path("docs/", Docs.as_view(), name="docs"),
]


def _old_routes() -> Iterator[URLPattern]:
    """Serve each old path with the view of its current one."""
    parameter = re.compile(r"<\w+:(\w+)>")
    by_path = {parameter.sub(r"{\1}", str(each.pattern)): each for each in _ROUTES}
    for old, current in OLD_ROUTES.items():
        route = by_path[current.path]
        converters = {m[1]: m[0] for m in parameter.finditer(str(route.pattern))}
        yield path(old.format(**converters), route.callback, name=f"old_{route.name}")


urlpatterns = [*_ROUTES, *_old_routes(), re_path("^", NotFoundView.as_view())]
