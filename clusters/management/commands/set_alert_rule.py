"""Change or reset an alert rule from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.alerts import rule_table
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.alerts.rule_rows import alert_rule_row


class Command(PanelCommand):
    """Applies any given changes, then prints the rule."""

    help = gettext_noop("Change an alert rule for all clusters.")
    examples = (
        "quota_nearly_full --threshold 90% --hold 5m",
        "slow_peer_link --disable",
        "slow_disk --reset",
    )
    performs = actions.change_alert_rule

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("rule", help=_("name of the rule"))
        parser.add_argument(
            "--threshold",
            metavar="VALUE",
            help=_("a number in the rule's unit, or with a unit such as 250ms"),
        )
        parser.add_argument(
            "--hold",
            metavar="DURATION",
            help=_("how long the condition must last before the alert fires"),
        )
        parser.add_argument(
            "--repeat",
            metavar="DURATION",
            help=_("time between notifications while the alert fires"),
        )
        switch = parser.add_mutually_exclusive_group()
        switch.add_argument("--enable", action="store_true", help=_("turn the rule on"))
        switch.add_argument(
            "--disable", action="store_true", help=_("turn the rule off")
        )
        parser.add_argument(
            "--reset",
            action="store_true",
            help=_("restore the defaults, except for the settings given"),
        )

    def run(self, args: Namespace) -> ExitCode:
        given = {
            "threshold": args.threshold,
            "hold_seconds": args.hold,
            "repeat_seconds": args.repeat,
        }
        is_switched = args.enable or args.disable or args.reset
        actions.change_alert_rule(
            self.actor,
            args.rule,
            enabled=not args.disable if is_switched else None,
            **{name: v for name, v in given.items() if v is not None or args.reset},
        )
        rule = alert_rule_row(args.rule)
        if args.json:
            self.print_json(asdict(rule))
        else:
            self.print_table(rule_table([rule]))
        return ExitCode.DONE
