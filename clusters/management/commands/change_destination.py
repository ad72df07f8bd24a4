"""Replace a backup destination's access key from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions import Asker
from clusters.management.asking import Exit, PanelCommand
from clusters.management.files import text_of
from clusters.management.places import await_look, place_table
from clusters.models.operation import Via


class Command(PanelCommand):
    """Waits for a worker to try the new key."""

    help = gettext_noop("Replace the access key of a bucket.")
    examples = ("s3 --access-key AKIA… --secret-key-file key.txt",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "--access-key", required=True, metavar="ID", help=_("access key ID")
        )
        parser.add_argument(
            "--secret-key-file",
            required=True,
            metavar="FILE",
            help=_("file with the secret access key; - for standard input"),
        )

    def run(self, given: Namespace) -> Exit:
        secret = text_of(given.secret_key_file, field="secret-key-file").rstrip("\r\n")
        asker = Asker(user=None, via=Via.COMMAND)
        actions.change_key(asker, given.name, given.access_key, secret)
        place = await_look(given.name)
        if given.json:
            self.print_json(asdict(place))
        else:
            self.print_table(place_table([place]))
        if place.reason and not given.json:
            self.print_error(f"{place.reason} {place.cure}".rstrip())
        return Exit.DONE if place.usable is not False else Exit.FAILED
