"""Show or change the snapshot schedule and retention from the command line."""

from argparse import BooleanOptionalAction, Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.submission import AccessLevel
from clusters.core.quantities import HOUR
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.durations import NEVER, interval, whole_seconds
from clusters.management.prompts import add_accept
from clusters.queries import ScheduleView
from clusters.queries.backups.schedules import describe_uploads

_FIELDS = ("hourly", "daily", "weekly", "continuous", "window_hours", "upload_seconds")


class Command(PanelCommand):
    """Applies any given changes, then prints the schedule."""

    help = gettext_noop("Show or change the snapshot schedule and retention.")
    examples = (
        "shop",
        "shop --every 1h --daily 14",
        "shop --continuous",
        "shop --every never",
    )
    performs = actions.change_schedule

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--every",
            type=interval(HOUR),
            metavar="HOURS",
            help=_("hours between snapshots, or `never`"),
        )
        for name, text in (
            ("hourly", _("keep one snapshot for each of the last N hours")),
            ("daily", _("keep one snapshot for each of the last N days")),
            ("weekly", _("keep one snapshot for each of the last N weeks")),
        ):
            parser.add_argument(f"--{name}", type=int, metavar="N", help=text)
        parser.add_argument(
            "--continuous",
            action=BooleanOptionalAction,
            help=_("record every change, including short-lived secrets"),
        )
        parser.add_argument(
            "--window",
            dest="window_hours",
            type=interval(HOUR),
            metavar="HOURS",
            help=_("hours of changes to keep"),
        )
        parser.add_argument(
            "--upload-interval",
            dest="upload_seconds",
            type=whole_seconds,
            metavar="SECONDS",
            help=_("seconds between uploads of the change log, from 4 to 600"),
        )
        add_accept(parser)

    def required_access(self, args: Namespace) -> AccessLevel | None:
        given = (getattr(args, name) for name in ("every", *_FIELDS))
        return AccessLevel.VIEW if set(given) == {None} else self.access

    def run(self, args: Namespace) -> ExitCode:
        changes: dict[str, int | None] = {
            name: getattr(args, name)
            for name in _FIELDS
            if getattr(args, name) is not None
        }
        if args.window_hours == NEVER:
            changes |= {"window_hours": None, "continuous": False}
        if args.every is not None:
            changes["hours"] = None if args.every == NEVER else args.every
        if changes:
            actions.change_schedule(self.actor, args.name, changes, accept=args.accept)
        found = queries.snapshot_schedule(args.name)
        if args.json:
            self.print_json(asdict(found))
        else:
            self.print_line(_describe_schedule(found))
        return ExitCode.DONE


def _describe_schedule(found: ScheduleView) -> str:
    if found.hours is None:
        text = _("Snapshots are taken only on request, and none is deleted.")
        return f"{text} {_('Continuous backup is off.')}"
    text = _(
        "A snapshot is taken every %(hours)s h. Retention: %(hourly)s hourly, "
        "%(daily)s daily and %(weekly)s weekly."
    )
    if found.continuous:
        text += " " + _("Every change is recorded, and kept for %(window_hours)s h.")
    uploads = describe_uploads(found) if found.continuous else ""
    return f"{text % asdict(found)} {uploads}".rstrip()
