"""Print what a client needs to connect to a cluster."""

from argparse import Namespace
from dataclasses import asdict, replace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.tls.temporary_certificates import (
    TemporaryCertificate,
    issue_temporary_certificate,
)
from clusters.actions.token_scope import TokenScope
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.core.tls.temporary_certificates import DEFAULT_MINUTES, MAX_MINUTES
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.clusters.client_access import client_access


class Command(PanelCommand):
    """Always prints JSON. `etcdpanel etcdctl` reads it."""

    help = gettext_noop("Print a cluster's endpoints and short-lived credentials.")
    examples = ("shop", "shop --as app --minutes 30")
    access = AccessLevel.VIEW  # the certificate's action requires more
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--as",
            dest="etcd_user",
            default="",
            metavar="USER",
            help=_("etcd user that the certificate names (default: panel-YOURNAME)"),
        )
        parser.add_argument(
            "--minutes",
            type=int,
            default=DEFAULT_MINUTES,
            metavar="N",
            help=_("lifetime of the certificate (default %%(default)s, at most %d)")
            % MAX_MINUTES,
        )
        parser.add_argument(
            "--no-certificate", action="store_true", help=_("issue no certificate")
        )

    def run(self, args: Namespace) -> ExitCode:
        access, client = client_access(args.name), None
        if access.needs_certificate and not args.no_certificate:
            client = asdict(self._issue_certificate(args))
        elif args.etcd_user:
            text = say(
                "--as names the user of a certificate, and none is issued here. Use "
                "etcdctl's --user or --cert instead."
            )
            raise SpecError([Problem(field="as", code="invalid", text=text)])
        self.print_json(asdict(access) | {"client": client})
        return ExitCode.DONE

    def _issue_certificate(self, args: Namespace) -> TemporaryCertificate:
        try:
            return issue_temporary_certificate(
                self.actor, args.name, name=args.etcd_user, minutes=args.minutes
            )
        except SpecError as error:  # the certificate's `name` is --as here
            problems = [
                replace(problem, field="as") if problem.field == "name" else problem
                for problem in error.problems
            ]
            raise SpecError(problems) from error
