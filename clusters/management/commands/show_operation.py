"""Show an operation with its steps and log on the command line."""

import math
import uuid
from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management import durations
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.drill_lines import report_json, report_lines
from clusters.management.progress import NullDisplay, follow_operation
from clusters.management.progress_display import LineDisplay
from clusters.management.tables import format_table, membership_table
from clusters.models.operation import OperationState
from clusters.queries import EventLine, OperationProgress
from clusters.queries.backups.drill_reports import operation_drill
from clusters.queries.codes import translate_code
from clusters.queries.lookup import find_operation
from clusters.queries.operations.progress import StepLine
from clusters.queries.step_titles import format_step


class Command(PanelCommand):
    """Only with `--follow` does the exit code depend on the operation's result."""

    help = gettext_noop("Show an operation with its steps and log.")
    examples = ("shop", "1f3a9c2e --follow")
    access = AccessLevel.VIEW
    token_scope = TokenScope.OPERATION

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "operation", help=_("operation ID, ID prefix, or cluster name")
        )
        parser.add_argument(
            "-f",
            "--follow",
            action="store_true",
            help=_("print new log lines until the operation ends or pauses"),
        )
        parser.add_argument(
            "--timeout",
            type=durations.seconds,
            default=math.inf,
            metavar="S",
            help=_("maximum seconds to follow (default: no limit)"),
        )

    def run(self, args: Namespace) -> ExitCode:
        operation_id = find_operation(args.operation, scope=self.actor.scope)
        progress = queries.operation_progress(operation_id)
        display = NullDisplay() if args.json else LineDisplay(self.stdout)
        if not args.json:
            self._print_heading(progress)
        if args.follow:
            follow_operation(operation_id, display, args.timeout)
            progress = queries.operation_progress(operation_id)
        if args.json:
            log = [asdict(line) for line in _read_log(operation_id)]
            data = {"operation": progress.id, **asdict(progress), "log": log}
            self.print_json(data | report_json(progress))
        else:
            if not args.follow:
                display.show(progress, tuple(_read_log(operation_id)))
            self._print_result(progress)
        return _exit_code(progress) if args.follow else ExitCode.DONE

    def _print_heading(self, progress: OperationProgress) -> None:
        self.print_line(progress.title)
        self.print_line(_("operation %s") % progress.id)
        values = {"who": progress.actor, "when": f"{progress.created_at:%F %T}"}
        self.print_line(_("Requested by %(who)s at %(when)s UTC.") % values)
        self.print_line()

    def _print_result(self, progress: OperationProgress) -> None:
        if progress.steps:
            headings = (_("STEP"), _("HOST"), _("STATE"), _("DURATION"), _("MESSAGE"))
            rows = [headings, *map(_step_row, progress.steps)]
            self.print_table(["", *format_table(rows)])
        if progress.membership:
            self.print_line("\n".join(["", *membership_table(progress.membership)]))
        self.print_line()
        self.print_line(_("State: %s") % translate_code(progress.condition))
        if drill := operation_drill(progress):
            self.print_line("\n".join(report_lines(drill)))
        evidence = (f"  | {line}" for line in progress.evidence)
        details = (progress.explanation, progress.how_far, progress.advice, *evidence)
        for line in filter(None, details):
            self.print_line(line)
        if progress.error_code:
            self.print_line(_("Error code: %(code)s") % {"code": progress.error_code})


def _read_log(operation_id: uuid.UUID) -> Iterator[EventLine]:
    last = 0
    while page := queries.events_after(operation_id, last):
        yield from page
        last = page[-1].number


def _step_row(step: StepLine) -> tuple[str, ...]:
    title, duration = format_step(step.kind, step.target), "-"
    if step.started_at and step.finished_at:
        duration = f"{(step.finished_at - step.started_at).total_seconds():.1f} s"
    return (
        _("Rollback: %s") % title if step.rollback else title,
        step.host or "-",
        translate_code(step.state),
        duration,
        " ".join(step.message.split()),
    )


def _exit_code(progress: OperationProgress) -> ExitCode:
    """Return the same code as `--wait`."""
    if not progress.is_over:
        return ExitCode.TIMED_OUT
    has_succeeded = progress.state == OperationState.SUCCEEDED
    return ExitCode.DONE if has_succeeded else ExitCode.FAILED
