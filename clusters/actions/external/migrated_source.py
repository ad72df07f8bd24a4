"""Read the writes that a migration's source has received since its cut-over."""

from collections.abc import Collection

from clusters.actions.acceptance import require_accepted
from clusters.actions.key_requests import request_once
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, PanelError, Problem
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.migration.late_writes import (
    SourceCheck,
    history_replaced_error,
)
from clusters.core.migration.rules import (
    unchecked_users_warning,
    uncopied_users_warning,
)
from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.models import Cluster, ClusterMigration
from clusters.models.clusters.restores import read_cut_over_result
from clusters.models.external_clusters.late_writes import (
    get_checked_revision,
    store_check,
    store_resets,
    store_source_reset,
)
from clusters.queries.migration.views import get_migration, uncopied_write_warnings


def warn_of_uncopied_writes(actor: Actor, name: str, accept: Collection[str]) -> None:
    """Read the source for a last time, and warn of writes that the target lacks."""
    row, is_unread, user_warnings = get_migration(name), False, []
    if row.source and row.switched_at:
        try:
            check_source(name)
        except PanelError:
            is_unread = True
        else:
            user_warnings = _list_user_warnings(row.source, row.target)
    warnings = uncopied_write_warnings(name, is_unread=is_unread)
    require_accepted([*warnings, *user_warnings], accept)


def _list_user_warnings(source: Cluster, target: Cluster) -> list[Problem]:
    known = read_cut_over_result(target, StepKind.RECHECK_SOURCE).get("auth_revision")
    if known is None:  # releases before 0.6 stored none
        return []
    try:
        is_later = request_once(source, KeyRequest.USERS_CHANGED, bool, revision=known)
    except PanelError:
        return [unchecked_users_warning(source.name)]
    return [uncopied_users_warning(source.name)] if is_later else []


def check_source(name: str) -> ClusterMigration:
    """Return the migration with the source's writes until now."""
    row = get_migration(name)
    if row.switched_at is None:
        text = say("{name} has not been cut over yet.", name=row.source_name)
        raise ConflictError(text, code="not_switched")
    if row.source is None:
        text = say("{name} has been disconnected.", name=row.source_name)
        raise ConflictError(text, code="source_disconnected")
    store_resets(row)
    if row.is_source_reset:
        raise history_replaced_error(row.source_name, is_source=True)
    after, known = get_checked_revision(row), tuple(row.late_writes)
    check = request_once(
        row.source, KeyRequest.CHANGES, SourceCheck, revision=after, known=known
    )
    if check.revision < after:
        store_source_reset(row)
        raise history_replaced_error(row.source_name, is_source=True)
    store_check(row, check)
    return get_migration(name)
