"""Change a cluster's automation settings from the command line."""

from argparse import Namespace
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions import Actor
from clusters.core.quantities import DAY, MINUTE
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.durations import NEVER, interval
from clusters.models.operation import Via


class Command(PanelCommand):
    """Changes only the settings that are given."""

    help = gettext_noop("Change a cluster's automatic repair and maintenance.")
    examples = ("shop --replace-after 15m", "shop --repair off")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--repair",
            choices=("on", "off"),
            help=_("resume or pause automatic repair"),
        )
        parser.add_argument(
            "--replace-after",
            type=interval(MINUTE),
            metavar="MINUTES",
            help=_("minutes before a lost member is replaced, or `never`"),
        )
        parser.add_argument(
            "--free-space",
            type=interval(DAY),
            metavar="DAYS",
            help=_("days between compaction and defragmentation runs, or `never`"),
        )

    def run(self, args: Namespace) -> ExitCode:
        changes: dict[str, Any] = {}
        if args.repair:
            changes["hands_off"] = args.repair == "off"
        for name, value in (
            ("replace_after", args.replace_after),
            ("free_space_days", args.free_space),
        ):
            if value is not None:
                changes[name] = None if value == NEVER else value
        if not changes:
            raise CommandError(
                _("Specify a change: --repair, --replace-after or --free-space."),
                returncode=ExitCode.BAD_INPUT,
            )
        actor = Actor(user=None, via=Via.COMMAND)
        actions.change_cluster(actor, args.name, changes)
        page = queries.cluster_page(args.name)
        if args.json:
            self.print_json(asdict(page))
            return ExitCode.DONE
        is_paused = page.hands_off
        self.print_line(
            _("Automatic repair is paused")
            if is_paused
            else _("Automatic repair is on")
        )
        after = page.replace_after
        self.print_line(
            _("Lost members are replaced after %s min") % after
            if after
            else _("Lost members are replaced only on request")
        )
        if days := page.free_space_days:
            self.print_line(
                _("Compaction and defragmentation run every %s days") % days
            )
        return ExitCode.DONE
