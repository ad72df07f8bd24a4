"""Control a rollout from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.rollouts.requests import COMMANDS, control_rollout
from clusters.management.base import ExitCode
from clusters.management.rollouts import RolloutCommand, uuid_or_prefix
from clusters.queries.rollouts.views import resolve_rollout_id


class Command(RolloutCommand):
    """An operation that is running continues."""

    help = gettext_noop("Pause, resume, continue or cancel a rollout.")
    examples = ("1f3a9c2e pause",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "rollout",
            type=uuid_or_prefix,
            help=_("ID of the rollout, or the name of one of its clusters"),
        )
        parser.add_argument(
            "command",
            choices=list(COMMANDS),
            help=_(
                "after a failure, continue tries that cluster again, and skip does not"
            ),
        )
        self.add_wait_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        rollout_id = resolve_rollout_id(args.rollout, self.actor.scope)
        control_rollout(self.actor, rollout_id, args.command)
        return self.follow(args, rollout_id)
