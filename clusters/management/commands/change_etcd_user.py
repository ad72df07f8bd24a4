"""Change an etcd user's password or roles from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.management.authentication import (
    AuthCommand,
    add_password_file,
    read_new_password,
)


class Command(AuthCommand):
    """Takes no password as an argument: `ps` shows arguments."""

    help = gettext_noop("Change an etcd user's password or roles.")
    examples = (
        "shop app --grant reader --revoke writer",
        "shop patroni --set-password",
    )

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("user", help=_("name of the etcd user"))
        parser.add_argument(
            "--grant",
            action="append",
            default=[],
            metavar="ROLE",
            help=_("grant this role (repeatable)"),
        )
        parser.add_argument(
            "--revoke",
            action="append",
            default=[],
            metavar="ROLE",
            help=_("revoke this role (repeatable)"),
        )
        parser.add_argument(
            "--set-password",
            action="store_true",
            help=_("change the password; --password-file implies it"),
        )
        add_password_file(parser)

    def build_change(self, args: Namespace) -> AuthChange:
        path, password = args.password_file, None
        if args.set_password or path is not None:
            password = read_new_password(args.user, path)
        return AuthChange(
            kind=ChangeKind.CHANGE_USER,
            name=args.user,
            password=password,
            grant_roles=tuple(args.grant),
            revoke_roles=tuple(args.revoke),
        )
