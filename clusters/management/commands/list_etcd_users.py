"""List a cluster's etcd users on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.authentication import read_auth
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.authentication import user_table
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.authentication import auth_view


class Command(PanelCommand):
    """Has a worker ask etcd, so the panel must be running."""

    help = gettext_noop("List a cluster's etcd users with their roles.")
    examples = ("shop", "shop --json")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        view = auth_view(args.name, read_auth(self.actor, args.name))
        if args.json:
            self.print_json([asdict(user) for user in view.users])
        else:
            self.print_line("\n".join(user_table(view)) or _("No etcd users found."))
        return ExitCode.DONE
