"""Analyze a cluster from the command line."""

import time
from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.analysis import read_analysis, request_analysis
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management import durations
from clusters.management.analysis_lines import analysis_lines
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.operation_start import WAIT_SECONDS
from clusters.management.progress import (
    POLL_SECONDS,
    QUEUED_WARNING_SECONDS,
    explain_delay,
)
from clusters.models.analysis import NEW, AnalysisState
from clusters.queries.analysis import AnalysisView


class Command(PanelCommand):
    """Waits for the analysis, and prints its finding first."""

    help = gettext_noop("Show what fills a cluster, and what loads it.")
    examples = ("shop", "shop --snapshot none", "shop --compare-with previous")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--snapshot",
            default="",
            metavar="ID",
            help=_("read this snapshot, or: new, latest, none (default: by your role)"),
        )
        parser.add_argument(
            "--compare-with",
            default="",
            metavar="ID",
            help=_("show what grew since this snapshot, or: previous"),
        )
        parser.add_argument(
            "--prefix", default="", help=_("sample only the writes with this prefix")
        )
        parser.add_argument(
            "--timeout",
            type=durations.seconds,
            default=WAIT_SECONDS,
            metavar="S",
            help=_("maximum seconds to wait (default %(default)s)"),
        )

    def required_access(self, args: Namespace) -> AccessLevel:
        return AccessLevel.CHANGE if args.snapshot.lower() == NEW else AccessLevel.VIEW

    def run(self, args: Namespace) -> ExitCode:
        view = request_analysis(
            self.actor,
            args.name,
            snapshot=args.snapshot,
            compare_with=args.compare_with,
            prefix=args.prefix,
        )
        view = self._follow(view, args)
        if args.json:
            timed_out = {} if view.is_over else {"timed_out": True}
            self.print_json(view.as_json() | timed_out)
        else:
            self._print(view)
        if not view.is_over:
            return ExitCode.TIMED_OUT
        return ExitCode.FAILED if view.error else ExitCode.DONE

    def _print(self, view: AnalysisView) -> None:
        for line in analysis_lines(view.result):
            self.print_line(line)
        if view.error:
            self.print_error(view.error)
        elif not view.is_over:
            self.print_error(_("The analysis continues. Repeat the command to wait."))

    def _follow(self, view: AnalysisView, args: Namespace) -> AnalysisView:
        began, shown = time.monotonic(), {""}
        while not view.is_over and (waited := time.monotonic() - began) < args.timeout:
            if (
                not args.json
                and (line := _describe_progress(view, waited)) not in shown
            ):
                shown.add(line)
                self.print_error(line)
            self.terminal.wait(POLL_SECONDS)
            view = read_analysis(self.actor, view.cluster, view.id)
        return view


def _describe_progress(view: AnalysisView, waited: float) -> str:
    """Return a line that changes with each tenth of the work."""
    if view.state == AnalysisState.QUEUED and waited > QUEUED_WARNING_SECONDS:
        return explain_delay(_("No worker has started it yet."))
    stage = {
        "sampling": _("Sampling writes and clients"),
        "snapshot": _("Waiting for the snapshot"),
        "reading": _("Reading the snapshot"),
    }.get(view.stage)
    return f"[{int(view.progress * 10) / 10:4.0%}] {stage}" if stage else ""
