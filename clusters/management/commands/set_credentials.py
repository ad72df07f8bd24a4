"""Store or remove the panel's etcd credentials from the command line."""

import sys
from argparse import Namespace
from dataclasses import asdict
from getpass import getpass

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions import Actor
from clusters.management.asking import ExitCode, PanelCommand
from clusters.management.consent import add_accept
from clusters.management.old_names import add_renamed_flag
from clusters.models.operation import Via


class Command(PanelCommand):
    """Reads the password from a prompt or standard input: `ps` shows arguments."""

    help = gettext_noop("Store the etcd credentials that the panel uses for a cluster.")
    examples = ("shop --user root", "shop --remove")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--user",
            default="root",
            help=_(
                "etcd user with the root role (default %(default)s); the password is "
                "read from a prompt or standard input"
            ),
        )
        add_renamed_flag(
            parser,
            __name__,
            "--remove",
            action="store_true",
            help=_("remove the credentials from the panel"),
        )
        add_accept(parser)

    def run(self, given: Namespace) -> ExitCode:
        asker = Actor(user=None, via=Via.COMMAND)
        if given.forget:
            actions.forget_login(asker, given.name)
        else:
            queries.cluster_credentials(given.name)  # fail before the password prompt
            actions.set_login(
                asker,
                given.name,
                user=given.user,
                password=_read_password(given.user),
                accept=given.accept,
            )
        found = queries.cluster_credentials(given.name)
        if given.json:
            self.print_json(asdict(found))
        elif found.user:
            said = _("The panel now authenticates to {name} as {user}.")
            self.print_line(
                said.replace("{name}", given.name).replace("{user}", found.user)
            )
        else:
            said = _("Removed the panel's etcd credentials for {name}.")
            self.print_line(said.replace("{name}", given.name))
        return ExitCode.DONE


def _read_password(user: str) -> str:
    if sys.stdin.isatty():
        return getpass(_("Password of %s: ") % user)
    return sys.stdin.readline().rstrip("\r\n")
