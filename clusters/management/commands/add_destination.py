"""Add a backup destination from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions import Asker
from clusters.core.place_fields import PLACE_FIELDS
from clusters.core.places import request_of
from clusters.management.asking import Exit, PanelCommand
from clusters.management.files import text_of
from clusters.management.places import await_look, disk_warnings, place_table
from clusters.management.requests import add_argument, answers_from
from clusters.models.operation import Via
from clusters.queries.texts import translate

# Secrets come from files because `ps` shows arguments.
_FILES = ("secret_key", "passphrase", "ca")


class Command(PanelCommand):
    """Waits for a worker to open it, so that a wrong key is reported at once."""

    help = gettext_noop("Add a backup destination for copies of snapshots.")
    examples = (
        "nas /mnt/nas/etcd --passphrase-file passphrase.txt",
        "s3 s3://etcd --access-key ID --secret-key-file key",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument("address", help=translate(PLACE_FIELDS["address"].help))
        for name, row in PLACE_FIELDS.items():
            if name not in {*_FILES, "address"}:
                add_argument(parser, row)
        for flag, words in (
            ("--secret-key-file", _("file with the secret access key")),
            ("--ca-file", _("CA certificate (PEM)")),
            ("--passphrase-file", _("file with the passphrase that encrypts copies")),
        ):
            parser.add_argument(flag, default="", metavar="FILE", help=words)

    def run(self, given: Namespace) -> Exit:
        plain = {n: row for n, row in PLACE_FIELDS.items() if n not in _FILES}
        said = answers_from(
            given, {n: row for n, row in plain.items() if n != "address"}
        )
        said |= {"name": given.name, "address": given.address}
        said |= {name: _text(given, name) for name in _FILES}
        asker = Asker(user=None, via=Via.COMMAND)
        place = await_look(actions.add_place(asker, request_of(said)).name)
        if given.json:
            self.print_json(asdict(place))
        else:
            self.print_table(place_table([place]))
            for line in disk_warnings([place]):
                self.print_line(line)
            if place.usable is None:
                self.print_line(
                    _(
                        "No worker has checked the destination yet. Is the panel "
                        "running?"
                    )
                )
        if place.reason and not given.json:
            self.print_error(f"{place.reason} {place.cure}".rstrip())
        return Exit.DONE if place.usable is not False else Exit.FAILED


def _text(given: Namespace, name: str) -> str:
    path = getattr(given, f"{name}_file")
    if not path:
        return ""
    written = text_of(path, field=f"{name}-file".replace("_", "-"))
    return written if name == "ca" else written.rstrip("\r\n")
