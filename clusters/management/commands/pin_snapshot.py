"""Pin or unpin a snapshot from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.list_tables import SHORT_ID
from clusters.management.snapshots import add_snapshot_argument
from clusters.queries.lookup import find_snapshot


class Command(PanelCommand):
    """The panel never deletes a pinned snapshot automatically."""

    help = gettext_noop("Pin a snapshot, so that retention never deletes it.")
    examples = ("1f3a9c2e", "1f3a9c2e --off")
    performs = actions.pin_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)
        parser.add_argument("--off", action="store_true", help=_("unpin the snapshot"))

    def run(self, args: Namespace) -> ExitCode:
        found = find_snapshot(args.snapshot, scope=self.actor.scope)
        row = actions.pin_snapshot(self.actor, found, pinned=not args.off)
        if args.json:
            self.print_json(asdict(queries.snapshot_row(row.pk)))
        else:
            pinned = _(
                "Snapshot %(id)s of %(cluster)s, taken %(time)s UTC, is pinned. It is "
                "kept until you unpin or delete it."
            )
            unpinned = _(
                "Snapshot %(id)s of %(cluster)s, taken %(time)s UTC, is unpinned. The "
                "retention rules apply to it."
            )
            values = {
                "id": str(row.pk)[:SHORT_ID],
                "cluster": row.cluster_name,
                "time": f"{row.taken_at:%Y-%m-%d %H:%M}",
            }
            self.print_line((pinned if row.pinned else unpinned) % values)
        return ExitCode.DONE
