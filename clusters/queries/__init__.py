"""Everything one may see; pages, admin site, REST and command line show the same.

Frozen views with sentences in the reader's language. Looking changes nothing.
"""

from clusters.queries.changes import MemberChange, member_change
from clusters.queries.checks import CheckView, check_of_plan, check_view
from clusters.queries.cluster_rows import (
    ClusterRow,
    cluster_list,
    cluster_options,
    cluster_row,
    container_settings,
)
from clusters.queries.clusters import ClusterPage, cluster_members, cluster_page
from clusters.queries.failures import Failures, open_failures
from clusters.queries.hosts import HostView, host_list, hosts_of
from clusters.queries.logins import LoginView, cluster_login
from clusters.queries.members import MemberRow
from clusters.queries.modes import GridCell, ModeCard, mode_cards, mode_grid
from clusters.queries.names import free_name, is_taken
from clusters.queries.operations import (
    EventLine,
    OperationProgress,
    events_after,
    operation_list,
    operation_mark,
    operation_progress,
)
from clusters.queries.overviews import Overview, OverviewRow, overview
from clusters.queries.places import places, public_service
from clusters.queries.previews import (
    Judgement,
    PlanPreview,
    judge_cluster,
    preview_cluster,
    warnings_of,
)
from clusters.queries.recovering import RecoveryView, recovery
from clusters.queries.recovery_reports import RecoveryReport, recovery_report
from clusters.queries.removals import RemovalView, removal_of
from clusters.queries.replacing import Replacement, replacement
from clusters.queries.snapshot_places import (
    PlaceRow,
    is_on_one_machine,
    place_list,
    place_row,
)
from clusters.queries.snapshot_schedules import (
    ScheduleView,
    change_of_schedule,
    snapshot_schedule,
)
from clusters.queries.snapshots import (
    ProofView,
    SnapshotRow,
    SnapshotTotal,
    cluster_uuid,
    last_proof,
    snapshot_list,
    snapshot_row,
    snapshot_total,
)
from clusters.queries.space import DatabaseSpace, SizeThen, database_space
from clusters.queries.stores import StorePage, StoreRow, store_list, store_page
from clusters.queries.surroundings import Surroundings, surroundings
from clusters.queries.tokens import (
    RegistrationRow,
    TokenRow,
    token_list,
    token_row,
)
from clusters.queries.undo import EarlierView, earlier_data
from clusters.queries.wishes import Wish

__all__ = [
    "CheckView",
    "ClusterPage",
    "ClusterRow",
    "DatabaseSpace",
    "EarlierView",
    "EventLine",
    "Failures",
    "GridCell",
    "HostView",
    "Judgement",
    "LoginView",
    "MemberChange",
    "MemberRow",
    "ModeCard",
    "OperationProgress",
    "Overview",
    "OverviewRow",
    "PlaceRow",
    "PlanPreview",
    "ProofView",
    "RecoveryReport",
    "RecoveryView",
    "RegistrationRow",
    "RemovalView",
    "Replacement",
    "ScheduleView",
    "SizeThen",
    "SnapshotRow",
    "SnapshotTotal",
    "StorePage",
    "StoreRow",
    "Surroundings",
    "TokenRow",
    "Wish",
    "change_of_schedule",
    "check_of_plan",
    "check_view",
    "cluster_list",
    "cluster_login",
    "cluster_members",
    "cluster_options",
    "cluster_page",
    "cluster_row",
    "cluster_uuid",
    "container_settings",
    "database_space",
    "earlier_data",
    "events_after",
    "free_name",
    "host_list",
    "hosts_of",
    "is_on_one_machine",
    "is_taken",
    "judge_cluster",
    "last_proof",
    "member_change",
    "mode_cards",
    "mode_grid",
    "open_failures",
    "operation_list",
    "operation_mark",
    "operation_progress",
    "overview",
    "place_list",
    "place_row",
    "places",
    "preview_cluster",
    "public_service",
    "recovery",
    "recovery_report",
    "removal_of",
    "replacement",
    "snapshot_list",
    "snapshot_row",
    "snapshot_schedule",
    "snapshot_total",
    "store_list",
    "store_page",
    "surroundings",
    "token_list",
    "token_row",
    "warnings_of",
]
