"""Accept a changed cluster ID or older data from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the accepted cluster ID."""

    help = gettext_noop("Accept the members' current cluster ID and data.")
    examples = ("shop", "shop --cluster-id 8f2a2ec5c0087dcb")
    performs = actions.accept_cluster_id

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--cluster-id",
            default="",
            metavar="ID",
            help=_("the ID you saw; refused if it has changed since"),
        )

    def run(self, args: Namespace) -> ExitCode:
        accepted = actions.accept_cluster_id(
            self.actor, args.name, cluster_id=args.cluster_id
        )
        if args.json:
            self.print_json(
                asdict(queries.cluster_page(accepted.name, scope=self.actor.scope))
            )
        else:
            self.print_line(accepted.etcd_id)
            message = _(
                "Accepted the cluster ID and data of %(name)s. Back up that data with "
                "`etcdpanel snapshot save %(name)s`."
            )
            self.print_error(message % {"name": accepted.name})
        return ExitCode.DONE
