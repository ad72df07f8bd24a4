"""Add a notification channel from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.notifications.channels import ChannelRequest
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints a webhook's signing secret, which is not shown again."""

    help = gettext_noop("Add a notification channel for alerts.")
    examples = (
        "on-call --url-file url.txt",
        "pager --url-file - --min-severity critical",
    )
    performs = actions.add_channel

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)
        channels.add_url_arguments(parser, required=True)
        channels.add_setting_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        request = ChannelRequest(
            name=args.name,
            url=channels.read_url(args),
            min_severity=args.min_severity,
            language=args.language,
            send_key_names=args.send_key_names,
        )
        saved = actions.add_channel(self.actor, request)
        channels.print_saved(self, args, saved)
        return ExitCode.DONE
