"""Revoke a client certificate from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.tls.client_certificates import revoke_certificate
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import pending_lines, resolve_serial
from clusters.queries.tls.client_certificates import certificate_row


class Command(PanelCommand):
    """Records the revocation; the running panel delivers it to the members."""

    help = gettext_noop("Revoke a client certificate, for new connections.")
    examples = ("shop app",)
    performs = revoke_certificate

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "certificate", help=_("name or serial number of the certificate")
        )

    def run(self, args: Namespace) -> ExitCode:
        serial = resolve_serial(args.name, args.certificate)
        revoke_certificate(self.actor, args.name, serial)
        row = certificate_row(args.name, serial)
        if args.json:
            self.print_json(asdict(row))
            return ExitCode.DONE
        message = _("Revoked the certificate %s. Open connections stay open.")
        for line in (message % row.name, *pending_lines(args.name)):
            self.print_line(line)
        return ExitCode.DONE
