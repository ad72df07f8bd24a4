"""Adopt the running members of a cluster on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the differences that were adopted."""

    help = gettext_noop("Update an outdated configuration from the running members.")
    examples = ("shop", "shop --fingerprint 3c1f0a9be27d4a55")
    performs = actions.adopt_members
    is_managed_only = False  # the action refuses an external cluster, and records it

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--fingerprint",
            default="",
            metavar="HASH",
            help=_(
                "from etcdpanel cluster show; refused if the differences have changed "
                "since"
            ),
        )

    def run(self, args: Namespace) -> ExitCode:
        outdated = queries.cluster_page(args.name).outdated
        actions.adopt_members(
            self.actor,
            args.name,
            fingerprint=args.fingerprint or (outdated.fingerprint if outdated else ""),
        )
        if args.json:
            self.print_json(
                asdict(queries.cluster_page(args.name, scope=self.actor.scope))
            )
            return ExitCode.DONE
        for line in outdated.differences if outdated else ():
            self.print_line(line)
        self.print_line(
            _("The configuration of %s now matches its members.") % args.name
        )
        return ExitCode.DONE
