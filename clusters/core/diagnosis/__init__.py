"""Explain a member's last lines: which cause they name, and what to do about it.

etcd ends every failed start with "discovery failed", in static clusters too; so the
`error` field of a line decides before its `msg`, and the last word before earlier ones.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from clusters.core.diagnosis.causes import (
    CAUSES,
    DATA_CAUSES,
    DISCOVERY_CAUSES,
    PROCESSOR_CAUSES,
    Cause,
    Remedy,
)
from clusters.core.diagnosis.log_lines import parse_json_entry
from clusters.core.text import Text

# A failed discovery is told in detail, and often names a general cause inside.
ALL_CAUSES = (*DISCOVERY_CAUSES, *CAUSES, *DATA_CAUSES, *PROCESSOR_CAUSES)

# No start mends these.
PERMANENT_CAUSES = frozenset(
    {
        "data_damaged",
        "already_bootstrapped",
        "member_was_removed",
        "version_too_old",
        "v2_content_left",
    }
)

# A panic has up to 60 lines of stack after what it says, and a start 30 before.
LINES_TO_READ = 200
_LINES_TO_SHOW = 40

# What a start writes first: etcd 3.5 and later, and 3.4.
_STARTUP_MESSAGES = ("Running: ", "configuring peer listeners")
_VARIABLE = re.compile(r"environment variable")
_PRE_STARTUP = re.compile(r"environment variable|Running http and grpc server")
_FATAL = frozenset({"error", "dpanic", "panic", "fatal"})
# etcd's own client warns in its own format, of what it tries again.
_CLIENT = re.compile(r"(?:INFO|WARNING): \[core\]")
_CONNECT_ATTEMPT = re.compile(r"failed to connect to \{Addr: \"(?P<address>[^\"]+)")
_STACK = re.compile(r"goroutine \d+ (?:gp=\S+ .*)?\[")
_SKIPPED_FIELDS = frozenset(
    {"level", "ts", "caller", "msg", "error", "stacktrace", "args"}
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Explanation:
    """What the log says to somebody who knows etcd, and the line that says it."""

    code: str
    cause: Text
    advice: Text
    line: str
    is_wait: bool = False
    remedy: Remedy = Remedy.NONE


@dataclass(frozen=True, kw_only=True, slots=True)
class _Line:
    """One line: its weight, its error, and all of its words."""

    raw: str
    is_final: bool
    is_info: bool
    error: str
    text: str


def explain_log(lines: Sequence[str]) -> Explanation | None:
    """The cause that the last lines of a member name, if it is a known one."""
    read = _last_run([_parse_line(line, stack) for line, stack in _with_stacks(lines)])
    for line, cause in _in_priority_order(_last_attempts(read)):
        found = cause.pattern.search(line.error) or cause.pattern.search(line.text)
        if found is not None:
            return Explanation(
                code=cause.code,
                cause=_with_match_values(cause.text, found),
                advice=_with_match_values(cause.advice, found),
                line=line.raw,
                is_wait=cause.is_wait,
                remedy=cause.remedy,
            )
    return None


def explain_logs(logs: Iterable[Sequence[str]]) -> Explanation | None:
    """The cause that one of several members names: why it ended before why it waits."""
    found = [explanation for log in logs if (explanation := explain_log(log))]
    return min(found, key=lambda explanation: explanation.is_wait, default=None)


def select_evidence(lines: Sequence[str], found: Explanation | None) -> tuple[str, ...]:
    """The last lines as people want to see them, with the one that says the cause."""
    entries = without_stacks(lines)
    shown = entries[-_LINES_TO_SHOW:]
    if found is None or found.line in shown or found.line not in entries:
        return shown
    return (found.line, *shown)


def without_stacks(lines: Sequence[str]) -> tuple[str, ...]:
    """The lines without what Go prints of its stack after a panic."""
    return tuple(line for line, _ in _with_stacks(lines))


def _with_stacks(lines: Sequence[str]) -> list[tuple[str, list[str]]]:
    """Each line, with the lines of the stack that Go printed below it."""
    entries: list[tuple[str, list[str]]] = []
    in_stack = False
    for line in filter(str.strip, lines):
        in_stack = bool(_STACK.search(line)) or (
            in_stack and parse_json_entry(line) is None
        )
        if in_stack and entries:
            entries[-1][1].append(line)
        else:
            entries.append((line, []))
    return entries


def _in_priority_order(lines: Sequence[_Line]) -> Iterator[tuple[_Line, Cause]]:
    """Why it ended comes first, the last word first; then what it only warned of."""
    for line in reversed(lines):
        if line.is_final:
            yield from ((line, cause) for cause in ALL_CAUSES if not cause.is_wait)
    for cause in ALL_CAUSES:
        if cause.is_wait:
            yield from ((line, cause) for line in reversed(lines))
        elif not cause.only_if_fatal:
            warned = (line for line in reversed(lines) if not line.is_info)
            yield from ((line, cause) for line in warned)


def _parse_line(line: str, stack: Sequence[str]) -> _Line:
    entry = parse_json_entry(line)
    if entry is None:
        return _Line(
            raw=line,
            is_final=_CLIENT.search(line) is None,
            is_info=False,
            error="",
            text="\n".join([line, *stack]),
        )
    rest = (f"{k}={v}" for k, v in entry.items() if k not in _SKIPPED_FIELDS)
    error = str(entry.get("error", ""))
    return _Line(
        raw=line,
        is_final=entry.get("level") in _FATAL,
        is_info=entry.get("level") in {"info", "debug"},
        error=error,
        text=" ".join([str(entry.get("msg", "")), error, *rest]),
    )


def _last_run(lines: list[_Line]) -> list[_Line]:
    """A log goes on over restarts; what ended an earlier run does not matter now."""
    for prefix in _STARTUP_MESSAGES:
        starts = [n for n, line in enumerate(lines) if line.text.startswith(prefix)]
        if starts:
            return [*_variable_warnings(lines[: starts[-1]]), *lines[starts[-1] :]]
    return lines


def _last_attempts(lines: list[_Line]) -> list[_Line]:
    """Of the tries to reach one address, only the last says how it is now."""
    attempts = [_CONNECT_ATTEMPT.search(line.text) for line in lines]
    last = {found["address"]: n for n, found in enumerate(attempts) if found}
    return [
        line
        for n, (line, found) in enumerate(zip(lines, attempts, strict=True))
        if found is None or last[found["address"]] == n
    ]


def _variable_warnings(before: list[_Line]) -> Iterator[_Line]:
    """What a start says of its variables, before it says that it starts."""
    for line in reversed(before):
        if not _PRE_STARTUP.search(line.text):
            return
        if _VARIABLE.search(line.text):
            yield line


def _with_match_values(text: Text, found: re.Match[str]) -> Text:
    values = {k: v for k, v in found.groupdict(default="?").items() if k in text.params}
    return Text(text.template, {**text.params, **values})
