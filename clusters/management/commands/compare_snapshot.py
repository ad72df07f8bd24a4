"""Compare a snapshot with a running cluster from the command line."""

import shlex
from argparse import Namespace
from dataclasses import asdict
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.key_comparison import compare_snapshot, diff_snapshot_key
from clusters.actions.token_scope import TokenScope
from clusters.core.backups.key_comparison import (
    DIFFERENCES,
    PAGE_SIZE,
    Comparison,
    ComparisonQuery,
    KeyState,
    ValueDiff,
)
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.snapshot_keys import (
    add_subject_arguments,
    after_download,
    find_subjects,
    key_table,
)


class Command(PanelCommand):
    """Lists the keys that differ, or shows the diff of one key."""

    help = gettext_noop("Compare a snapshot with the keys of a running cluster.")
    examples = ("shop --prefix /config/", "1f3a9c2e --key /config/limits")
    performs = compare_snapshot
    token_scope = TokenScope.SNAPSHOT  # the snapshot implies the cluster

    def add_arguments(self, parser: CommandParser) -> None:
        add_subject_arguments(parser)
        scope = parser.add_mutually_exclusive_group()
        scope.add_argument(
            "--prefix", default="", help=_("compare only the keys with this prefix")
        )
        scope.add_argument("--key", help=_("show how this key's value differs"))
        parser.add_argument(
            "--state",
            action="append",
            choices=[state.value for state in KeyState],
            help=_("list keys in this state (repeatable; default: all that differ)"),
        )
        parser.add_argument(
            "--after", default="", metavar="KEY", help=_("list the keys after this one")
        )
        parser.add_argument(
            "--limit",
            type=int,
            default=PAGE_SIZE,
            metavar="N",
            help=_("maximum number of keys to list (default %(default)s)"),
        )
        parser.add_argument(
            "--revision",
            type=int,
            default=0,
            metavar="N",
            help=_("the cluster's revision to compare with (default: the current one)"),
        )

    def run(self, args: Namespace) -> ExitCode:
        subjects = (self.actor, *find_subjects(self, args))
        found: Comparison | ValueDiff
        if args.key is not None:
            diff = partial(diff_snapshot_key, *subjects, args.key, args.revision)
            found = after_download(self, diff)
        else:
            query = ComparisonQuery(
                prefix=args.prefix,
                states=tuple(args.state or DIFFERENCES),
                after=args.after,
                limit=args.limit,
                revision=args.revision,
            )
            found = after_download(self, partial(compare_snapshot, *subjects, query))
        if args.json:
            self.print_json(asdict(found))
        elif isinstance(found, ValueDiff):
            self._print_diff(found)
        else:
            self._print_comparison(found)
        return ExitCode.DONE

    def _print_comparison(self, found: Comparison) -> None:
        if found.counts is not None:
            template = _(
                "At revision %(revision)s: %(missing)s missing, %(changed)s changed, "
                "%(added)s added, %(unchanged)s unchanged."
            )
            values = {"revision": found.revision, **asdict(found.counts)}
            self.print_line(template % values)
        for line in key_table(found.keys):
            self.print_line(line)
        if found.next is not None:
            flags = f"--revision {found.revision} --after={shlex.quote(found.next)}"
            self.print_line(_("For more keys, add: %s") % flags)

    def _print_diff(self, found: ValueDiff) -> None:
        if found.key.state == KeyState.UNCHANGED:
            self.print_line(_("The values are equal."))
            return
        self.print_line("--- " + _("cluster, revision %s") % found.revision)
        self.print_line("+++ " + _("snapshot"))
        for line in found.lines:
            self.print_data("".join(map(_escape, line)))
        if found.is_truncated:
            self.print_error(_("The diff is incomplete because the value is long."))


def _escape(character: str) -> str:
    """Keep a value from sending control sequences to the terminal."""
    is_safe = character.isprintable() or character == "\t"
    return character if is_safe else ascii(character)[1:-1]
