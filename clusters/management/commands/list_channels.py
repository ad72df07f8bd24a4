"""List notification channels on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.notifications.channels import (
    channel_list,
)


class Command(PanelCommand):
    """Prints a line per channel, then the reason for each failing one."""

    help = gettext_noop("List notification channels.")
    examples = ("",)
    access = AccessLevel.MANAGE_NOTIFICATIONS

    def run(self, args: Namespace) -> ExitCode:
        rows = channel_list()
        if args.json:
            self.print_json([asdict(row) for row in rows])
        elif not rows:
            self.print_line(_("No channels: nobody is notified of alerts."))
        else:
            self.print_table(channels.channel_table(rows))
            for row in rows:
                if row.error:
                    self.print_line(f"{row.name}: {row.error}")
        return ExitCode.DONE
