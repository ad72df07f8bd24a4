"""Change a notification channel from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.notifications.channels import ChannelRequest
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Settings that are not given are kept."""

    help = gettext_noop("Change, disable or enable a notification channel.")
    examples = ("on-call --disable", "on-call --url-file url.txt --language zh-hans")
    performs = actions.change_channel

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)
        parser.add_argument(
            "--rename", metavar="NAME", help=_("new name of the channel")
        )
        channels.add_url_arguments(parser, required=False)
        channels.add_setting_arguments(parser)
        switch = parser.add_mutually_exclusive_group()
        switch.add_argument(
            "--enable", action="store_true", help=_("send alerts to the channel")
        )
        switch.add_argument(
            "--disable", action="store_true", help=_("send no alerts to the channel")
        )

    def run(self, args: Namespace) -> ExitCode:
        request = ChannelRequest(
            name=args.rename,
            url=channels.read_url(args),
            min_severity=args.min_severity,
            language=args.language,
            send_key_names=args.send_key_names,
            enabled=args.enable if args.enable or args.disable else None,
        )
        saved = actions.change_channel(self.actor, args.name, request)
        channels.print_saved(self, args, saved)
        return ExitCode.DONE
