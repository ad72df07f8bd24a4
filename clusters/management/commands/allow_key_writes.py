"""Allow or withdraw writing the keys of an external cluster from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.keyspace.writes import set_key_writes_allowed
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.key_access import key_writes_view


class Command(PanelCommand):
    """Changes only the permission; it writes no key."""

    help = gettext_noop("Allow writing the keys of an external cluster.")
    examples = ("prod", "prod --withdraw")
    performs = set_key_writes_allowed

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--withdraw", action="store_true", help=_("make the keys read-only again")
        )

    def run(self, args: Namespace) -> ExitCode:
        set_key_writes_allowed(self.actor, args.name, allowed=not args.withdraw)
        if args.json:
            self.print_json(asdict(key_writes_view(args.name)))
            return ExitCode.DONE
        message = (
            _("The keys of {name} are read-only.")
            if args.withdraw
            else _("Operators can now change and delete the keys of {name}.")
        )
        self.print_line(message.replace("{name}", args.name))
        return ExitCode.DONE
