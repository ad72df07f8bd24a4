"""Decide a late write that was not copied, from the command line."""

import shlex
from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.migration import conflicts
from clusters.actions.submission import AccessLevel
from clusters.core.errors import field_error
from clusters.core.migration.results import Conflict, KeySide
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.printed_commands import make_runnable


class Command(PanelCommand):
    """Without --keep or --overwrite, it shows both sides and changes nothing."""

    help = gettext_noop("Compare a late write with the target, and keep one of them.")
    examples = ("shop /app/mode", "shop /app/mode --keep", "shop /app/mode --overwrite")
    performs = conflicts.overwrite_target

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster (source or target)"))
        parser.add_argument("key", help=_("any key of the transaction"))
        decision = parser.add_mutually_exclusive_group().add_argument
        decision("--keep", action="store_true", help=_("keep the target's keys"))
        decision(
            "--overwrite",
            action="store_true",
            help=_("write the whole transaction to the target"),
        )
        parser.add_argument(
            "--fingerprint",
            default="",
            help=_("refuse if the keys have changed since the comparison that gave it"),
        )

    def required_access(self, args: Namespace) -> AccessLevel | None:
        return self.access if args.keep or args.overwrite else AccessLevel.READ_VALUES

    def run(self, args: Namespace) -> ExitCode:
        if args.keep or args.overwrite:
            self._decide(args)
            return ExitCode.DONE
        if args.fingerprint:
            text = say("Only together with --keep or --overwrite.")
            raise field_error("fingerprint", "other_step", text)
        found = conflicts.read_conflict(self.actor, args.name, args.key)
        if args.json:
            self.print_json(asdict(found))
        for line in () if args.json else self._describe(args, found):
            self.print_data(line)
        return ExitCode.DONE

    def _decide(self, args: Namespace) -> None:
        subject = (self.actor, args.name, args.key)
        if args.keep:
            count = conflicts.keep_target(*subject, fingerprint=args.fingerprint)
            template = _("Keys that the target keeps as they are: %s.")
        else:
            shown = args.fingerprint or conflicts.read_conflict(*subject).fingerprint
            count = conflicts.overwrite_target(*subject, fingerprint=shown)
            template = _("Keys overwritten on the target: %s.")
        if args.json:
            self.print_json({"count": count})
        else:
            self.print_line(template % count)

    def _describe(self, args: Namespace, found: Conflict) -> Iterator[str]:
        for each in found.keys:
            yield each.key
            yield "  " + _("source: %s") % _describe_side(each.source)
            yield "  " + _("target: %s") % _describe_side(each.target)
            if each.keeps_lease:
                yield "  " + _(
                    "The target's key keeps its lease, so a copy would expire with it."
                )
            if each.loses_lease:
                yield "  " + _(
                    "The target lacks its lease, so a copy would not expire."
                )
        words = ["--fingerprint", found.fingerprint]
        subject = ["--", args.name, shlex.quote(args.key)]
        line = self.command_line("resolve_late_write", "--keep", *words, *subject)
        yield _("To keep the target's keys: %s") % make_runnable(line)
        if not found.is_complete:
            yield _("Some keys of this transaction are not listed.")
            return
        line = self.command_line("resolve_late_write", "--overwrite", *words, *subject)
        yield _("To overwrite them: %s") % make_runnable(line)


def _describe_side(side: KeySide | None) -> str:
    if side is None:
        return _("does not exist")
    return repr(side.preview) + ("…" if side.is_truncated else "")
