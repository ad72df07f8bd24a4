"""Recover a cluster that has lost most of its members, from the command line."""

from argparse import Namespace
from collections.abc import Sequence

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions import Actor
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.management.restore_arguments import add_keep_revision
from clusters.models.operation import Via
from clusters.queries import OperationProgress


class Command(OperationStartCommand):
    """Saves the surviving data before it changes anything."""

    help = gettext_noop("Recover a cluster that has permanently lost its quorum.")
    examples = ("shop --wait", "shop --hosts rack2 --wait")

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
        add_keep_revision(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        actor = Actor(user=None, via=Via.COMMAND)
        hosts = [name for part in args.hosts for name in part.split(",") if name]
        if not args.json:
            self._print_preview(args.name, hosts)
        question = _("Type %s to recreate all of its members: ")
        confirm = read_confirmation(self, args, args.name, question)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.recover_cluster(
                actor,
                args.name,
                confirm=confirm,
                accept=codes,
                hosts=hosts,
                raise_revision=not args.keep_revision,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _print_preview(self, name: str, hosts: Sequence[str]) -> None:
        """Print the members that move to another host, and the writes at risk."""
        found = queries.preview_recovery(name, hosts)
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
        if found.lone_host:
            self.print_line(
                _("All members will then run on one machine: %s.") % found.lone_host
            )
        if all(problem.can_accept for problem in found.problems):
            self.print_line(found.lost)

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
