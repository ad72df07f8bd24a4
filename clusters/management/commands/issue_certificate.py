"""Issue a client certificate from the command line."""

from argparse import Namespace
from contextlib import nullcontext
from dataclasses import asdict
from pathlib import Path

from django.core.management.base import CommandParser
from django.db import transaction
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions import Actor
from clusters.actions.authentication import read_unknown_auth
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import SpecError
from clusters.core.quantities import DAY, parse_duration
from clusters.core.tls.client_certificates import DEFAULT_DAYS
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import require_absent
from clusters.management.files import write_files
from clusters.queries.clusters.client_bundle import BUNDLE_FILES, client_bundle
from clusters.queries.tls.client_certificates import IssuedCertificate, bundle_name


class Command(PanelCommand):
    """Writes the files with mode 0600. Only `--json` without `--to` prints the key."""

    help = gettext_noop("Issue a client certificate and write its files.")
    examples = ("shop app", "shop patroni --for-gateway --to certs")
    performs = issue_certificate

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "client",
            help=_("name of the client; its etcd user if authentication is on"),
        )
        parser.add_argument(
            "--to",
            default="",
            metavar="FOLDER",
            help=_("folder for the files (default NAME-CLIENT; none with --json)"),
        )
        parser.add_argument(
            "--days",
            default=str(DEFAULT_DAYS),
            metavar="N",
            help=_("lifetime in days (default %(default)s)"),
        )
        parser.add_argument(
            "--for-gateway",
            action="store_true",
            help=_("omit the common name, for Patroni or curl with authentication on"),
        )
        parser.add_argument(
            "--force", action="store_true", help=_("replace existing files")
        )

    def run(self, args: Namespace) -> ExitCode:
        if args.json and not args.to:
            self.print_json(asdict(_issue(self.actor, args)))
            return ExitCode.DONE
        if not self.terminal.has_token:  # in the transaction, the action cannot
            read_unknown_auth(self.actor, args.name)
        # Locally, no certificate is recorded without its files. A transaction must not
        # wait for a remote client, because it blocks every other writer.
        with nullcontext() if self.terminal.has_token else transaction.atomic():
            issued, paths = self._issue_files(args)
        if args.json:
            public = {k: v for k, v in asdict(issued).items() if k != "key"}
            self.print_json(public | {"files": [str(path) for path in paths]})
            return ExitCode.DONE
        self.print_line(
            _("Serial number %(serial)s, valid until %(date)s.")
            % {"serial": issued.serial, "date": f"{issued.expires_at:%Y-%m-%d}"}
        )
        for path in paths:
            self.print_line(str(path))
        return ExitCode.DONE

    def _issue_files(self, args: Namespace) -> tuple[IssuedCertificate, list[Path]]:
        folder = Path(args.to or bundle_name(args.name, args.client.strip()))
        require_absent(folder, () if args.force else BUNDLE_FILES)
        issued = _issue(self.actor, args)
        try:
            files = client_bundle(args.name, issued)
            return issued, write_files(folder, files, is_private=True)
        except SpecError, KeyboardInterrupt:
            if self.terminal.has_token:
                revoke_certificate(self.actor, args.name, issued.serial, is_unused=True)
            raise


def _issue(actor: Actor, args: Namespace) -> IssuedCertificate:
    return issue_certificate(
        actor,
        args.name,
        name=args.client,
        for_gateway=args.for_gateway,
        days=parse_duration(str(args.days), DAY) or 0,
    )
