"""Store or remove the panel's etcd credentials from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.old_names import add_renamed_flag
from clusters.management.prompts import (
    add_accept,
    read_password,
    with_existing_password,
)


class Command(PanelCommand):
    """Reads the password from a prompt or standard input: `ps` shows arguments."""

    help = gettext_noop("Store the etcd credentials that the panel uses for a cluster.")
    examples = ("shop --user root", "shop --remove")
    performs = actions.set_login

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

    def run(self, args: Namespace) -> ExitCode:
        if args.forget:
            actions.forget_login(self.actor, args.name)
        else:
            queries.cluster_credentials(args.name)  # fail before the password prompt
            with_existing_password(
                read_password(args.user, keeps_mark=True),
                lambda password: actions.set_login(
                    self.actor,
                    args.name,
                    user=args.user,
                    password=password,
                    accept=args.accept,
                ),
            )
        found = queries.cluster_credentials(args.name)
        if args.json:
            self.print_json(asdict(found))
        elif found.user:
            message = _("The panel now authenticates to {name} as {user}.")
            self.print_line(
                message.replace("{name}", args.name).replace("{user}", found.user)
            )
        else:
            message = _("Removed the panel's etcd credentials for {name}.")
            self.print_line(message.replace("{name}", args.name))
        return ExitCode.DONE
