"""Control a rollout from the command line."""

import uuid
from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.rollouts.requests import COMMANDS, control_rollout
from clusters.management.base import ExitCode
from clusters.management.rollouts import RolloutCommand


class Command(RolloutCommand):
    """An operation that is running continues."""

    help = gettext_noop("Pause, resume, continue or cancel a rollout.")
    examples = ("1f3a9c2e-7b1d-4c5e-9a60-2d8f4e6b3c71 pause",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("rollout", type=uuid.UUID, help=_("ID of the rollout"))
        parser.add_argument(
            "command",
            choices=list(COMMANDS),
            help=_(
                "after a failure, continue tries that cluster again, and skip does not"
            ),
        )
        self.add_wait_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        control_rollout(self.actor, args.rollout, args.command)
        return self.follow(args, args.rollout)
