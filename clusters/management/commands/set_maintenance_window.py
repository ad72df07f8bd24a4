"""Set a maintenance window from the command line."""

from argparse import Action, ArgumentParser, Namespace
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.automatic_maintenance import (
    WindowRequest,
    set_default_window,
    set_window,
)
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.errors import field_error
from clusters.core.maintenance import split_range
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.maintenance_lines import window_lines
from clusters.queries.maintenance import maintenance_window


class StoreAction(Action):
    """Stores a flag's value as argparse does, but lets no second value replace it."""

    def __call__(
        self,
        parser: ArgumentParser,
        namespace: Namespace,
        values: Any,
        option_string: str | None = None,
    ) -> None:
        if vars(namespace).setdefault(f"first_{self.dest}", values) != values:
            text = _("Give %s only once. For several days, write --days sat,sun.")
            parser.error(text % option_string)
        setattr(namespace, self.dest, values)


class Command(PanelCommand):
    """Automatic maintenance starts only inside the window."""

    help = gettext_noop("Set or show when automatic maintenance may start.")
    examples = (
        "shop --time 22:00-04:00 --days sat,sun",
        "--default --time 1-5 --time-zone Asia/Tokyo",
        "shop --remove",
        "--default",
    )
    access = AccessLevel.CHANGE
    token_scope = TokenScope.FILTERED  # by the two actions, and by `run`

    def add_arguments(self, parser: CommandParser) -> None:
        where = parser.add_mutually_exclusive_group(required=True)
        where.add_argument("name", nargs="?", help=_("name of the cluster"))
        where.add_argument(
            "--default",
            action="store_true",
            help=_("for all clusters without their own"),
        )
        what = parser.add_mutually_exclusive_group()
        what.add_argument(
            "--time",
            action=StoreAction,
            metavar="START-END",
            help=_("such as 22:00-04:00"),
        )
        what.add_argument("--remove", action="store_true", help=_("remove the window"))
        parser.add_argument(
            "--days",
            action=StoreAction,
            default="",
            help=_("such as sat,sun or mon-fri (default: every day)"),
        )
        parser.add_argument(
            "--time-zone",
            action=StoreAction,
            default="UTC",
            metavar="ZONE",
            help=_("such as Europe/Berlin or UTC+8 (default: UTC)"),
        )

    def required_access(self, args: Namespace) -> AccessLevel | None:
        is_change = args.time is not None or args.remove
        return self.access if is_change else AccessLevel.VIEW

    def run(self, args: Namespace) -> ExitCode:
        wanted = _read_window(args)
        if wanted or args.remove:
            if args.default:
                set_default_window(self.actor, wanted)
            else:
                set_window(self.actor, args.name, wanted)
        elif args.name:
            require_token_scope(self.actor, TokenScope.CLUSTER, args.name)
        found = maintenance_window(args.name or "")
        if args.json:
            self.print_json({"window": found and asdict(found)})
        elif found:
            for line in window_lines(found):
                self.print_line(line)
        else:
            self.print_line(_("No window: maintenance may start at any time."))
        return ExitCode.DONE


def _read_window(args: Namespace) -> WindowRequest | None:
    """Return the window of the flags; refuse a flag that would be ignored."""
    if args.time is None:
        if args.days or args.time_zone != "UTC":
            text = say("--days and --time-zone need --time, such as 22:00-04:00.")
            raise field_error("time", "invalid", text)
        return None
    start, end = split_range(args.time)
    return WindowRequest(
        start=start, end=end, days=[args.days], time_zone=args.time_zone
    )
