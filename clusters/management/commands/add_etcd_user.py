"""Add an etcd user to a cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.command_names import VERBS
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.management.authentication import (
    AuthCommand,
    add_password_file,
    read_new_password,
)


class Command(AuthCommand):
    """Takes no password as an argument: `ps` shows arguments."""

    help = gettext_noop("Add an etcd user to a cluster.")
    examples = ("shop patroni --role patroni", "shop app --no-password --role app")

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("user", help=_("name of the etcd user"))
        parser.add_argument(
            "--role",
            action="append",
            default=[],
            help=_("grant this role (repeatable)"),
        )
        parser.add_argument(
            "--no-password",
            action="store_true",
            help=_("the user authenticates only by a client certificate"),
        )
        add_password_file(parser)

    def build_change(self, args: Namespace) -> AuthChange:
        # etcdctl reads NAME:PASSWORD. A certificate's name may have a colon.
        if ":" in args.user and self.subcommand in VERBS and not args.no_password:
            text = say(
                "Give the name without a colon. The password comes from a prompt, "
                "standard input or --password-file."
            )
            raise field_error("user", "invalid", text)
        path, password = args.password_file, None
        if not args.no_password or path is not None:
            password = read_new_password(args.user, path)
        return AuthChange(
            kind=ChangeKind.ADD_USER,
            name=args.user,
            password=password,
            no_password=args.no_password,
            grant_roles=tuple(args.role),
        )
