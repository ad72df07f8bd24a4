"""The log lines and notices that the tab, REST and the command show."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Self

from clusters.core.clock import format_time
from clusters.core.errors import PanelError
from clusters.core.logs.entries import parse_entry
from clusters.core.logs.request import (
    MAX_KEPT_BYTES,
    MAX_KEPT_LINES,
    MAX_KEPT_LOGS,
    LogMark,
    LogRecord,
    LogResult,
    MarkKind,
)
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.text import Text, say, say_count
from clusters.live_reads.errors import BROKER_UNREACHABLE, NO_WORKER
from clusters.queries.texts import translate

_TIME_FORMAT = "%Y-%m-%d %H:%M:%S"


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberLine:
    """A log entry. `level` is empty if its format is unknown."""

    time: datetime
    member: str
    level: str
    message: str
    fields: dict[str, str]
    raw: str
    truncated: bool

    @classmethod
    def from_record(cls, member: str, record: LogRecord) -> Self:
        entry = parse_entry(record.raw)
        return cls(
            time=datetime.fromtimestamp(record.time, UTC),
            member=member,
            level=entry.level,
            message=entry.message,
            fields=entry.text_fields(),
            raw=record.raw,
            truncated=record.is_truncated,
        )


@dataclass(frozen=True, kw_only=True, slots=True)
class LogNotice:
    """A message of the panel about one member's log, or about all if `member` is "".

    One with a `time` belongs before the first line of that time or later.
    """

    member: str
    code: str
    message: str
    dropped: int = 0
    time: datetime | None = None

    @classmethod
    def from_mark(cls, cluster: str, member: str, mark: LogMark) -> Self:
        time = datetime.fromtimestamp(mark.time, UTC)
        code = "lines_not_kept"
        if mark.kind == MarkKind.OVER_LIMIT:
            text = say(
                "Earlier lines of {member} were not kept. The panel keeps {logs} "
                "earlier logs of a member, and the last {lines} lines or {size} MiB of "
                "each.",
                member=member,
                logs=MAX_KEPT_LOGS,
                lines=MAX_KEPT_LINES,
                size=MAX_KEPT_BYTES // 1024**2,
            )
        elif mark.kind == MarkKind.UNREADABLE:
            text = say(
                "An earlier log of {member} is missing here: the panel could not read "
                "it.",
                member=member,
            )
        else:
            code, cause = "log_begins", OPERATIONS[mark.operation_kind].title(cluster)
            if mark.kind == MarkKind.ROLLED_BACK:
                cause = say("the rollback of “{operation}”", operation=cause)
            text = say(
                "A new log of {member} begins at {time} UTC. Cause: {cause}.",
                member=member,
                time=f"{time:{_TIME_FORMAT}}",
                cause=cause,
            )
        return cls(member=member, code=code, message=translate(text), time=time)

    @classmethod
    def from_error(cls, member: str, error: PanelError) -> Self:
        text = error.text
        if error.code in {BROKER_UNREACHABLE, NO_WORKER}:
            member = ""
        else:
            text = say(
                "The log of {member} cannot be read. {why}", member=member, why=text
            )
        message = f"{translate(text)} {translate(error.advice)}".strip()
        return cls(member=member, code=error.code, message=message)

    @classmethod
    def for_delay(cls, member: str) -> Self:
        text = say(
            "The log of {member} is delayed: its host or the worker is slow to answer.",
            member=member,
        )
        return cls(member=member, code="log_delayed", message=translate(text))

    @classmethod
    def for_future_start(cls, now: float) -> Self:
        text = say(
            "The time range starts in the future: it is now {time} UTC. If you meant "
            "local time, add its zone, such as +08:00.",
            time=format_time(now),
        )
        return cls(member="", code="since_in_future", message=translate(text))

    @classmethod
    def for_full_tail(cls, lines: Sequence[MemberLine]) -> Self:
        text = say(
            "Only the last {count} lines of the time range are shown, from {time} UTC. "
            "Use a filter to see earlier ones.",
            count=len(lines),
            time=f"{lines[0].time:{_TIME_FORMAT}}",
        )
        return cls(member="", code="tail_limited", message=translate(text))


@dataclass(frozen=True, kw_only=True, slots=True)
class LogBatch:
    """New lines in time order, with the cursor after them.

    `notices` concern these lines. `failures` has the logs that cannot be read now.
    """

    lines: list[MemberLine]
    notices: list[LogNotice]
    failures: list[LogNotice]
    members: list[str]
    cursor: str


def describe_gaps(
    member: str, result: LogResult, *, is_history: bool
) -> Iterator[LogNotice]:
    """Yield a notice for each reason that the result is incomplete."""

    def notice(code: str, text: Text, dropped: int = 0) -> LogNotice:
        message = translate(text)
        return LogNotice(member=member, code=code, message=message, dropped=dropped)

    if is_history and not result.exists:
        text = say("{member} has no log on its host.", member=member)
        yield notice("no_log", text)
    if result.scanned_from is not None:
        time = f"{datetime.fromtimestamp(result.scanned_from, UTC):{_TIME_FORMAT}}"
        if is_history:
            text = say(
                "The current log of {member} was searched back to {time} UTC. Its "
                "earlier lines are only on its host.",
                member=member,
                time=time,
            )
            yield notice("search_limited", text)
        else:
            text = say(
                "{member} logs faster than the panel reads. An unknown number of lines "
                "before {time} UTC was skipped.",
                member=member,
                time=time,
            )
            yield notice("lines_skipped", text)
    if result.dropped:
        text = say_count(
            result.dropped,
            "{count} line of {member} was dropped, because there are too many to show. "
            "A filter reduces them.",
            "{count} lines of {member} were dropped, because there are too many to "
            "show. A filter reduces them.",
            member=member,
        )
        yield notice("lines_dropped", text, result.dropped)
