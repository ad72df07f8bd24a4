"""Print or follow the logs of a cluster's members."""

import heapq
import json
from argparse import Namespace
from collections.abc import Iterable
from contextlib import closing
from dataclasses import asdict
from functools import partial
from operator import attrgetter
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.logs.batch import LogBatch, LogNotice, MemberLine
from clusters.actions.logs.reader import LogReader
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.core.errors import PanelError, Unavailable
from clusters.core.logs.request import DEFAULT_TAIL, LEVELS, MAX_TAIL
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.parser import prepare_arguments
from clusters.management.verb_arguments import split_lists


class Command(PanelCommand):
    """Prints lines to stdout and the panel's notices to stderr."""

    help = gettext_noop("Print or follow the logs of a cluster's members.")
    examples = (
        "shop --follow",
        "shop --level warn --since 1h",
        "shop --member etcd2 --grep leader --json",
    )
    is_managed_only = True
    access = AccessLevel.READ_LOGS
    token_scope = TokenScope.CLUSTER

    def create_parser(
        self, prog_name: str, subcommand: str, **kwargs: Any
    ) -> CommandParser:
        """Take members after flags too."""
        parser = super().create_parser(prog_name, subcommand, **kwargs)
        vars(parser)["parse_args"] = parser.parse_intermixed_args
        prepare_arguments(parser, partial(split_lists, parser))
        return parser

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "members",
            nargs="*",
            default=[],
            metavar="member",
            help=_("only these members"),
        )
        parser.add_argument(
            "-f",
            "--follow",
            action="store_true",
            help=_("keep printing new lines until Ctrl-C"),
        )
        parser.add_argument(
            "--member",
            action="append",
            default=[],
            metavar="NAME",
            help=_("only this member; can be repeated"),
        )
        parser.add_argument(
            "--level", default="", help=_("minimum level: %s") % ", ".join(LEVELS)
        )
        parser.add_argument(
            "--grep",
            default="",
            metavar="TEXT",
            help=_("only lines that contain this text, in any case"),
        )
        parser.add_argument(
            "--since",
            default="",
            metavar="TIME",
            help=_("a duration such as 15m, or a time such as 2026-01-31T08:00:00Z"),
        )
        parser.add_argument(
            "-n",
            "--tail",
            default="",
            metavar="N",
            help=_("number of past lines (default %(usual)s; with --since, %(most)s)")
            % {"usual": DEFAULT_TAIL, "most": MAX_TAIL},
        )

    def run(self, args: Namespace) -> ExitCode:
        names = ("level", "grep", "since", "tail")
        params = {name: str(getattr(args, name)) for name in names}
        params["member"] = ",".join([*args.members, *args.member])
        with closing(LogReader(self.actor, args.name, params)) as reader:
            if args.follow:
                self._follow(args, reader)
                return ExitCode.DONE
            batch = reader.read()
        self._print_batch(args, batch, known=[])
        return ExitCode.FAILED if batch.failures else ExitCode.DONE

    def report_error(self, args: Namespace, error: PanelError) -> ExitCode:
        code = super().report_error(args, error)
        return ExitCode.FAILED if isinstance(error, Unavailable) else code

    def _follow(self, args: Namespace, reader: LogReader) -> None:
        batch = reader.poll()
        reader.require_worker()  # later outages are waited out
        known: list[LogNotice] = []
        while not self.terminal.is_output_closed():
            self._print_batch(args, batch, known)
            if known and not batch.failures:
                message = _("All logs can be read again.")
                notice = LogNotice(member="", code="resumed", message=message)
                self._print_notice(args, notice)
            known, batch = batch.failures, reader.poll()

    def _print_batch(
        self, args: Namespace, batch: LogBatch, known: list[LogNotice]
    ) -> None:
        for notice in (*batch.notices, *batch.failures):
            if notice not in known and notice.time is None:
                self._print_notice(args, notice)
        width = max(map(len, batch.members), default=0)
        marks = [notice for notice in batch.notices if notice.time]
        items: Iterable[LogNotice | MemberLine] = heapq.merge(
            marks, batch.lines, key=attrgetter("time")
        )
        for item in items:
            if isinstance(item, MemberLine):
                self.print_data(_to_json(item) if args.json else _format(item, width))
            else:
                self.stdout.flush()  # both streams may go to one file
                self._print_notice(args, item)
        self.stdout.flush()

    def _print_notice(self, args: Namespace, notice: LogNotice) -> None:
        self.print_error(_to_json(notice) if args.json else _escape(notice.message))


def _to_json(item: MemberLine | LogNotice) -> str:
    """Return one line of ASCII, so that no character can control a terminal."""
    time = item.time and f"{item.time:%Y-%m-%dT%H:%M:%S.%fZ}"
    return json.dumps(asdict(item) | {"time": time})


def _format(line: MemberLine, width: int) -> str:
    fields = dict(line.fields)
    trace = fields.pop("stacktrace", "")
    time = f"{line.time:%Y-%m-%dT%H:%M:%S.%f}"[:-3] + "Z"
    parts = [
        f"{time} {line.member:<{width}} {line.level.upper() or '-':<5} {line.message}",
        *(f"{name}={_quote(value)}" for name, value in fields.items()),
        *([_("[truncated]")] if line.truncated else []),
    ]
    frames = [f"    {frame.expandtabs(4)}" for frame in trace.split("\n") if frame]
    return "\n".join(map(_escape, [" ".join(parts), *frames]))


def _quote(value: str) -> str:
    needs_quotes = not value or " " in value
    return json.dumps(value, ensure_ascii=False) if needs_quotes else value


def _escape(text: str) -> str:
    """Show control characters, such as those of terminal escapes, as `\\x1b`."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text)
