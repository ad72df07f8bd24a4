"""Create a silence from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.alerts import silence_table
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.alerts.silences import silence_row


class Command(PanelCommand):
    """Requires --all to match every alert, so that an empty variable cannot."""

    help = gettext_noop("Suppress the notifications of matching alerts for a time.")
    examples = (
        '--host m1 --duration 2h --comment "kernel update"',
        "--cluster shop --rule slow_disk --duration 1d",
        '--all --start "2030-01-31 22:00" --duration 90m',
    )
    performs = actions.create_silence

    def add_arguments(self, parser: CommandParser) -> None:
        for flag, metavar, text in (
            ("--rule", "RULE", _("only those of this rule")),
            ("--cluster", "NAME", _("only those of this cluster")),
            ("--host", "NAME", _("only those of this host")),
            ("--duration", "DURATION", _("how long it lasts, such as 30m or 2h")),
            ("--start", "TIME", _("when it starts, in UTC (default: now)")),
            ("--end", "TIME", _("when it ends, in UTC; instead of --duration")),
            ("--comment", "TEXT", _("why the alerts are silenced")),
        ):
            parser.add_argument(flag, default="", metavar=metavar, help=text)
        parser.add_argument("--all", action="store_true", help=_("match every alert"))

    def run(self, args: Namespace) -> ExitCode:
        if args.all == bool(args.rule or args.cluster or args.host):
            text = say("Give either --all, or any of a cluster, --rule and --host.")
            raise SpecError([Problem(field="all", code="invalid", text=text)])
        created = actions.create_silence(
            self.actor,
            rule=args.rule,
            cluster=args.cluster,
            host=args.host,
            comment=args.comment,
            starts_at=args.start,
            ends_at=args.end,
            duration=args.duration,
        )
        silence = silence_row(created.pk)
        if args.json:
            self.print_json(asdict(silence))
        else:
            self.print_table(silence_table([silence]))
        return ExitCode.DONE
