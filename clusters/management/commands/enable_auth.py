"""Turn on etcd authentication for a cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.state import ROOT
from clusters.management.authentication import (
    AuthCommand,
    add_password_file,
    read_new_password,
)


class Command(AuthCommand):
    """Warns first about the clients that would be refused."""

    help = gettext_noop("Turn on etcd authentication for a cluster.")
    examples = ("shop --create-users", "shop --set-root-password")

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--create-users",
            action="store_true",
            help=_(
                "give each client certificate that would be refused a user with "
                "access to all keys"
            ),
        )
        parser.add_argument(
            "--set-root-password",
            action="store_true",
            help=_("give the user root a password; --password-file implies it"),
        )
        add_password_file(parser)

    def build_change(self, args: Namespace) -> AuthChange:
        path, password = args.password_file, None
        if args.set_root_password or path is not None:
            password = read_new_password(ROOT, path)
        return AuthChange(
            kind=ChangeKind.ENABLE, password=password, create_users=args.create_users
        )
