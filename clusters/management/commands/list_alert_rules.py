"""List the alert rules on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.alerts import rule_table
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.alerts.rule_rows import alert_rule_list


class Command(PanelCommand):
    """Prints one line per rule, with the settings in effect."""

    help = gettext_noop("List the alert rules and their settings.")
    examples = ("",)
    access = AccessLevel.VIEW
    token_scope = TokenScope.UNRESTRICTED

    def run(self, args: Namespace) -> ExitCode:
        rules = alert_rule_list()
        if args.json:
            self.print_json([asdict(rule) for rule in rules])
        else:
            self.print_table(rule_table(rules))
        return ExitCode.DONE
