"""URL patterns of the REST API."""

import re
from collections.abc import Iterator

from django.urls import URLPattern, path, re_path
from django.views import View

from clusters.api.docs import Docs, Schema
from clusters.api.events import Events
from clusters.api.views import (
    accounts,
    alerts,
    analyses,
    applications,
    audit,
    authentication,
    automatic_maintenance,
    certificate_expiry,
    certificates,
    channels,
    checks,
    checkup,
    client_example,
    clone,
    cluster_metrics,
    cluster_takeover,
    clusters,
    commands,
    credentials,
    destination_repair,
    destinations,
    disconnect,
    discovery,
    drain,
    drills,
    external_connection,
    hosts,
    import_export,
    keyspace,
    logs,
    maintenance,
    members,
    migration,
    operations,
    point_in_time_restore,
    prometheus,
    restore_commands,
    rollouts,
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


def _under(prefix: str, *routes: tuple[str, type[View], str]) -> Iterator[URLPattern]:
    """Yield a pattern for each route: the rest of its path, its view and its name."""
    for rest, view, name in routes:
        yield path(prefix + rest, view.as_view(), name=name)


_ROUTES = [
    path("clusters/", clusters.Clusters.as_view(), name="clusters"),
    path("clusters/import/", import_export.Import.as_view(), name="import"),
    path("clusters/<str:name>/", clusters.Cluster.as_view(), name="cluster"),
    *members.action_routes(CLUSTER_ACTIONS),
    *accounts.routes(),
    *alerts.routes(),
    *analyses.routes(),
    *audit.routes(),
    *authentication.routes(),
    *checkup.routes(),
    *channels.routes(),
    *drills.routes(),
    *keyspace.routes(),
    *migration.routes(),
    *commands.routes(),
    *_under(
        "clusters/<str:name>/",
        ("adopt/", clusters.Adopt, "adopt_members"),
        ("disconnect/", disconnect.Disconnect, "disconnect_cluster"),
        ("take-over/", cluster_takeover.TakeOverCluster, "take_over_cluster"),
        ("protection/", clusters.Protection, "protection"),
        ("accept-id/", clusters.AcceptId, "accept_id"),
        ("accept-size/", clusters.AcceptSize, "accept_size"),
        ("credentials/", credentials.ClusterCredentials, "cluster_login"),
        ("applications/", applications.Applications, "applications"),
        ("ca/", certificates.Ca, "ca"),
        ("certificates/", certificates.Certificates, "certificates"),
        ("certificates/<str:serial>/", certificates.Certificate, "certificate"),
        (
            "certificates/<str:serial>/revoke/",
            certificates.Revoke,
            "revoke_certificate",
        ),
        (
            "member-certificates/",
            certificate_expiry.MemberCertificates,
            "member_certificates",
        ),
        ("maintenance/", maintenance.Maintenance, "maintenance"),
        ("logs/", logs.Logs, "logs"),
        ("space/", clusters.Space, "space"),
        ("metrics/", cluster_metrics.ClusterMetrics, "cluster_metrics"),
        ("example/", client_example.ClientExample, "client_example"),
        ("export/", import_export.Export, "export"),
        ("snapshots/", snapshots.ClusterSnapshots, "cluster_snapshots"),
        ("snapshots/schedule/", snapshots.Schedule, "snapshot_schedule"),
        ("clone/", clone.Clone, "clone_cluster"),
        ("restore/", point_in_time_restore.PointInTimeRestore, "restore_cluster"),
        ("restore-window/", snapshots.RestoreWindow, "restore_window"),
        ("undo-restore/", snapshots.UndoRestore, "undo_restore"),
        ("recover/", snapshots.Recover, "recover_cluster"),
        ("repair-commands/", restore_commands.RepairCommands, "repair_commands"),
        ("connection/", external_connection.Connection, "connection"),
    ),
    path(
        "external-clusters/",
        external_connection.ExternalClusters.as_view(),
        name="external_clusters",
    ),
    *_under(
        "clusters/<str:name>/snapshots/<uuid:snapshot_id>/",
        ("comparison/", snapshot_keys.Comparison, "compare_snapshot"),
        ("diff/", snapshot_keys.Diff, "diff_snapshot_key"),
        ("restore-keys/", snapshot_keys.RestoreKeys, "restore_keys"),
    ),
    path("snapshots/", snapshot_upload.Snapshots.as_view(), name="snapshots"),
    *_under(
        "snapshots/<uuid:snapshot_id>/",
        ("", snapshots.Snapshot, "snapshot"),
        ("file/", snapshots.Download, "snapshot_file"),
        ("verify/", snapshots.Verify, "prove_snapshot"),
        ("restore/", snapshots.Restore, "restore_snapshot"),
        ("restore-commands/", restore_commands.RestoreCommands, "restore_commands"),
        ("fetch/", destinations.Fetch, "fetch_snapshot"),
    ),
    path("destinations/", destinations.Destinations.as_view(), name="places"),
    *_under(
        "destinations/<str:name>/",
        ("", destinations.DestinationDetail, "place"),
        ("key-approval/", destinations.KeyApproval, "place_approval"),
        ("archive-approval/", destinations.ArchiveApproval, "place_archive_approval"),
        ("repair/", destination_repair.RepairDestination, "place_repair"),
        ("check/", destinations.SyncDestination, "look_at_place"),
    ),
    path("operations/", operations.Operations.as_view(), name="operations"),
    *_under(
        "operations/<uuid:operation_id>/",
        ("", operations.OneOperation, "operation"),
        ("events/", Events, "events"),
        ("cancel/", operations.Cancel, "cancel"),
        ("pause/", operations.Pause, "pause"),
        ("resume/", operations.Resume, "resume"),
        ("roll-back-member/", operations.RollBackMember, "take_back"),
        ("retry/", operations.Retry, "retry"),
        ("dismiss/", operations.Dismiss, "dismiss"),
    ),
    path("checks/<uuid:check_id>/", checks.Check.as_view(), name="check"),
    path("hosts/", hosts.Hosts.as_view(), name="hosts"),
    *_under(
        "hosts/<str:name>/",
        ("", hosts.HostDetail, "host"),
        ("check/", hosts.CheckHost, "check_host"),
        ("drain/", drain.DrainHost, "drain_host"),
        ("accept-engine/", hosts.AcceptEngine, "accept_engine"),
    ),
    *rollouts.routes(),
    *automatic_maintenance.routes(),
    path("takeover/", takeover.PanelTakeover.as_view(), name="takeover"),
    path("ssh-key/", hosts.SshKey.as_view(), name="ssh_key"),
    *_under(
        "discovery/",
        ("modes/", discovery.Modes, "modes"),
        ("stores/", stores.Stores, "stores"),
        ("stores/<str:name>/", stores.Store, "store"),
        ("stores/<str:name>/check/", stores.CheckStore, "look"),
        ("tokens/", discovery.Tokens, "tokens"),
        ("tokens/<uuid:token_id>/", discovery.Token, "token"),
        ("tokens/<uuid:token_id>/revoke/", discovery.Revoke, "burn"),
    ),
    path("discovery/new", NewDiscoveryUrl.as_view(), name="new"),
    path("discovery/new/", NewDiscoveryUrlAlias.as_view()),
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
