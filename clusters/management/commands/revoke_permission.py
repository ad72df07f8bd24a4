"""Revoke an etcd role's access to a key or prefix from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.management.authentication import (
    AuthCommand,
    add_key_arguments,
    read_permission,
)


class Command(AuthCommand):
    """Takes the keys exactly as they were granted."""

    help = gettext_noop("Revoke an etcd role's access to a key or prefix.")
    examples = ("shop app /app/ --prefix",)

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("role", help=_("name of the etcd role"))
        add_key_arguments(parser)

    def build_change(self, args: Namespace) -> AuthChange:
        revoked = (read_permission(args),)
        return AuthChange(kind=ChangeKind.CHANGE_ROLE, name=args.role, revoke=revoked)
