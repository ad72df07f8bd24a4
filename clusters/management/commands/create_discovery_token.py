"""Create a discovery token from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.network.urls import url_problem
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.old_names import add_renamed_flag


class Command(PanelCommand):
    """Prints the URL (v2) or the token (v3) and nothing else."""

    help = gettext_noop("Create a discovery token in a store that the panel runs.")
    examples = ("--size 3",)
    performs = actions.new_token

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--store",
            default="",
            metavar="NAME",
            help=_("discovery store; default: any v2 store"),
        )
        parser.add_argument(
            "--size",
            type=int,
            default=3,
            metavar="N",
            help=_("number of voting members"),
        )
        add_renamed_flag(
            parser,
            __name__,
            "--advertise-host",
            default="",
            metavar="HOST",
            help=_("host name that members use for a store bound to 0.0.0.0"),
        )

    def run(self, args: Namespace) -> ExitCode:
        _validate_host(args.reached_as)
        token = actions.new_token(
            self.actor,
            size=args.size,
            store=args.store,
            reached_as=args.reached_as,
        )
        if args.json:
            self.print_json(asdict(queries.token_row(token.pk)))
        else:
            self.print_line(token.address)
        return ExitCode.DONE

    def report_error(self, args: Namespace, error: PanelError) -> ExitCode:
        code = super().report_error(args, error)
        return ExitCode.FAILED if error.code == "token_not_ready" else code


def _validate_host(host: str) -> None:
    """Reject a host that would not give a URL that etcd can dial."""
    message = url_problem(f"http://{host}") if host else None
    if message is not None:
        problem = Problem(field="reached-as", code="host_invalid", text=message)
        raise SpecError([problem])
