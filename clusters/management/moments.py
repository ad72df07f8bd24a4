"""The arguments with which the restore commands take a time or a revision."""

from argparse import Namespace
from dataclasses import asdict, replace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions.backups.rewind import preview_past_snapshot
from clusters.management.base import PanelCommand
from clusters.queries.backups.past_checks import Moment
from clusters.queries.backups.rewind import RewindPreview
from clusters.queries.lookup import find_history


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


def preview_moment(
    command: PanelCommand, args: Namespace
) -> tuple[str, Moment, RewindPreview]:
    """Describe the data; return the cluster's name, and the moment that was shown."""
    name, snapshot = find_history(args.snapshot, scope=command.actor.scope)
    moment = Moment(at=args.at or "", revision=args.at_revision, snapshot=snapshot)
    preview = preview_past_snapshot(command.actor, name, **asdict(moment))
    for note in () if args.json else preview.notes:
        command.print_line(note)
    if preview.requested_at:  # an age would move on
        moment = replace(moment, at=preview.requested_at.isoformat())
    return name, moment, preview
