"""Revoke a client certificate from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.tls.client_certificates import revoke_certificate
from clusters.core.tls.revocation import WILL_RESTART, Connections
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import pending_lines, resolve_serial
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import certificate_row


class Command(PanelCommand):
    """Records the revocation; the running panel delivers it to the members."""

    help = gettext_noop("Revoke a client certificate, and end its connections.")
    examples = ("shop app",)
    performs = revoke_certificate

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "certificate", help=_("name or serial number of the certificate")
        )
        parser.add_argument(
            "--no-restart",
            action="store_true",
            help=_("restart no member, so that open connections stay open"),
        )

    def run(self, args: Namespace) -> ExitCode:
        serial = resolve_serial(args.name, args.certificate)
        revoke_certificate(self.actor, args.name, serial, no_restart=args.no_restart)
        row = certificate_row(args.name, serial)
        if args.json:
            self.print_json(asdict(row))
            return ExitCode.DONE
        self.print_line(_("Revoked the certificate %s.") % row.name)
        if row.connections == Connections.CLOSING:
            self.print_line(translate(WILL_RESTART))
        for line in pending_lines(args.name):
            self.print_line(line)
        return ExitCode.DONE
