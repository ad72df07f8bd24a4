"""Copy or rename keys from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.keyspace.staging import stage_copy
from clusters.management.base import ExitCode
from clusters.management.key_import import KeyImportCommand


class Command(KeyImportCommand):
    """Exports the keys and imports them again."""

    help = gettext_noop("Copy or rename keys, or copy them into another cluster.")
    examples = (
        "shop --prefix /config/ --cluster staging --wait",
        "shop --key /limit --new-prefix /limits --rename",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        scope = parser.add_mutually_exclusive_group(required=True)
        scope.add_argument("--prefix", help=_("only the keys with this prefix"))
        scope.add_argument(
            "--key", help=_("only this key; --new-prefix is its new name")
        )
        parser.add_argument(
            "--cluster",
            metavar="NAME",
            help=_("the cluster to write to (default: the same)"),
        )
        parser.add_argument(
            "--rename",
            action="store_true",
            help=_("then delete the old keys that are copied and unchanged"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        target, is_key = args.cluster or args.name, args.key is not None
        prefix = args.key if is_key else args.prefix
        file_id = stage_copy(self.actor, args.name, target, prefix, is_key=is_key)
        return self.import_file(args, target, file_id, prefix)
