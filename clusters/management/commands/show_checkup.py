"""Show a cluster's check-up on the command line."""

from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.core.cluster_finding import Severity
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.next_step import further_remedy_lines
from clusters.queries.checkup.report import CheckupReport, checkup_report


class Command(PanelCommand):
    """Prints the open items in full, and one line for each other result."""

    help = gettext_noop("Show the risks of a cluster and how to fix them.")
    examples = ("shop", "shop --check")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--check",
            action="store_true",
            help=_("exit with 5 if a warning or critical item is open"),
        )

    def run(self, args: Namespace) -> ExitCode:
        report = checkup_report(args.name)
        if args.json:
            self.print_json(asdict(report))
        else:
            for line in _lines(report):
                self.print_line(line)
        has_risks = any(item.severity != Severity.INFO for item in report.open_items)
        return ExitCode.UNHEALTHY if args.check and has_risks else ExitCode.DONE


def _lines(report: CheckupReport) -> Iterator[str]:
    for item in report.open_items:
        yield f"[{item.severity_label}] {item.title} ({item.code})"
        yield from (f"  {line}" for line in (*item.evidence, item.fix))
        yield from (f"    {command}" for command in item.commands)
        yield from (f"  {line}" for line in further_remedy_lines(item.remedies))
        yield ""
    for item in report.dismissed_items:
        yield _("Dismissed by %(user)s on %(date)s: %(title)s") % {
            "user": item.dismissed_by,
            "date": f"{item.dismissed_at:%Y-%m-%d}",
            "title": f"{item.title} ({item.code})",
        }
    for rule in report.unchecked:
        yield _("Not checked: %(topic)s. %(reason)s") % asdict(rule)
    if report.passed:
        yield _("Passed: %s") % _(", ").join(rule.topic for rule in report.passed)
        yield from (line for rule in report.passed for line in rule.evidence)
