"""Read-only queries shared by the web UI, admin site, REST API and commands.

They return frozen view dataclasses with messages in the active language.
"""

from typing import TYPE_CHECKING

from clusters.compat.lazy_exports import export_on_use

if TYPE_CHECKING:
    from clusters.queries.backups.destinations import (
        DestinationRow,
        destination_list,
        destination_row,
        is_on_one_machine,
    )
    from clusters.queries.backups.drill_results import drill_history, weekly_drill_bytes
    from clusters.queries.backups.recovery_preview import RecoveryView, preview_recovery
    from clusters.queries.backups.recovery_reports import (
        RecoveryReport,
        recovery_report,
    )
    from clusters.queries.backups.schedules import (
        ScheduleView,
        preview_schedule,
        snapshot_schedule,
    )
    from clusters.queries.backups.snapshots import (
        SnapshotRow,
        SnapshotTotal,
        VerificationView,
        cluster_uuid,
        last_verification,
        snapshot_list,
        snapshot_row,
        snapshot_total,
    )
    from clusters.queries.backups.undo import PreRestoreView, pre_restore_view
    from clusters.queries.cluster_rows import (
        ClusterRow,
        cluster_options,
        cluster_row,
        container_settings,
    )
    from clusters.queries.clusters.credentials import (
        CredentialsView,
        cluster_credentials,
    )
    from clusters.queries.clusters.detail import (
        ClusterPage,
        cluster_members,
        cluster_page,
    )
    from clusters.queries.clusters.overviews import (
        Overview,
        OverviewRow,
        cluster_list,
        overview,
    )
    from clusters.queries.clusters.space import (
        DatabaseSpace,
        SizeSample,
        database_space,
    )
    from clusters.queries.discovery.modes import (
        GridCell,
        ModeCard,
        mode_cards,
        mode_grid,
    )
    from clusters.queries.discovery.resources import discovery_resources, public_service
    from clusters.queries.discovery.stores import (
        StorePage,
        StoreRow,
        store_list,
        store_page,
    )
    from clusters.queries.discovery.tokens import (
        RegistrationRow,
        TokenRow,
        token_list,
        token_row,
    )
    from clusters.queries.hosts.detail import HostPage, host_page
    from clusters.queries.hosts.status import (
        HostView,
        host_list,
        host_view,
        operation_hosts,
        panel_public_key,
    )
    from clusters.queries.members.change_requests import ChangeRequest
    from clusters.queries.members.changes import MemberChange, member_change
    from clusters.queries.members.replace import Replacement, preview_replacement
    from clusters.queries.members.rows import MemberRow
    from clusters.queries.operations.failures import Failures, open_failures
    from clusters.queries.operations.progress import (
        EventLine,
        OperationProgress,
        events_after,
        operation_change_marker,
        operation_list,
        operation_progress,
    )
    from clusters.queries.provisioning.checks import (
        CheckView,
        check_for_plan,
        check_view,
    )
    from clusters.queries.provisioning.names import free_name, is_taken
    from clusters.queries.provisioning.previews import (
        ClusterEvaluation,
        PlanPreview,
        evaluate_cluster,
        preview_cluster,
        request_warnings,
    )
    from clusters.queries.provisioning.removals import RemovalView, preview_removal
    from clusters.queries.surroundings import ProvisioningEnvironment, load_environment

    # The names that earlier releases exported.
    EarlierView = PreRestoreView
    Judgement = ClusterEvaluation
    LoginView = CredentialsView
    PlaceRow = DestinationRow
    ProofView = VerificationView
    SizeThen = SizeSample
    Surroundings = ProvisioningEnvironment
    Wish = ChangeRequest
    change_of_schedule = preview_schedule
    check_of_plan = check_for_plan
    cluster_login = cluster_credentials
    earlier_data = pre_restore_view
    hosts_of = operation_hosts
    judge_cluster = evaluate_cluster
    last_proof = last_verification
    operation_mark = operation_change_marker
    place_list = destination_list
    place_row = destination_row
    places = discovery_resources
    recovery = preview_recovery
    removal_of = preview_removal
    replacement = preview_replacement
    surroundings = load_environment
    warnings_of = request_warnings

export_on_use(__name__)
