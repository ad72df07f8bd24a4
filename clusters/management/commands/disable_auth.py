"""Turn off etcd authentication for a cluster from the command line."""

from argparse import Namespace

from django.utils.translation import gettext_noop

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.management.authentication import (
    AuthCommand,
)


class Command(AuthCommand):
    """Keeps the users and roles."""

    help = gettext_noop("Turn off etcd authentication for a cluster.")
    examples = ("shop --accept disables_authentication",)

    def build_change(self, args: Namespace) -> AuthChange:
        return AuthChange(kind=ChangeKind.DISABLE)
