"""Give a user another role from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions import Actor
from clusters.actions.accounts.users import UserRequest
from clusters.core.errors import Problem, SpecError
from clusters.core.old_names import OLD_ROLES
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.models.operation import Via
from clusters.queries.accounts import user_named


class Command(PanelCommand):
    """Changes the role and nothing else."""

    help = gettext_noop("Change the role of a user.")
    examples = ("ann viewer",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("user", help=_("user name"))
        parser.add_argument("role", metavar="role", help=", ".join(OLD_ROLES.values()))

    def run(self, args: Namespace) -> ExitCode:
        stored = {current: old for old, current in OLD_ROLES.items()}
        role = stored.get(args.role, args.role)
        if role not in OLD_ROLES:  # argparse's `choices` would list the old names
            text = say("Choose one of: {names}.", names=", ".join(stored))
            raise SpecError([Problem(field="role", code="invalid_choice", text=text)])
        user = user_named(args.user)
        user_request = UserRequest(name=user.name, role=role, is_active=user.is_active)
        actions.change_user(Actor(user=None, via=Via.COMMAND), user.id, user_request)
        if args.json:
            self.print_json({"user": user.name, "role": role})
        else:
            self.print_line(f"{user.name}: {args.role}")
        return ExitCode.DONE
