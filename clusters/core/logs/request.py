"""A request for one member's log, its result and their limits."""

from dataclasses import dataclass
from typing import NamedTuple

READ_LOG = "read_log"

LEVELS = ("debug", "info", "warn", "error", "fatal")
DEFAULT_TAIL = 200
MAX_TAIL = 2000
MAX_TEXT_LENGTH = 200
# One read looks at no more of a member's log.
MAX_SCANNED_LINES = 10_000
MAX_SCANNED_BYTES = 8 * 1024**2
# One read returns no more. The number of lines applies to reads from a cursor.
MAX_NEW_LINES = 1000
MAX_RESULT_LENGTH = 1024**2
# Of one line, or of a panic with its stack trace.
MAX_ENTRY_BYTES = 16 * 1024


@dataclass(frozen=True, kw_only=True, slots=True)
class LogFilter:
    """The minimum level, a text to contain, and the earliest Unix time."""

    level: str = LEVELS[0]
    text: str = ""
    since: float = 0.0


class LogRecord(NamedTuple):
    """An entry as etcd wrote it, with its Unix time."""

    time: float
    raw: str
    is_truncated: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class LogResult:
    """The matching entries of one member, oldest first, and where to continue.

    `dropped` counts the matching entries over the limits. If the log has more lines
    that the request concerns, `scanned_from` is the time of the oldest one looked at.
    """

    records: list[LogRecord]
    cursor: str
    dropped: int = 0
    scanned_from: float | None = None
    exists: bool = True
