"""Remove a user's second factor from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts.second_factor import reset_second_factor
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.accounts import user_named


class Command(PanelCommand):
    """Runs only on the panel's machine, so that an API token cannot do this."""

    help = gettext_noop("Remove a user's second factor.")
    examples = ("admin",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("user", help=_("user name"))

    def run(self, args: Namespace) -> ExitCode:
        user = user_named(args.user)
        reset_second_factor(self.actor, user.id)
        if args.json:
            self.print_json({"user": user.name, "second_factor": False})
        else:
            message = _("Removed the second factor of %(name)s.")
            self.print_line(message % {"name": user.name})
        return ExitCode.DONE
