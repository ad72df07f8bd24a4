"""Remove a notification channel from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.notifications.channels import (
    channel_row,
)


class Command(PanelCommand):
    """Its queued alerts and delivery log are deleted too."""

    help = gettext_noop("Remove a notification channel.")
    examples = ("on-call",)
    performs = actions.remove_channel

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        channel = channel_row(args.name)
        actions.remove_channel(self.actor, channel.id)
        if args.json:
            self.print_json(asdict(channel))
        else:
            self.print_line(_("Removed the channel %s.") % channel.name)
        return ExitCode.DONE
