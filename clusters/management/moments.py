"""The arguments with which the restore commands take a time or a revision."""

import time
from argparse import Namespace
from collections.abc import Callable
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.core.backups.change_log import LOG_DOWNLOADING
from clusters.core.errors import ConflictError, NotFoundError
from clusters.management.base import PanelCommand
from clusters.queries.backups.point_in_time import PointInTimePreview, find_subject
from clusters.queries.backups.point_in_time_checks import Moment
from clusters.queries.lookup import find_history
from clusters.queries.texts import translate

_DOWNLOAD_POLL_SECONDS = 1


def add_moment_arguments(parser: CommandParser) -> None:
    moment = parser.add_mutually_exclusive_group()
    moment.add_argument(
        "--at",
        metavar="TIME",
        help=_("restore the data of this time: 14:05Z, '10m ago' or latest"),
    )
    moment.add_argument(
        "--at-revision",
        type=int,
        metavar="N",
        help=_("restore the data of this revision"),
    )


def has_moment(args: Namespace) -> bool:
    return args.at is not None or args.at_revision is not None


def names_history(command: PanelCommand, args: Namespace) -> bool:
    """Return whether the argument names a cluster, and not a snapshot or an upload."""
    name, snapshot = find_history(args.snapshot, scope=command.actor.scope)
    try:
        return not snapshot and bool(find_subject(name, "").cluster_uuid)
    except NotFoundError:  # only uploads have this name
        return False


def preview_moment(
    command: PanelCommand, args: Namespace
) -> tuple[str, Moment, PointInTimePreview]:
    """Return the cluster's name, the moment to request, and its preview."""
    name, snapshot = find_history(args.snapshot, scope=command.actor.scope)
    moment = Moment(at=args.at or "", revision=args.at_revision, snapshot=snapshot)
    moment = moment if has_moment(args) else moment.or_newest()
    choose = partial(preview_point_in_time, command.actor, name, **asdict(moment))
    preview = after_log_download(command, args, choose)
    if snapshot and not args.json:
        template = _(
            "Snapshot %s only selects the cluster's history. To restore that "
            "snapshot itself, leave out --at and --at-revision."
        )
        command.print_error(template % args.snapshot)
    if preview.requested_at:  # an age would move on
        moment = replace(moment, at=preview.requested_at.isoformat())
    return name, moment, preview


def after_log_download(
    command: PanelCommand, args: Namespace, choose: Callable[[], PointInTimePreview]
) -> PointInTimePreview:
    """With `--wait`, repeat while the change log is being copied from a destination."""
    deadline, announced = time.monotonic() + args.timeout, ""
    while True:
        try:
            return choose()
        except ConflictError as error:
            can_wait = args.wait and time.monotonic() < deadline
            if error.code != LOG_DOWNLOADING or not can_wait:
                raise
            if (text := translate(error.text)) != announced:
                command.print_error(announced := text)
        command.terminal.wait(_DOWNLOAD_POLL_SECONDS)


def print_notes(
    command: PanelCommand, args: Namespace, point_in_time: PointInTimePreview
) -> None:
    for note in () if args.json else point_in_time.notes:
        command.print_line(note)


def moment_json(point_in_time: PointInTimePreview) -> dict[str, Any]:
    """Serialize the preview without its internal fields."""
    return {
        n: v
        for n, v in asdict(point_in_time).items()
        if n not in {"is_live", "key_notes", "cautions"}
    }
