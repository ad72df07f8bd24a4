"""Restore the panel itself from an archive, into an empty database."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.panel import (
    ArchiveSource,
    RestoredPanel,
    find_archive,
    restore_panel,
)
from clusters.actions.takeover import take_over
from clusters.core.backups.bucket_addresses import parse_request
from clusters.core.backups.destinations import build_destination_request
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import (
    add_access_arguments,
    read_destination_values,
)
from clusters.management.files import read_chunks


class Command(PanelCommand):
    """Local only: it replaces the secret key, and the database has no users yet."""

    help = gettext_noop("Restore the panel from an archive, into an empty database.")
    examples = (
        "panel.archive --passphrase-file passphrase.txt",
        "/mnt/nas --passphrase-file pass.txt --take-over",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "address",
            metavar="SOURCE",
            help=_("an archive, or the folder or bucket of a backup destination"),
        )
        parser.add_argument(
            "--passphrase-file",
            required=True,
            metavar="FILE",
            help=_("file with the passphrase of the archive"),
        )
        parser.add_argument(
            "--take-over",
            action="store_true",
            help=_("let this panel make changes, in place of the original"),
        )
        parser.add_argument(
            "--archive",
            default="",
            metavar="NAME",
            help=_("an archive at the destination (default: the newest)"),
        )
        add_access_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        values = read_destination_values(args)
        archive = self._open(args, values)
        source = archive.address
        try:
            restored = restore_panel(
                self.actor,
                source,
                archive.chunks,
                values["passphrase"],
                archive.read_again,
            )
        except PanelError as error:
            if error.code != "archive_damaged" or not archive.previous:
                raise
            advice = say(
                "Restore the one before it: --archive {name}", name=archive.previous
            )
            raise PanelError(error.text, code=error.code, advice=advice) from error
        if args.take_over:
            take_over(self.actor)
        if args.json:
            more = {"source": source, "took_over": args.take_over}
            self.print_json(asdict(restored) | more)
        else:
            self._print_result(restored, source, took_over=args.take_over)
        return ExitCode.DONE

    def _open(self, args: Namespace, values: dict[str, str]) -> ArchiveSource:
        request = build_destination_request(values | {"name": ""})
        found = self.terminal.inspect(args.address)
        if found.is_dir or (
            not found.exists and parse_request(request).where.is_bucket
        ):
            return find_archive(request, args.archive)
        if args.archive:
            text = say("This is for a destination only. Leave it out for a file.")
            problem = Problem(field="archive", code="only_for_destinations", text=text)
            raise SpecError([problem])
        chunks = read_chunks(args.address, field="source")
        return ArchiveSource(address=args.address, chunks=chunks)

    def _print_result(
        self, restored: RestoredPanel, source: str, *, took_over: bool
    ) -> None:
        self.print_line(
            _("Restored %(source)s, written at %(time)s UTC. Clusters: %(count)s.")
            % {
                "source": source,
                "time": restored.created_at[:19].replace("T", " "),
                "count": restored.clusters,
            }
        )
        if restored.reencrypted:
            self.print_line(
                _("The stored secrets are now encrypted with ETCDPANEL_SECRET_KEY.")
            )
        if restored.absent_hosts:
            self.print_line(
                _(
                    "The members of these process hosts are in another home, and "
                    "this one cannot manage them: %s."
                )
                % ", ".join(restored.absent_hosts)
            )
        self.print_line(
            _(
                "Sessions and password links have ended. Users log in as at the time "
                "of the backup: disable those who have lost their access since."
            )
        )
        if restored.suspended_tokens:
            self.print_line(
                _(
                    "API tokens that are suspended until you confirm them: %s. List "
                    "them on this machine with: etcdpanel token confirm"
                )
                % restored.suspended_tokens
            )
        self.print_line(
            _("Start the panel. It takes over from the original.")
            if took_over
            else _(
                "Start the panel. It monitors the clusters, but changes nothing until "
                "an admin takes over."
            )
        )
