"""Create a cluster from the command line."""

from argparse import Namespace
from dataclasses import replace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.submission import AccessLevel
from clusters.management.arguments import (
    add_request_arguments,
    parse_cluster_request,
    rewrite_etcd_flags,
)
from clusters.management.base import ExitCode
from clusters.management.host_checks import await_host_checks
from clusters.management.prompts import with_accepted_warnings
from clusters.management.provisioning import ProvisioningCommand


class Command(ProvisioningCommand):
    """Builds the cluster request from the command's arguments."""

    help = gettext_noop("Create a cluster.")
    examples = (
        "shop --wait",
        "shop --host docker --size 5 --version 3.6.17 --wait",
        "shop --host m1 --host m2 --host m3 --wait",
        "sandbox --no-tls --wait",
        "shop --dry-run",
    )
    access = AccessLevel.CHANGE

    def run_from_argv(self, argv: list[str]) -> None:
        super().run_from_argv(rewrite_etcd_flags(argv, creates=True))

    def add_arguments(self, parser: CommandParser) -> None:
        parser.usage = "%(prog)s name [options]"
        add_request_arguments(parser)
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("print the plan and create nothing"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        request = parse_cluster_request(args)
        if not request.hosts:
            await_host_checks()
        if args.dry_run:
            return self.show_plan(args, queries.preview_cluster(request))
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.create_cluster(
                self.actor, replace(request, accept=codes)
            ),
        )
        return self.report_operation(args, operation)
