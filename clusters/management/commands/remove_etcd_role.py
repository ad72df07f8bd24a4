"""Remove an etcd role from a cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.management.authentication import (
    AuthCommand,
)


class Command(AuthCommand):
    """Also revokes it from its users."""

    help = gettext_noop("Remove an etcd role from a cluster.")
    examples = ("shop app",)

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("role", help=_("name of the etcd role"))

    def build_change(self, args: Namespace) -> AuthChange:
        return AuthChange(kind=ChangeKind.REMOVE_ROLE, name=args.role)
