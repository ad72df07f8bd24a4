"""Move an external cluster under management from the command line."""

from argparse import ArgumentTypeError, Namespace
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.migration.requests import (
    CutOverPreview,
    migrate_cluster,
    preview_cut_over,
    read_migration,
    rehearse_migration,
)
from clusters.core.errors import SpecError, field_error
from clusters.core.request import ClusterRequest
from clusters.core.text import say
from clusters.management.base import ExitCode
from clusters.management.dry_runs import dry_run_exit_code, plan_lines, problems_json
from clusters.management.host_checks import await_host_checks
from clusters.management.migration_lines import migration_lines, pair_lines
from clusters.management.prompts import (
    add_accept,
    read_confirmation,
    with_accepted_warnings,
)
from clusters.management.provisioning import ProvisioningCommand
from clusters.models.operation import Operation, OperationKind
from clusters.queries import OperationProgress
from clusters.queries.migration import summary
from clusters.queries.migration.prepare import propose_target


class Command(ProvisioningCommand):
    """Requires the flag of one step, so that no cut-over happens by mistake."""

    help = gettext_noop("Move an external cluster's data into a managed cluster.")
    examples = (
        "old --to shop --prepare --host m1 --wait",
        "old --to shop --rehearse --wait",
        "old --to shop --dry-run",
        "old --to shop --confirm shop --wait",
    )
    performs = migrate_cluster
    source = ""
    preview: CutOverPreview | None = None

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
        step(
            "--confirm",
            metavar="TARGET",
            help=_("the target's name, to replace its data"),
        )
        add(
            "--host",
            dest="hosts",
            action="append",
            default=[],
            metavar="NAME",
            help=_("a host of the target (repeatable)"),
        )
        add(
            "--version",
            default="",
            metavar="X.Y.Z",
            help=_("the target's etcd version (default: the newest)"),
        )
        add(
            "--bind-address",
            default="",
            metavar="IP",
            help=_("address that the target's ports listen on (default: 127.0.0.1)"),
        )
        add(
            "--client-ports",
            type=_parse_ports,
            default=(),
            metavar="P,P,P",
            help=_("a new client port for each member of the target"),
        )
        add(
            "--dry-run",
            action="store_true",
            help=_("show what a cut-over would do, and change nothing"),
        )
        add_accept(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        if self.subcommand == "migration cut-over" and not args.dry_run:
            question = _("Type %s to confirm: ")
            preamble = self._describe_cut_over(args)
            args.confirm = read_confirmation(self, args, args.to, question, preamble)
        _require_one_step(args)
        self.source, names = args.name, (args.name, args.to)
        if args.prepare:
            return self._prepare(args)
        if args.rehearse:
            return self.report_operation(args, rehearse_migration(self.actor, *names))
        if args.dry_run:
            return self._preview(args)
        if args.confirm == args.to:
            self.preview = preview_cut_over(self.actor, *names)
        if self.preview and not args.json:
            self.print_line(self.preview.summary)
        given = {"confirm": args.confirm, "client_ports": args.client_ports}
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: migrate_cluster(self.actor, *names, accept=codes, **given),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _describe_cut_over(self, args: Namespace) -> Iterator[str]:
        yield preview_cut_over(self.actor, args.name, args.to).summary

    def _preview(self, args: Namespace) -> ExitCode:
        found = preview_cut_over(self.actor, args.name, args.to, args.client_ports)
        problems = found.find_unaccepted(args.accept)
        pair = summary.summarize_pair(args.name, args.to)
        if args.json:
            listed = {"problems": problems_json(problems)}
            self.print_json(found.as_json() | pair | listed)
        else:
            for line in (found.summary, *pair_lines(pair), *plan_lines((), problems)):
                self.print_line(line)
        return dry_run_exit_code(problems)

    def _prepare(self, args: Namespace) -> ExitCode:
        if not args.hosts:
            await_host_checks()
        request = propose_target(args.name, args.to, args.version, args.bind_address)
        request = replace(request, hosts=tuple(args.hosts) or request.hosts)
        operation = with_accepted_warnings(self, args, partial(self._create, request))
        args.host = args.hosts  # only this step offers another host
        return self.report_operation(args, operation)

    def _create(self, request: ClusterRequest, codes: tuple[str, ...]) -> Operation:
        """Leave out options that the hosts' release refuses. The result names them."""
        request = replace(request, accept=(*request.accept, *codes))
        try:
            return actions.create_cluster(self.actor, request)
        except SpecError as error:
            refused = {one.field for one in error.problems if not one.can_accept}
            given = request.options.items()
            options = {n: value for n, value in given if f"options.{n}" not in refused}
            if options == request.options:
                raise
        return actions.create_cluster(self.actor, replace(request, options=options))

    def print_success(self, progress: OperationProgress) -> None:
        target = progress.cluster
        if progress.kind != OperationKind.CREATE:
            for line in migration_lines(self, read_migration(self.actor, target)):
                self.print_line(line)
            return
        super().print_success(progress)
        for line in pair_lines(summary.summarize_pair(self.source, target)):
            self.print_line(line)
        words = (self.source, "--to", target, "--rehearse", "--wait")
        line = self.command_line("migrate_cluster", *words)
        self.print_line(_("To rehearse while the source serves: %s") % line)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        found, target = super().extra_json(progress), progress.cluster
        found |= self.preview.as_json() if self.preview else {}
        if progress.state not in self.expected_states:
            return found
        if progress.kind == OperationKind.CREATE:
            return found | summary.summarize_pair(self.source, target)
        view = read_migration(self.actor, target)
        return found | {"migration": summary.summarize_migration(view)}


def _parse_ports(text: str) -> tuple[int, ...]:
    try:
        return tuple(map(int, text.split(",")))
    except ValueError:
        raise ArgumentTypeError(_("Use port numbers, separated by commas.")) from None


def _require_one_step(args: Namespace) -> None:
    is_cut_over = args.dry_run or args.confirm is not None
    if not (args.prepare or args.rehearse or is_cut_over):
        text = say(
            "A migration has three steps. Create the target with `etcdpanel migration "
            "prepare`. Verify a copy and predict the write pause with `etcdpanel "
            "migration rehearse`. Then stop all writers, and replace the target's "
            "data with --confirm {target}.",
            target=args.to[:60],
        )
        raise field_error("step", "step_required", text)
    for field, value in (
        ("host", args.hosts),
        ("version", args.version),
        ("bind_address", args.bind_address),
    ):
        if value and not args.prepare:
            raise field_error(field, "other_step", say("Only together with --prepare."))
    for field in ("client_ports", "dry_run"):
        if getattr(args, field) and (args.prepare or args.rehearse):
            text = say("Not with --prepare or --rehearse.")
            raise field_error(field, "other_step", text)
