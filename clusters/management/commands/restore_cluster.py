"""Restore a snapshot from the command line."""

from argparse import Namespace
from collections.abc import Callable
from dataclasses import asdict
from functools import partial
from typing import Any
from uuid import UUID

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.backups.listing import await_first_listings
from clusters.actions.backups.point_in_time_restore import (
    restore_point_as_new,
    restore_point_in_place,
)
from clusters.actions.backups.restore_dry_run import (
    preview_point_in_place,
    preview_restore_in_place,
)
from clusters.actions.key_counts import count_keys_now
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.backups.key_counts import describe_new_cluster_keys
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.errors import Problem
from clusters.core.request import ClusterRequest
from clusters.management.base import ExitCode
from clusters.management.dry_runs import dry_run_exit_code, plan_lines, problems_json
from clusters.management.moments import (
    add_moment_arguments,
    has_moment,
    moment_json,
    names_history,
    preview_moment,
    print_notes,
)
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.management.restore_arguments import (
    add_settings_arguments,
    new_cluster_lines,
    parse_restore_settings,
)
from clusters.management.restore_command import RestoreCommand
from clusters.management.snapshots import add_snapshot_argument
from clusters.models.operation import Operation, OperationKind
from clusters.queries import OperationProgress
from clusters.queries.backups.dry_runs import restore_notes
from clusters.queries.backups.external import manual_restore_error
from clusters.queries.backups.point_in_time_checks import check_as_new
from clusters.queries.backups.restore_preview import RestorePreview, preview_restore
from clusters.queries.backups.restore_tls import needs_password, tls_of_request
from clusters.queries.backups.restore_validation import snapshot_cluster
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.lookup import find_snapshot_to_restore
from clusters.queries.texts import translate


class Command(RestoreCommand):
    """Requires either --as or --in-place, so that neither happens by mistake."""

    help = gettext_noop("Restore a snapshot or a time, as a new cluster or in place.")
    examples = (
        "shop --as shop2 --wait",
        "shop --at '10m ago' --in-place --dry-run",
        "1f3a9c2e --in-place --wait",
    )
    performs = actions.restore_in_place

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(
            parser,
            _(
                "snapshot ID, ID prefix, or cluster name (with --as, for its newest "
                "data; with --in-place, for its newest snapshot)"
            ),
        )
        add_moment_arguments(parser)
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument(
            "--as",
            dest="new_name",
            metavar="NAME",
            help=_("restore as a new cluster with this name"),
        )
        mode.add_argument(
            "--in-place",
            action="store_true",
            help=_(
                "restore into the snapshot's own cluster; etcdpanel cluster "
                "undo-restore reverts it"
            ),
        )
        parser.add_argument(
            "--host",
            action="append",
            default=[],
            metavar="NAME",
            help=_(
                "host of the new cluster (default: those of the old one, if managed)"
            ),
        )
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("warning to accept, such as size_even or exceeds_quota"),
        )
        parser.add_argument(
            "--confirm",
            metavar="NAME",
            help=_("the cluster's name, for a restore in place"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("show the plan and what would be lost, and change nothing"),
        )
        add_settings_arguments(parser)
        super().add_arguments(parser)

    def authorize(self, args: Namespace) -> None:
        super().authorize(args)
        if not args.in_place:  # it creates a cluster
            require_token_scope(self.actor, TokenScope.REFUSED)

    def run(self, args: Namespace) -> ExitCode:
        await_first_listings()
        if has_moment(args) or (not args.in_place and names_history(self, args)):
            return self._restore_moment(args)
        found = find_snapshot_to_restore(args.snapshot, scope=self.actor.scope)
        settings = parse_restore_settings(args)
        if not args.in_place:
            return self._restore_as_new(args, found, settings)
        settings.refuse_in_place()
        if args.dry_run:
            return self._preview_in_place(args, found)
        question = _("Type %s to restore it to this snapshot: ")
        row = queries.snapshot_row(found)
        if row.is_external:
            raise manual_restore_error(row.cluster, row.id)
        name = snapshot_cluster(get_snapshot(found)).name
        self.lead_with_keys(args, count_keys_now(self.actor, name), row.keys)
        self._report_clients(args, name)
        if args.confirm is None and self.terminal.is_interactive():
            preview_restore_in_place(self.actor, found)  # warn before the question
        confirm = read_confirmation(self, args, row.cluster, question)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.restore_in_place(
                self.actor,
                found,
                confirm=confirm,
                raise_revision=settings.raise_revision,
                accept=codes,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _restore_moment(self, args: Namespace) -> ExitCode:
        settings = parse_restore_settings(args)
        name, moment, point_in_time = preview_moment(self, args)
        problems: tuple[Problem, ...] = ()
        if args.in_place:
            settings.refuse_in_place()
            with self.warnings_held_back():
                point_in_time, problems = preview_point_in_place(
                    self.actor, name, moment, point_in_time, args.accept
                )
                self.lead_with_keys(
                    args, point_in_time.keys_now, point_in_time.keys_afterwards
                )
            self._report_clients(args, name)
        else:
            self._lead_with_new_keys(args, point_in_time.keys_afterwards)
        print_notes(self, args, point_in_time)
        new: dict[str, Any] = {}
        if args.dry_run and not args.in_place:
            chosen = {"hosts": args.host, "accept": args.accept, "settings": settings}
            preview = check_as_new(name, point_in_time, args.new_name, **chosen)
            self._describe(args, preview)
            new = asdict(preview)
        if args.dry_run:
            if args.json:
                self.print_json(
                    new
                    | moment_json(point_in_time)
                    | {"problems": problems_json(problems)}
                )
            for line in () if args.json else plan_lines((), problems):
                self.print_line(line)
            return dry_run_exit_code(problems)
        start: Callable[..., Operation] = partial(
            restore_point_as_new,
            new_name=args.new_name,
            hosts=args.host,
            settings=settings,
        )
        if args.in_place:
            question = _("Type %s to restore it to this data: ")
            confirm = read_confirmation(self, args, name, question)
            start = partial(
                restore_point_in_place,
                confirm=confirm,
                raise_revision=settings.raise_revision,
            )
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: start(self.actor, name, moment, accept=codes),
            _("Do it anyway? [y/N] "),
        )
        if not args.in_place and point_in_time.source:
            self._print_tls(args, operation, point_in_time.source)
        return self.report_operation(args, operation)

    def _restore_as_new(
        self,
        args: Namespace,
        found: UUID | str,
        settings: RestoreSettings,
    ) -> ExitCode:
        self._lead_with_new_keys(args, get_snapshot(found).manifest["keys"])
        if args.dry_run:
            chosen = {"hosts": args.host, "accept": args.accept, "settings": settings}
            preview = preview_restore(found, args.new_name, **chosen)
            if args.json:
                self.print_json(asdict(preview))
            self._describe(args, preview)
            for line in () if args.json else plan_lines((), ()):
                self.print_line(line)
            return ExitCode.DONE
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.restore_as_new(
                self.actor,
                found,
                args.new_name,
                hosts=args.host,
                accept=codes,
                settings=settings,
            ),
        )
        self._print_tls(args, operation, found)
        return self.report_operation(args, operation)

    def _print_tls(
        self, args: Namespace, operation: Operation, snapshot: UUID | str
    ) -> None:
        request = ClusterRequest.from_json(operation.request)
        row = get_snapshot(snapshot)
        if (request.tls or needs_password(row)) and not args.json:
            self.print_line(translate(tls_of_request(row, request).reason))

    def _lead_with_new_keys(self, args: Namespace, keys: int | None) -> None:
        self.lead_with_keys(args, None, keys, describe_new_cluster_keys(keys))

    def _preview_in_place(self, args: Namespace, found: UUID) -> ExitCode:
        with self.warnings_held_back():
            preview = preview_restore_in_place(self.actor, found, accept=args.accept)
            self.lead_with_keys(args, preview.keys_now, preview.keys_afterwards)
        self._report_clients(args, preview.name)
        if args.json:
            problems = problems_json(preview.problems)
            self.print_json(asdict(preview) | {"problems": problems})
        else:
            template = _("%(name)s would be restored to snapshot %(snapshot)s.")
            self.print_line(template % asdict(preview))
            for line in (preview.lost, *plan_lines(preview.steps, preview.problems)):
                self.print_line(line)
        return dry_run_exit_code(preview.problems)

    def _report_clients(self, args: Namespace, name: str) -> None:
        notes = restore_notes(name, raises=not args.keep_revision)
        self.report_client_notes(args, notes)

    def _describe(self, args: Namespace, preview: RestorePreview) -> None:
        for line in () if args.json else new_cluster_lines(preview):
            self.print_line(line)

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(_("%s serves the data of the snapshot.") % progress.cluster)
        if progress.kind == OperationKind.CREATE:
            self.print_line(queries.cluster_page(progress.cluster).reachability)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        found = super().extra_json(progress)
        if progress.kind == OperationKind.CREATE and progress.cluster_exists:
            page = queries.cluster_page(progress.cluster)
            return found | {"reachability": page.reachability}
        return found
