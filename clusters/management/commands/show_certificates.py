"""Show a cluster's CAs and member certificates on the command line."""

from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict
from datetime import datetime

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.tables import format_table
from clusters.queries.tls.expiry import CertificateExpiry, certificate_expiry


class Command(PanelCommand):
    """Prints a table of CAs and one of members. Client certificates have their own."""

    help = gettext_noop("Show when the CAs and member certificates expire.")
    examples = ("shop",)
    is_managed_only = True
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        expiry = certificate_expiry(args.name)
        if args.json:
            self.print_json(asdict(expiry))
        elif not expiry.authorities:
            self.print_line(_("This cluster has no TLS."))
        else:
            for line in _lines(expiry):
                self.print_line(line)
        return ExitCode.DONE


def _lines(expiry: CertificateExpiry) -> Iterator[str]:
    authorities = (
        (str(row.generation), _date(row.expires_at), row.fingerprint)
        for row in expiry.authorities
    )
    yield from format_table([("CA", _("EXPIRES"), "SHA-256"), *authorities])
    yield ""
    headings = (_("MEMBER"), "CA", _("EXPIRES"), _("RENEWS"), _("STATUS"))
    members = (
        (
            row.member,
            str(row.generation),
            _date(row.expires_at),
            _date(row.renews_at),
            row.label,
        )
        for row in expiry.members
    )
    yield from format_table([headings, *members])
    yield from (f"{row.member}: {row.error}" for row in expiry.members if row.error)
    if expiry.server_names:
        yield _("Extra server names: %s") % ", ".join(expiry.server_names)


def _date(moment: datetime | None) -> str:
    return f"{moment:%Y-%m-%d}" if moment else "-"
