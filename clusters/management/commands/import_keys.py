"""Import a file of keys from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.keyspace.staging import receive_keys
from clusters.core.keyspace.import_formats import ReadOptions
from clusters.management.base import ExitCode
from clusters.management.files import get_size, read_chunks
from clusters.management.key_import import KeyImportCommand


class Command(KeyImportCommand):
    """Adds and changes keys while the cluster serves, and deletes none."""

    help = gettext_noop("Import the keys of a file.")
    examples = (
        "shop keys.json --dry-run",
        "staging keys.json --prefix /prod/ --new-prefix /test/",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "file",
            help=_(
                "an export of the panel, etcdctl or etcd-workbench; - is standard input"
            ),
        )
        parser.add_argument(
            "--prefix", default="", help=_("only the keys with this prefix")
        )
        parser.add_argument(
            "--literal-keys",
            action="store_true",
            help=_("read no escapes in the keys of a map"),
        )
        parser.add_argument(
            "--nested-json",
            action="store_true",
            help=_("store the objects and lists of a JSON map as JSON text"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        with receive_keys(self.actor, args.name, size=get_size(args.file)) as incoming:
            chunks = read_chunks(args.file, field="file")
            file_id = incoming.stage(chunks, ReadOptions.select(vars(args)))
        return self.import_file(args, args.name, file_id, args.prefix)
