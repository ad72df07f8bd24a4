"""List a cluster's client certificates on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import certificate_table, pending_lines
from clusters.queries.members.revocation_restart import describe_connections
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import certificate_list


class Command(PanelCommand):
    """Prints a line per certificate, newest first."""

    help = gettext_noop("List the client certificates of a cluster.")
    examples = ("shop",)
    is_managed_only = True
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        rows = certificate_list(args.name)
        if args.json:
            self.print_json([asdict(row) for row in rows])
            return ExitCode.DONE
        lines = certificate_table(rows) if rows else [_("No client certificates.")]
        if any(row.revoked_at for row in rows):
            lines += pending_lines(args.name)
            lines += map(translate, describe_connections(args.name, rows))
        for line in lines:  # never shortened: serial numbers are copied from here
            self.print_line(line)
        return ExitCode.DONE
