"""Print a channel's delivery log on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.core.notifications.message import one_line
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.tables import format_table
from clusters.queries.notifications.channels import (
    delivery_log,
)


class Command(PanelCommand):
    """Prints the newest delivery first."""

    help = gettext_noop("Show the delivery log of a notification channel.")
    examples = ("on-call",)
    access = AccessLevel.MANAGE_NOTIFICATIONS

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        log = delivery_log(args.name)
        if args.json:
            self.print_json([asdict(each) for each in log])
        elif not log:
            self.print_line(_("Nothing has been sent to this channel yet."))
        else:
            headings = (_("CREATED"), _("STATUS"), _("ATTEMPTS"), _("MESSAGE"))
            rows = [
                (
                    channels.format_time(each.created_at),
                    channels.state_label(each.state),
                    str(each.attempts),
                    one_line(
                        f"{each.title} ({each.error})" if each.error else each.title
                    ),
                )
                for each in log
            ]
            self.print_table(format_table([headings, *rows]))
        return ExitCode.DONE
