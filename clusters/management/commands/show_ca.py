"""Print a cluster's CA certificates on the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.tls.client_certificates import ca_bundle


class Command(PanelCommand):
    """Prints PEM; during a rotation, the old and the new CA."""

    help = gettext_noop("Print the CA certificates that clients must trust.")
    examples = ("shop > ca.crt",)
    is_managed_only = True
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        bundle = ca_bundle(args.name)
        if args.json:
            self.print_json({"ca": bundle})
        else:
            self.print_line(bundle)
        return ExitCode.DONE
