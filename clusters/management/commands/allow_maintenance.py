"""Allow or withdraw maintenance of an external cluster from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions import set_maintenance_allowed
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.external.maintenance import maintenance_view


class Command(PanelCommand):
    """Changes only the permission; it runs no maintenance."""

    help = gettext_noop("Allow maintenance of an external cluster.")
    examples = ("prod", "prod --withdraw")
    performs = set_maintenance_allowed

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--withdraw",
            action="store_true",
            help=_("make the cluster read-only again"),
        )

    def run(self, args: Namespace) -> ExitCode:
        set_maintenance_allowed(self.actor, args.name, allowed=not args.withdraw)
        if args.json:
            self.print_json(asdict(maintenance_view(args.name)))
            return ExitCode.DONE
        message = (
            _("{name} is read-only.")
            if args.withdraw
            else _(
                "Maintenance of {name} is allowed. Nothing runs until you request it."
            )
        )
        self.print_line(message.replace("{name}", args.name))
        return ExitCode.DONE
