"""Take a snapshot from the command line."""

from argparse import Namespace
from functools import partial
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.backups.point_in_time import (
    preview_point_in_time,
    take_point_in_time_snapshot,
)
from clusters.core.errors import as_advisory
from clusters.management.base import ExitCode
from clusters.management.moments import after_log_download, moment_json, print_notes
from clusters.management.operation_start import OperationStartCommand
from clusters.management.snapshots import snapshot_table
from clusters.queries import OperationProgress
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.point_in_time import find_point_in_time_snapshot
from clusters.queries.lookup import find_optional_snapshot


class Command(OperationStartCommand):
    """With `--wait`, prints the new snapshot."""

    help = gettext_noop("Take a snapshot of a cluster, now or at a past time.")
    examples = (
        "shop --wait",
        "shop --at '10m ago' --wait",
        "shop --at 14:05Z --dry-run",
    )
    performs = actions.take_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        stored = _(
            "The panel stores it. To write it to a file, then run: "
            "etcdpanel snapshot download CLUSTER FILE"
        )
        parser.description = f"{self.help} {stored}"
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--at",
            metavar="TIME",
            help=_("save the data of this time: 14:05Z, '10m ago' or latest"),
        )
        parser.add_argument(
            "--revision",
            type=int,
            metavar="N",
            help=_("save the data of this revision"),
        )
        parser.add_argument(
            "--snapshot",
            metavar="ID",
            help=_("for a past time or revision: use the history of this snapshot"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("for a past time or revision: describe it and take no snapshot"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        if (
            args.at is None
            and args.revision is None
            and not (args.dry_run or args.snapshot)
        ):
            operation = actions.take_snapshot(self.actor, args.name)
            return self.report_operation(args, operation)
        at, revision = args.at or "", args.revision
        history = find_optional_snapshot(args.snapshot, self.actor.scope)
        wanted = {"at": at, "revision": revision, "snapshot": history}
        choose = partial(preview_point_in_time, self.actor, args.name, **wanted)
        preview = after_log_download(self, args, choose)
        print_notes(self, args, preview)
        report_advisory(as_advisory(preview.cautions))
        if args.json and args.dry_run:
            self.print_json(moment_json(preview))
        if args.dry_run:
            return ExitCode.DONE
        at = preview.requested_at.isoformat() if preview.requested_at else at
        shown = preview.revision if preview.requested_at else 0  # `latest` moves on
        operation = take_point_in_time_snapshot(
            self.actor,
            args.name,
            at=at,
            revision=revision,
            shown=shown,
            snapshot=history,
        )
        return self.report_operation(args, operation)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        row = find_point_in_time_snapshot(progress.id)
        return {"snapshot": row.id} if row else {}

    def print_success(self, progress: OperationProgress) -> None:
        rows, _more = queries.snapshot_list(cluster=progress.cluster, limit=1)
        row = find_point_in_time_snapshot(progress.id)
        self.print_table(snapshot_table([row] if row else rows))
