"""Copy the file of a snapshot from the command line."""

import re
from argparse import Namespace
from collections.abc import Sequence
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import wait_until
from clusters.management.files import copy_file
from clusters.management.parser import prepare_arguments
from clusters.management.snapshots import add_snapshot_argument, snapshot_table
from clusters.management.verb_arguments import OWNER
from clusters.queries.lookup import ID_PREFIX, find_snapshot

# A large snapshot may have to be fetched over a slow connection.
_FETCH_TIMEOUT_SECONDS = 3600.0


class Command(PanelCommand):
    """The copy is for `etcdutl snapshot restore`."""

    help = gettext_noop("Save the file of a snapshot.")
    examples = ("shop shop.db", "1f3a9c2e /mnt/backup/")
    performs = actions.open_snapshot
    _folders: Sequence[Path] = ()

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)
        parser.add_argument("file", type=Path, help=_("file or folder to write to"))
        prepare_arguments(parser, self._note_folders)

    def _note_folders(self, arguments: Sequence[str]) -> list[str]:
        """Remember the paths with a trailing slash, which `Path` drops."""
        self._folders = [Path(word) for word in arguments if word.endswith("/")]
        return list(arguments)

    def run(self, args: Namespace) -> ExitCode:
        is_id = re.fullmatch(rf"latest|{ID_PREFIX.pattern}", str(args.file).lower())
        if is_id and getattr(args, OWNER, "") is None:
            text = say(
                "{name} looks like a snapshot, so the file is missing. Add a file name "
                "such as backup.db.",
                name=str(args.file),
            )
            raise field_error("file", "invalid", text)
        snapshot_id = find_snapshot(args.snapshot, scope=self.actor.scope)
        if self.stderr.isatty() and not args.json:  # a name selects the newest one
            for line in snapshot_table([queries.snapshot_row(snapshot_id)]):
                self.stderr.write(line, style_func=str)
        actions.fetch_snapshot(self.actor, snapshot_id)
        if queries.snapshot_row(snapshot_id).is_coming:
            if not args.json:
                self.print_line(_("Copying it to the panel's disk first."))
            wait_until(
                lambda: not queries.snapshot_row(snapshot_id).is_coming,
                _FETCH_TIMEOUT_SECONDS,
            )
        found = actions.open_snapshot(self.actor, snapshot_id)
        # A missing folder is an error: its disk may not be mounted.
        is_folder = self.terminal.inspect(str(args.file)).is_dir
        is_folder |= args.file in self._folders
        target = args.file / found.name if is_folder else args.file
        copy_file(found.path, target)
        if args.json:
            self.print_json({"file": str(target), "size": found.size})
        else:
            self.print_line(str(target))
        return ExitCode.DONE
