"""Copy the late writes of a migration's source from the command line."""

from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.migration.late_writes import copy_late_writes, preview_late_copy
from clusters.actions.migration.requests import read_migration
from clusters.actions.submission import AccessLevel
from clusters.core.migration.late_writes import incomplete_copy_error
from clusters.core.migration.results import CopyOutcome, LateCopy
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.migration_lines import (
    describe_recreated_keys,
    describe_unlisted_writes,
    late_write_lines,
)
from clusters.management.tables import format_table

_COPIED = {CopyOutcome.PUT, CopyOutcome.DELETE}


class Command(PanelCommand):
    """Never overwrites a key that has changed on the target."""

    help = gettext_noop("Copy the source's writes since a cut-over to the target.")
    examples = ("shop --dry-run", "shop --revision 1204")
    performs = copy_late_writes

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster (source or target)"))
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument(
            "--dry-run", action="store_true", help=_("list the keys and change nothing")
        )
        mode.add_argument(
            "--revision",
            type=int,
            metavar="N",
            help=_("skip keys written after this revision (default: the current one)"),
        )

    def required_access(self, args: Namespace) -> AccessLevel | None:
        return self.access  # a preview compares values

    def run(self, args: Namespace) -> ExitCode:
        if args.revision is None:
            found = preview_late_copy(self.actor, args.name)
            if found.keys and not args.dry_run:
                found = copy_late_writes(self.actor, args.name, revision=found.revision)
        else:
            found = copy_late_writes(self.actor, args.name, revision=args.revision)
        if not args.json:
            for line in (
                *self._describe(args, found),
                *self._describe_rest(args, found),
            ):
                self.print_line(line)
        if not (args.dry_run or found.is_complete):
            self.report_error(args, incomplete_copy_error(found))
            return ExitCode.FAILED
        if args.json:
            self.print_json(asdict(found))
        return ExitCode.DONE

    def _describe_rest(self, args: Namespace, found: LateCopy) -> Iterator[str]:
        if not args.dry_run:
            yield from late_write_lines(self, read_migration(self.actor, args.name))
        elif found.has_unlisted_writes:
            yield describe_unlisted_writes()

    def _describe(self, args: Namespace, found: LateCopy) -> Iterator[str]:
        if not found.keys:
            yield _("There are no late writes to copy.")
            return
        rows = [(str(each.outcome), each.key) for each in found.keys]
        yield from format_table([(_("OUTCOME"), _("KEY")), *rows])
        if found.may_recreate_keys:
            yield describe_recreated_keys()
        copied = sum(each.outcome in _COPIED for each in found.keys)
        counts = {"copied": copied, "left": len(rows) - copied}
        if args.dry_run:
            yield _("Keys to copy: %(copied)s. To leave unchanged: %(left)s.") % counts
            words = (args.name, "--revision", str(found.revision))
            yield _("To copy them: %s") % self.command_line("copy_late_writes", *words)
        else:
            yield _("Keys copied: %(copied)s. Left unchanged: %(left)s.") % counts
