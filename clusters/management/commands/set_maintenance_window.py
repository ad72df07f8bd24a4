"""Set a maintenance window from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.automatic_maintenance import (
    WindowRequest,
    set_default_window,
    set_window,
)
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.maintenance import maintenance_window


class Command(PanelCommand):
    """Automatic maintenance starts only inside the window."""

    help = gettext_noop("Set when automatic maintenance may start.")
    examples = (
        "shop --time 22:00-04:00 --days sat,sun",
        "--default --time 1-5 --time-zone Asia/Tokyo",
        "shop --remove",
    )
    access = AccessLevel.CHANGE
    token_scope = TokenScope.FILTERED  # by the two actions

    def add_arguments(self, parser: CommandParser) -> None:
        where = parser.add_mutually_exclusive_group(required=True)
        where.add_argument("name", nargs="?", help=_("name of the cluster"))
        where.add_argument(
            "--default",
            action="store_true",
            help=_("for all clusters without their own"),
        )
        what = parser.add_mutually_exclusive_group(required=True)
        what.add_argument("--time", metavar="START-END", help=_("such as 22:00-04:00"))
        what.add_argument("--remove", action="store_true", help=_("remove the window"))
        parser.add_argument(
            "--days",
            default="",
            help=_("such as sat,sun or mon-fri (default: every day)"),
        )
        parser.add_argument(
            "--time-zone",
            default="UTC",
            metavar="ZONE",
            help=_("such as Europe/Berlin (default: UTC)"),
        )

    def run(self, args: Namespace) -> ExitCode:
        start, _dash, end = (args.time or "").replace("–", "-").partition("-")
        wanted = WindowRequest(
            start=start, end=end, days=[args.days], time_zone=args.time_zone
        )
        if args.default:
            set_default_window(self.actor, None if args.remove else wanted)
        else:
            set_window(self.actor, args.name, None if args.remove else wanted)
        found = maintenance_window(args.name or "")
        if args.json:
            self.print_json({"window": found and asdict(found)})
        elif found:
            self.print_line(str(found))
            self.print_line(
                _("Current or next window: %s UTC") % f"{found.opens_at:%Y-%m-%d %H:%M}"
            )
        else:
            self.print_line(_("No window: maintenance may start at any time."))
        return ExitCode.DONE
