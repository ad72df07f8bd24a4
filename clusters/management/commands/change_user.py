"""Change a user of the panel from the command line."""

from argparse import BooleanOptionalAction, Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.accounts import (
    add_user_argument,
    user_table,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Changes only what the options name."""

    help = gettext_noop("Rename, disable or enable a user, or change the role.")
    examples = ("ann --role admin", "bob --no-active")
    performs = named_users.update_user

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)
        parser.add_argument("--role", help=", ".join(named_users.ROLE_NAMES))
        parser.add_argument("--rename", metavar="NAME", help=_("new name of the user"))
        parser.add_argument(
            "--active",
            action=BooleanOptionalAction,
            help=_("allow logins, or refuse them and end all sessions and API tokens"),
        )

    def run(self, args: Namespace) -> ExitCode:
        change = named_users.UserChange(
            name=args.rename, role=args.role, is_active=args.active
        )
        if change == named_users.UserChange():
            text = say(
                "Give --role or --rename, or use `etcdpanel user enable` or "
                "`etcdpanel user disable`."
            )
            raise SpecError([Problem(field="user", code="required", text=text)])
        user = named_users.update_user(self.actor, args.user, change)
        if args.json:
            self.print_json(asdict(user))
        else:
            self.print_table(user_table([user]))
        return ExitCode.DONE
