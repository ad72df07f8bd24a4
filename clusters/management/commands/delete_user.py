"""Delete a user of the panel from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users
from clusters.management.accounts import (
    add_user_argument,
)
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.prompts import read_confirmation


class Command(PanelCommand):
    """Requires the name again, from `--confirm` or a prompt."""

    help = gettext_noop("Delete a user and their API tokens.")
    examples = ("bob --confirm bob",)
    performs = named_users.remove_user

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)
        parser.add_argument(
            "--confirm", metavar="NAME", help=_("the name again, as confirmation")
        )

    def run(self, args: Namespace) -> ExitCode:
        name = named_users.show_user(self.actor, args.user).name
        question = _("Type %s to delete this user and their API tokens: ")
        confirm = read_confirmation(self, args, name, question)
        named_users.remove_user(self.actor, name, confirm=confirm)
        if args.json:
            self.print_json({"name": name, "deleted": True})
        else:
            self.print_line(_("%s was deleted.") % name)
        return ExitCode.DONE
