"""Restore single keys from a snapshot from the command line."""

from argparse import Namespace
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.deleted_keys import find_deletes
from clusters.actions.backups.key_restore import (
    KeyRestorePreview,
    preview_key_restore,
    restore_keys,
)
from clusters.actions.backups.past_keys import advising_earlier_data, preview_past_keys
from clusters.actions.backups.point_in_time_restore import restore_point_keys
from clusters.actions.backups.restore_dry_run import count_selected_keys
from clusters.actions.backups.undo_delete import (
    UndoRequest,
    preview_delete_undo,
    undo_delete,
)
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.core.backups.key_counts import describe_selected_keys
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import NotFoundError, SpecError, field_error
from clusters.core.keyspace.undo import LAST
from clusters.core.text import say
from clusters.management.base import ExitCode
from clusters.management.dry_runs import problems_json
from clusters.management.moments import (
    add_moment_arguments,
    has_moment,
    moment_json,
    preview_moment,
    print_notes,
)
from clusters.management.past_deletes import deletes_json, describe_deletes
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.management.restore_command import RestoreCommand
from clusters.management.snapshot_keys import (
    add_subject_arguments,
    after_download,
    find_subjects,
    key_table,
)
from clusters.queries import OperationProgress
from clusters.queries.backups.point_in_time import PointInTimePreview
from clusters.queries.backups.point_in_time_checks import check_keys
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.lookup import find_history
from clusters.queries.texts import translate


class Command(RestoreCommand):
    """Compares the selected keys, then writes them while the cluster serves."""

    help = gettext_noop("Undo a delete, or restore single keys, without downtime.")
    examples = (
        "shop --prefix /config/ --undo-delete last --dry-run",
        "shop --prefix /config/ --dry-run",
        "shop --at '10m ago' --prefix /config/ --changed --wait",
        "1f3a9c2e --key /config/limits --wait",
    )
    performs = restore_keys
    token_scope = TokenScope.SNAPSHOT  # the snapshot implies the cluster

    def add_arguments(self, parser: CommandParser) -> None:
        add_subject_arguments(parser)
        add_moment_arguments(parser)
        parser.add_argument(
            "--undo-delete",
            metavar="DELETES",
            help=_(
                "restore only the keys of these deletes: revisions such as 41,57-60, "
                "the ID of a rename, or last"
            ),
        )
        scope = parser.add_mutually_exclusive_group()
        scope.add_argument(
            "--prefix", help=_("restore the missing keys with this prefix ('' for all)")
        )
        scope.add_argument(
            "--key",
            action="append",
            help=_("restore this key, whether missing or changed (repeatable)"),
        )
        parser.add_argument(
            "--changed",
            action="store_true",
            help=_("with --prefix, also overwrite the keys whose value has changed"),
        )
        parser.add_argument(
            "--without-lease",
            action="store_true",
            help=_("restore keys whose lease has expired as permanent keys"),
        )
        parser.add_argument(
            "--revision",
            type=int,
            default=0,
            metavar="N",
            help=_("skip keys written after this revision (default: the current one)"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("list the keys and change nothing"),
        )
        add_accept(parser)
        super().add_arguments(parser)

    def required_access(self, args: Namespace) -> AccessLevel | None:
        return AccessLevel.READ_VALUES if args.dry_run else self.access

    def run(self, args: Namespace) -> ExitCode:
        selection = KeySelection(
            prefix=args.prefix or "",
            keys=tuple(args.key or ()),
            changed=args.changed,
            without_lease=args.without_lease,
        )
        if args.undo_delete is not None:
            return self._undo(args, selection)
        if args.prefix is None and not args.key:
            text = say("Give --prefix, --key or --undo-delete.")
            raise field_error("prefix", "required", text)
        if has_moment(args):
            return self._restore_moment(args, selection)
        return self._restore_snapshot(args, selection)

    def _restore_snapshot(self, args: Namespace, selection: KeySelection) -> ExitCode:
        if args.revision and not args.json:
            template = _(
                "--revision only skips keys that were written later. To restore the "
                "data of that revision, use: --at-revision %s"
            )
            self.print_error(template % args.revision)
        try:
            name, snapshot_id = find_subjects(self, args, is_restore=True)
            subjects = (self.actor, name, snapshot_id, selection)
            compare = partial(preview_key_restore, *subjects, args.revision)
            with self.warnings_held_back():
                preview = after_download(self, partial(compare, accept=args.accept))
                self._lead(args, preview)
        except SpecError as error:
            if error.code in {"no_such_key", "no_such_snapshot"}:
                with suppress(NotFoundError):  # the argument names no cluster
                    self._point_to_delete(args, args.snapshot, None)
            raise
        if args.snapshot == name:
            self._point_to_delete(args, name, get_snapshot(snapshot_id).revision)
        if args.dry_run:
            self._print_preview(args, preview)
            return ExitCode.DONE
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: restore_keys(
                *subjects,
                revision=preview.revision,
                cluster_id=preview.cluster_id,
                accept=codes,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _undo(self, args: Namespace, selection: KeySelection) -> ExitCode:
        name, history = find_history(args.snapshot, scope=self.actor.scope)
        if has_moment(args) or args.cluster not in {None, name}:
            text = say("An undo takes no time, revision or other cluster.")
            raise field_error("undo_delete", "invalid", text)
        wanted = UndoRequest(
            deletes=args.undo_delete, selection=selection, snapshot=history
        )
        compare = partial(
            preview_delete_undo,
            self.actor,
            name,
            wanted,
            args.revision,
            accept=args.accept,
        )
        with self.warnings_held_back():
            found = after_download(self, compare)
            counts = found.keys.keys_now, found.keys.keys_afterwards
            prefix = None if selection.keys else found.selection.prefix
            self.lead_with_keys(args, *counts, describe_selected_keys(prefix, *counts))
        for line in () if args.json else describe_deletes(found):
            self.print_line(line)
        if args.dry_run:
            self._print_preview(args, found.keys, **deletes_json(found))
            return ExitCode.DONE
        if wanted.deletes.strip() == LAST:  # another delete may follow
            wanted = replace(wanted, deletes=str(found.chosen))
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: undo_delete(
                self.actor,
                name,
                wanted,
                accept=codes,
                revision=found.keys.revision,
                cluster_id=found.keys.cluster_id,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _restore_moment(self, args: Namespace, selection: KeySelection) -> ExitCode:
        own = find_history(args.snapshot, scope=self.actor.scope)[0]
        with advising_earlier_data(own, selection):
            name, moment, point_in_time = preview_moment(self, args)
        if args.cluster and not (args.cluster == name and moment.parse(name).cluster):
            text = say("For another cluster, first write a snapshot of that time.")
            raise field_error("cluster", "other_cluster", text)
        moment.parse(name).require_cluster()
        subjects = self.actor, name, point_in_time, selection
        with self.warnings_held_back():
            compared = preview_past_keys(*subjects, args.accept)
            point_in_time = count_selected_keys(*subjects, compared)
            self._lead(args, point_in_time)
        if point_in_time.keys_afterwards == 0 and not args.json:
            self.print_error(
                _(
                    "No key had this prefix at that moment. Check the prefix, "
                    "including its slashes."
                )
            )
        print_notes(self, args, point_in_time)
        if args.at and not point_in_time.requested_at:
            self._point_to_delete(args, name, point_in_time.revision)
        if args.dry_run:
            check_keys(name, moment, point_in_time, selection, args.accept)
            if args.json:
                keys = {"compared": compared and _as_json(compared)}
                self.print_json(moment_json(point_in_time) | keys)
            elif compared:
                self._print_preview(args, replace(compared, problems=()))
            return ExitCode.DONE
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: restore_point_keys(
                self.actor,
                name,
                moment,
                selection,
                revision=args.revision,
                accept=codes,
            ),
        )
        return self.report_operation(args, operation)

    def _lead(
        self, args: Namespace, found: KeyRestorePreview | PointInTimePreview
    ) -> None:
        counts = found.keys_now, found.keys_afterwards
        self.lead_with_keys(args, *counts, describe_selected_keys(args.prefix, *counts))

    def _point_to_delete(
        self, args: Namespace, name: str, revision: int | None
    ) -> None:
        """Say so if the data lacks the values that the last delete removed."""
        if args.prefix is None or args.json:
            return
        found = find_deletes(self.actor, name, args.prefix)
        if (last := found.last) and last.before != revision:
            if revision is None:
                template = _(
                    "For the values just before the last delete under the prefix, "
                    "use: --undo-delete %s"
                )
            elif revision < last.before:
                template = _(
                    "This data is older than the last delete under the prefix. For "
                    "the values just before it, use: --undo-delete %s"
                )
            else:
                template = _(
                    "This data is from after the last delete under the prefix. For "
                    "the values just before it, use: --undo-delete %s"
                )
            self.print_error(template % last.id)
        if not found.is_complete:
            self.print_error(
                _(
                    "The search for the last delete did not finish, so this data may "
                    "be older than that delete. To choose the moment, give --at a time."
                )
            )

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(progress.explanation)

    def _print_preview(
        self, args: Namespace, preview: KeyRestorePreview, **more: object
    ) -> None:
        if args.json:
            self.print_json(_as_json(preview) | more)
            return
        for line in key_table(preview.keys):
            self.print_line(line)
        skipped = preview.lease_expired + preview.left_alone
        if unlisted := preview.restored + skipped - len(preview.keys):
            self.print_line(_("Not listed: %s") % unlisted)
        self.print_line(_("Keys to restore: %s") % preview.restored)
        if preview.lease_expired and args.without_lease:
            template = _(
                "Keys to skip because they are the addresses of API servers whose "
                "lease has expired: %s"
            )
            self.print_line(template % preview.lease_expired)
        elif preview.lease_expired:
            template = _(
                "Keys to skip because their lease has expired: %s. Use "
                "--without-lease to restore them."
            )
            self.print_line(template % preview.lease_expired)
        for problem in preview.problems:
            self.print_line(f"{problem.code}: {translate(problem.text)}")
        template = _("To skip keys that are written from now on, add: --revision %s")
        self.print_line(template % preview.revision)


def _as_json(preview: KeyRestorePreview) -> dict[str, object]:
    fields = {name: one for name, one in asdict(preview).items() if name != "counts"}
    return fields | {"problems": problems_json(preview.problems)}
