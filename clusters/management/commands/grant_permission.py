"""Give an etcd role access to a key or prefix from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.permissions import Access
from clusters.management.authentication import (
    AuthCommand,
    add_key_arguments,
    read_permission,
)


class Command(AuthCommand):
    """Replaces the role's permission on the same keys, if it has one."""

    help = gettext_noop("Give an etcd role access to a key or prefix.")
    examples = ("shop app readwrite /app/ --prefix", "shop app read /config")

    def add_change_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("role", help=_("name of the etcd role"))
        parser.add_argument(
            "access",
            choices=[access.value for access in Access],
            help=_("what the role may do"),
        )
        add_key_arguments(parser)

    def build_change(self, args: Namespace) -> AuthChange:
        granted = (read_permission(args, args.access),)
        return AuthChange(kind=ChangeKind.CHANGE_ROLE, name=args.role, grant=granted)
