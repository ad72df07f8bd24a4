"""Drain a host from the command line."""

import time
from argparse import Namespace
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.drain import Drain, drain_host
from clusters.core.members.move_arguments import (
    DRAIN_HOSTS,
    WAIT_FOR_CLIENTS,
    parse_host_names,
)
from clusters.management.arguments import add_argument
from clusters.management.base import ExitCode
from clusters.management.dry_runs import problems_json
from clusters.management.member_changes import change_json, change_lines, move_lines
from clusters.management.progress import NullDisplay, follow_operation
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.management.provisioning import ProvisioningCommand
from clusters.models.operation import OperationState
from clusters.queries.advisory import report_advisory
from clusters.queries.members.drain import DrainPreview, DrainRequest, preview_drain
from clusters.queries.texts import translate


class Command(ProvisioningCommand):
    """Marks a host as drained and moves all its members to other hosts."""

    help = gettext_noop("Move all members off a host, and give it no new ones.")
    examples = ("m1 --dry-run", "m1 --to m4 --wait")
    performs = drain_host

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the host"))
        add_argument(parser, DRAIN_HOSTS)
        add_argument(parser, WAIT_FOR_CLIENTS)
        add_accept(parser)
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("print the plan and change nothing"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        request = DrainRequest(
            host=args.name,
            hosts=parse_host_names(args.to),
            wait_for_clients=args.wait_for_clients,
        )
        if args.dry_run:
            return self._show_preview(args, preview_drain(request))
        drain = with_accepted_warnings(
            self,
            args,
            lambda codes: drain_host(self.actor, request, accept=codes),
            _("Do it anyway? [y/N] "),
        )
        return (
            self._report_json(args, drain) if args.json else self._report(args, drain)
        )

    def _show_preview(self, args: Namespace, plan: DrainPreview) -> ExitCode:
        is_rejected = any(not problem.can_accept for problem in plan.problems)
        if args.json:
            self.print_json(_plan_json(plan))
        else:
            for change in (each for each in plan.changes if each.steps):
                self.print_line(f"{change.cluster}:")
                for line in change_lines(change, with_problems=False):
                    self.print_line(f"  {line}".replace("\n", "\n  "))
            for each in plan.running:
                self.print_line(_("%s: its members are already moving.") % each.cluster)
            for problem in report_advisory(plan.problems):
                self.print_line(f"{problem.code}: {translate(problem.text)}")
            for note in () if is_rejected else plan.notes:
                self.print_line(note)
            self.print_line(_("This was a dry run: %s is unchanged.") % plan.host)
        return ExitCode.BAD_INPUT if is_rejected else ExitCode.DONE

    def _report(self, args: Namespace, drain: Drain) -> ExitCode:
        for note in drain.plan.notes:
            self.print_line(note)
        for change in drain.plan.changes:
            for line in (*move_lines(change), *change.client_notes):
                self.print_line(f"{change.cluster}: {line}")
            self.client_notes += change.client_notes
        deadline = time.monotonic() + args.timeout
        codes = []
        for operation in drain.operations:
            args.timeout = max(deadline - time.monotonic(), 0.0)
            codes.append(self.report_operation(args, operation))
        return _worst(codes)

    def _report_json(self, args: Namespace, drain: Drain) -> ExitCode:
        deadline = time.monotonic() + args.timeout
        for operation in drain.operations if args.wait else ():
            follow_operation(operation.pk, NullDisplay(), deadline - time.monotonic())
        found = [queries.operation_progress(each.pk) for each in drain.operations]
        operations = [{"operation": each.id, **asdict(each)} for each in found]
        self.print_json(_plan_json(drain.plan) | {"operations": operations})
        if not args.wait:
            return ExitCode.DONE
        return _worst(
            [
                ExitCode.FAILED if each.is_over else ExitCode.TIMED_OUT
                for each in found
                if each.state != OperationState.SUCCEEDED
            ]
        )


def _worst(codes: list[ExitCode]) -> ExitCode:
    """Return the exit code for all operations; a failure outranks a timeout."""
    return min(filter(None, codes), default=ExitCode.DONE)


def _plan_json(plan: DrainPreview) -> dict[str, Any]:
    return {
        "host": plan.host,
        "drained": plan.is_drained,
        "clusters": [change_json(change) for change in plan.changes],
        "problems": problems_json(plan.problems),
        "notes": plan.notes,
    }
