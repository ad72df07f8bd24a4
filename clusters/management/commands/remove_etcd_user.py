"""Remove an etcd user from a cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.management.authentication import (
    AuthCommand,
)


class Command(AuthCommand):
    """Refuses root and the panel's own user."""

    help = gettext_noop("Remove an etcd user from a cluster.")
    examples = ("shop app",)

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("user", help=_("name of the etcd user"))

    def build_change(self, args: Namespace) -> AuthChange:
        return AuthChange(kind=ChangeKind.REMOVE_USER, name=args.user)
