"""Send a test notification from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import wait_until
from clusters.management.progress import explain_delay
from clusters.queries.notifications.channels import (
    DeliveryRow,
    delivery_log,
    delivery_row,
)

WAIT_SECONDS = 60.0


class Command(PanelCommand):
    """Waits for a worker to send it."""

    help = gettext_noop("Send a test notification to a channel.")
    examples = ("on-call",)
    performs = actions.send_test_notification

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        delivery = actions.send_test_notification(self.actor, args.name)

        def read() -> DeliveryRow:
            log = delivery_log(delivery.channel_id)
            return next(
                (each for each in log if each.id == delivery.uuid),
                delivery_row(delivery),
            )

        has_ended = wait_until(lambda: read().state != "pending", WAIT_SECONDS)
        result = read()
        if args.json:
            self.print_json(asdict(result))
        elif result.state == "delivered":
            self.print_line(_("The test notification was delivered."))
        elif has_ended:
            self.print_error(result.error or channels.state_label(result.state))
        else:
            self.print_error(explain_delay(_("No worker has sent the test yet.")))
        if not has_ended:
            return ExitCode.TIMED_OUT
        return ExitCode.DONE if result.state == "delivered" else ExitCode.FAILED
