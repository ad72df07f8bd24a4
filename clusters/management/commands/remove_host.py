"""Remove a host from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.hosts import host_json
from clusters.management.prompts import add_accept


class Command(PanelCommand):
    """The machine is not contacted."""

    help = gettext_noop("Remove a host that has no members.")
    examples = ("db1", "db1 --accept host_has_data")
    performs = actions.remove_host

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the host"))
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        host = queries.host_page(args.name)
        actions.remove_host(self.actor, host.name, accept=args.accept)
        if args.json:
            self.print_json(host_json(host))
        else:
            message = _("Removed {name} from the panel.")
            self.print_line(message.replace("{name}", host.name))
        return ExitCode.DONE
