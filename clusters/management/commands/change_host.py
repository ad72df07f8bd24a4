"""Change a host from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import wait_until
from clusters.management.hosts import (
    CHECK_TIMEOUT_SECONDS,
    add_host_options,
    await_trial,
    parse_host_options,
    print_host,
    report_check,
)
from clusters.management.prompts import add_accept


class Command(PanelCommand):
    """Changes only what is given; an empty value resets a setting."""

    help = gettext_noop("Change the address, credentials or zone of a host.")
    examples = (
        "db1 --zone rack-2 --advertise-address 192.0.2.111",
        "db1 --host-key SHA256:…",
        "db1 --undrain",
    )
    performs = actions.change_host

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the host"))
        add_host_options(parser, with_address=True)
        for option, help_text in (
            ("--panel-key", _("log in with the panel's key from now on")),
            ("--undrain", _("let a drained host get new members again")),
            ("--accept-engine", _("accept a different engine or machine")),
        ):
            parser.add_argument(option, action="store_true", help=help_text)
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        given = parse_host_options(args)
        if args.panel_key:
            given.setdefault("private_key", "")
        if not (given or args.undrain or args.accept_engine):
            text = say("Give at least one option to change.")
            raise SpecError([Problem(field="name", code="nothing_changed", text=text)])
        is_drained = False if args.undrain else None
        actions.change_host(
            self.actor, args.name, is_drained=is_drained, accept=args.accept, **given
        )
        if args.accept_engine:
            actions.accept_engine(self.actor, args.name)
            wait_until(
                lambda: (
                    args.no_wait or not queries.host_view(args.name).can_accept_engine
                ),
                CHECK_TIMEOUT_SECONDS,
            )
        elif queries.host_view(args.name).usable is not None:  # the same connection
            print_host(self, args, await_trial(args, args.name))
            return ExitCode.DONE
        return report_check(self, args, args.name)
