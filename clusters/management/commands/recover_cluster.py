"""Recover a cluster that has lost most of its members, from the command line."""

from argparse import Namespace
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.backups.restore import preview_listed_recovery
from clusters.management.base import ExitCode
from clusters.management.dry_runs import dry_run_exit_code, plan_lines, problems_json
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.management.restore_arguments import add_keep_revision
from clusters.management.restore_command import RestoreCommand
from clusters.management.snapshots import snapshot_table
from clusters.management.tables import format_table
from clusters.queries import OperationProgress, RecoveryView
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import recovery_notes, recovery_steps
from clusters.queries.backups.external import refuse_external_recovery
from clusters.queries.backups.recovery_preview import SurvivorView
from clusters.queries.lookup import find_optional_snapshot


class Command(RestoreCommand):
    """Saves the surviving data before it changes anything."""

    help = gettext_noop("Recover a cluster that has permanently lost its quorum.")
    examples = ("shop --dry-run", "shop --wait", "shop --hosts rack2 --wait")
    performs = actions.recover_cluster

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--confirm", metavar="NAME", help=_("the name again, as confirmation")
        )
        parser.add_argument(
            "--hosts",
            action="append",
            default=[],
            metavar="NAME",
            help=_("new host for members whose host is unreachable (repeatable)"),
        )
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("can_return, if members that still have data will not return"),
        )
        parser.add_argument(
            "--snapshot",
            metavar="ID",
            help=_("if no member has data: use the history of this snapshot"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("show the plan and what would be lost, and change nothing"),
        )
        add_keep_revision(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        refuse_external_recovery(args.name)
        hosts = [name for part in args.hosts for name in part.split(",") if name]
        snapshot = find_optional_snapshot(args.snapshot, self.actor.scope)
        found = preview_listed_recovery(args.name, hosts, snapshot)
        if all(problem.can_accept for problem in found.problems):
            self.lead_with_keys(
                args, found.keys_now, found.keys_afterwards, found.key_counts
            )
        notes = recovery_notes(found, raises=not args.keep_revision)
        if args.dry_run:
            return self._print_dry_run(args, found, notes)
        if not args.json:
            self._print_preview(found)
            self.report_client_notes(args, notes)
        question = _("Type %s to recreate all of its members: ")
        report_advisory(found.problems)  # before the question
        confirm = read_confirmation(self, args, args.name, question)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.recover_cluster(
                self.actor,
                args.name,
                confirm=confirm,
                accept=codes,
                hosts=hosts,
                snapshot=snapshot,
                shown=found.fingerprint if args.confirm is None else "",
                raise_revision=not args.keep_revision,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _print_dry_run(
        self, args: Namespace, found: RecoveryView, notes: tuple[str, ...]
    ) -> ExitCode:
        steps = recovery_steps(found)
        if args.json:
            plan = {"steps": list(map(asdict, steps)), "client_notes": notes}
            self.print_json(_as_json(found) | plan)
        else:
            headings = (_("MEMBER"), _("HOST"), _("DATA"), _("ENDPOINT"))
            for line in format_table([headings, *map(_member_row, found.members)]):
                self.print_line(line)
            self._print_preview(found)
            for line in (*notes, *plan_lines(steps, found.problems)):
                self.print_line(line)
        return dry_run_exit_code(found.problems)

    def _print_preview(self, found: RecoveryView) -> None:
        """Print the members with a new host or address, and the writes at risk."""
        for member in found.members:
            if member.goes_to:
                params = {
                    "name": member.name,
                    "old": member.host,
                    "new": member.goes_to,
                }
                self.print_line(
                    _("%(old)s is unreachable: %(name)s moves to %(new)s.") % params
                )
            elif member.new_address:
                self.print_line(
                    _("%(name)s gets the new address of its host: %(endpoint)s.")
                    % {"name": member.name, "endpoint": member.endpoint}
                )
        if found.lone_host:
            self.print_line(
                _("All members will then run on one machine: %s.") % found.lone_host
            )
        if all(problem.can_accept for problem in found.problems):
            for line in snapshot_table([found.snapshot]) if found.snapshot else ():
                self.print_line(line)
            for line in filter(None, (found.lost, found.risk)):
                self.print_line(line)
            self.print_line(_("Old data is kept for 7 days."))

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(_("%s is serving again.") % progress.cluster)
        report = queries.recovery_report(progress.cluster)
        if report is None:
            return
        self.print_line(report.saved)
        self.print_line(report.lost)
        for host in report.away:
            message = _(
                "%s is unreachable. Its old members will be stopped when it returns."
            )
            self.print_line(message % host)


def _member_row(member: SurvivorView) -> tuple[str, ...]:
    data = _("unreachable") if member.has_data else _("missing")
    if member.answers:
        data = _("intact, revision %(revision)s") % {"revision": member.revision}
    elif member.is_left:
        data = _("intact")
    elif member.is_damaged:
        data = _("damaged")
    return member.name, member.host, data, member.endpoint


def _as_json(found: RecoveryView) -> dict[str, Any]:
    """Serialize the preview without its internal fields."""
    data = {**asdict(found), "problems": problems_json(found.problems)}
    return {k: value for k, value in data.items() if k not in {"request", "places"}}
