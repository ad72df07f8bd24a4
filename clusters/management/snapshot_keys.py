"""What the commands that compare and restore single keys share."""

import uuid
from argparse import Namespace
from collections.abc import Callable, Sequence

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions.lookup import find_cluster
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.backups.key_comparison import SNAPSHOT_DOWNLOADING, ComparedKey
from clusters.core.errors import ConflictError, NotFoundError, Problem, SpecError
from clusters.core.text import say
from clusters.management.base import PanelCommand
from clusters.management.list_tables import SHORT_ID
from clusters.management.snapshots import add_snapshot_argument
from clusters.management.tables import format_table
from clusters.queries.backups.restore_validation import snapshot_cluster
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.lookup import find_snapshot, find_snapshot_to_restore
from clusters.queries.texts import translate

_DOWNLOAD_POLL_SECONDS = 2


def add_subject_arguments(parser: CommandParser) -> None:
    add_snapshot_argument(parser)
    parser.add_argument(
        "--cluster",
        metavar="NAME",
        help=_("the running cluster (default: the one of the snapshot)"),
    )


def find_subjects(
    command: PanelCommand, args: Namespace, *, is_restore: bool = False
) -> tuple[str, uuid.UUID]:
    """Return the cluster's name and the snapshot's ID; say which one a name selects."""
    find = find_snapshot_to_restore if is_restore else find_snapshot
    snapshot_id = find(args.snapshot, scope=command.actor.scope)
    snapshot = get_snapshot(snapshot_id)
    try:
        if args.cluster:
            require_token_scope(command.actor, TokenScope.CLUSTER, args.cluster)
            name = find_cluster(args.cluster).name
        else:
            name = snapshot_cluster(snapshot).name
    except NotFoundError as error:
        advised = say("{why} Choose a cluster with --cluster.", why=error.text)
        text = error.text if args.cluster else advised
        problem = Problem(field="cluster", code=error.code, text=text)
        raise SpecError([problem]) from error
    if args.snapshot == snapshot.cluster_name:
        taken_at = f"{snapshot.taken_at:%Y-%m-%d %H:%M:%S}"
        values = {"id": str(snapshot_id)[:SHORT_ID], "time": taken_at}
        command.print_error(_("Using snapshot %(id)s, taken at %(time)s UTC.") % values)
    return name, snapshot_id


def after_download[Result](
    command: PanelCommand, compare: Callable[[], Result]
) -> Result:
    """Repeat a comparison while its snapshot is being copied from a destination."""
    is_announced = False
    while True:
        try:
            return compare()
        except ConflictError as error:
            if error.code != SNAPSHOT_DOWNLOADING:
                raise
            if not is_announced:
                command.print_error(translate(error.text))
                is_announced = True
        command.terminal.wait(_DOWNLOAD_POLL_SECONDS)


def key_table(keys: Sequence[ComparedKey]) -> list[str]:
    if not keys:
        return []
    headings = (_("STATE"), _("SNAPSHOT"), _("CLUSTER"), _("KEY"))
    return format_table([headings, *map(_key_row, keys)])


def _key_row(key: ComparedKey) -> tuple[str, ...]:
    is_leased = key.has_live_lease or key.had_lease
    state = _("%s, has a lease") % key.state if is_leased else key.state
    sizes = (key.snapshot_size, key.live_size)
    return (
        _("%s, lease expired") % key.state if key.lease_expired else state,
        *("-" if size is None else f"{size} B" for size in sizes),
        key.key,
    )
