"""Move an external cluster under management from the command line."""

from argparse import ArgumentTypeError, Namespace
from dataclasses import replace
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.migration.requests import (
    migrate_cluster,
    read_migration,
    rehearse_migration,
)
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.management.base import ExitCode
from clusters.management.host_checks import await_host_checks
from clusters.management.migration_lines import migration_lines
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.management.provisioning import ProvisioningCommand
from clusters.models.operation import OperationKind
from clusters.queries import OperationProgress
from clusters.queries.migration import summary


class Command(ProvisioningCommand):
    """Requires the flag of one step, so that no cut-over happens by mistake."""

    help = gettext_noop("Move an external cluster's data into a managed cluster.")
    examples = (
        "old --to shop --prepare --host m1 --wait",
        "old --to shop --rehearse --wait",
        "old --to shop --confirm shop --wait",
    )
    performs = migrate_cluster
    source = ""

    def add_arguments(self, parser: CommandParser) -> None:
        add = parser.add_argument
        add("name", metavar="source", help=_("name of the cluster to move"))
        add("--to", required=True, metavar="TARGET", help=_("the managed cluster"))
        step = parser.add_mutually_exclusive_group().add_argument
        step(
            "--prepare",
            action="store_true",
            help=_("step 1: create the target with the source's settings"),
        )
        step(
            "--rehearse",
            action="store_true",
            help=_("step 2: verify a copy, and predict the write pause"),
        )
        step("--confirm", metavar="TARGET", help=_("step 3: replace the target's data"))
        add(
            "--host",
            dest="hosts",
            action="append",
            default=[],
            metavar="NAME",
            help=_("with --prepare, a host of the target (repeatable)"),
        )
        add(
            "--client-ports",
            type=_parse_ports,
            default=(),
            metavar="P,P,P",
            help=_("with --confirm, a new client port for each member of the target"),
        )
        add_accept(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        _require_one_step(args)
        self.source, names = args.name, (args.name, args.to)
        if args.prepare:
            return self._prepare(args)
        if args.rehearse:
            return self.report_operation(args, rehearse_migration(self.actor, *names))
        given = {"confirm": args.confirm, "client_ports": args.client_ports}
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: migrate_cluster(self.actor, *names, accept=codes, **given),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _prepare(self, args: Namespace) -> ExitCode:
        if not args.hosts:
            await_host_checks()
        request = summary.propose_target(args.name, args.to)
        request = replace(request, hosts=tuple(args.hosts) or request.hosts)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.create_cluster(
                self.actor, replace(request, accept=(*request.accept, *codes))
            ),
        )
        args.host = args.hosts  # only this step offers another host
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        target = progress.cluster
        if progress.kind != OperationKind.CREATE:
            for line in migration_lines(self, read_migration(self.actor, target)):
                self.print_line(line)
            return
        super().print_success(progress)
        if advice := summary.describe_certificates(self.source, target):
            self.print_line(advice)
        words = (self.source, "--to", target, "--rehearse", "--wait")
        line = self.command_line("migrate_cluster", *words)
        self.print_line(_("To rehearse while the source serves: %s") % line)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        found, target = super().extra_json(progress), progress.cluster
        if progress.state not in self.expected_states:
            return found
        if progress.kind == OperationKind.CREATE:
            advice = summary.describe_certificates(self.source, target)
            return found | {"certificate_advice": advice}
        view = read_migration(self.actor, target)
        return found | {"migration": summary.summarize_migration(view)}


def _parse_ports(text: str) -> tuple[int, ...]:
    try:
        return tuple(map(int, text.split(",")))
    except ValueError:
        raise ArgumentTypeError(_("Use port numbers, separated by commas.")) from None


def _require_one_step(args: Namespace) -> None:
    if not (args.prepare or args.rehearse or args.confirm is not None):
        text = say(
            "A migration has three steps. Create the target with --prepare. Verify a "
            "copy and predict the write pause with --rehearse. Then stop all writers, "
            "and replace the target's data with --confirm {target}.",
            target=args.to[:60],
        )
        raise field_error("step", "step_required", text)
    if args.hosts and not args.prepare:
        raise field_error("host", "other_step", say("Only together with --prepare."))
    if args.client_ports and args.confirm is None:
        text = say("Only together with --confirm.")
        raise field_error("client_ports", "other_step", text)
