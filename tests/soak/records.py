"""What was asked, struck and seen during a soak, and what was found afterwards.

Lists are appended to from many threads; nothing in them is changed in place but by the
thread that wrote it.
"""

import itertools
import time
from dataclasses import dataclass, field
from typing import Any

ACCEPTED = 202
# A connection that broke: the panel may or may not have taken the request.
NO_ANSWER = 0


@dataclass
class Submission:
    """One request for a change, sent until it was answered."""

    kind: str
    cluster: str
    key: str
    at: float
    answers: list[tuple[int, str]] = field(default_factory=list)

    @property
    def operations(self) -> list[str]:
        """Those that the panel promised, one for each time it said so."""
        return [operation for status, operation in self.answers if status == ACCEPTED]


@dataclass
class Injection:
    """One thing that was killed or frozen, and when all was whole again."""

    target: str
    at: float
    pids: tuple[int, ...] = ()
    cluster: str = ""
    # Of the member that was killed.
    folder: str = ""
    recovered_after: float | None = None
    # What made its recovery nobody's duty: its cluster is being deleted.
    excused: bool = False


@dataclass
class MemberProcess:
    """One etcd process of a member, from when it was first seen to when it was last."""

    pid: int
    started: float
    folder: str
    cluster: str
    first: float
    last: float


@dataclass(frozen=True)
class HealthReport:
    """What the panel said of a cluster, and when it had looked."""

    cluster: str
    state: str
    seen_at: float


@dataclass
class Record:
    """All of one soak."""

    submissions: list[Submission] = field(default_factory=list)
    injections: list[Injection] = field(default_factory=list)
    lives: list[MemberProcess] = field(default_factory=list)
    health_reports: list[HealthReport] = field(default_factory=list)
    # What was wrong at once, in words: two processes of one member, a wrong answer.
    live_violations: list[tuple[str, str]] = field(default_factory=list)
    began: float = field(default_factory=time.time)
    seconds: float = 0.0
    _names: Any = field(default_factory=itertools.count)

    def name(self, prefix: str) -> str:
        """A cluster's name that no other one has in this soak."""
        return f"{prefix}-{next(self._names)}"


@dataclass(frozen=True)
class ObservedOperation:
    """One operation as the database has it."""

    id: str
    kind: str
    cluster: str
    state: str
    code: str = ""
    key: str = ""
    via: str = "rest"
    last_event: int = 0
    seconds: float = 0.0
    # What the panel said, for whoever looks for the cause.
    why: str = ""


@dataclass(frozen=True)
class Memory:
    """Proportional set size of the panel's processes by what they are, in bytes."""

    parts: dict[str, int]

    @property
    def total(self) -> int:
        return sum(self.parts.values())


@dataclass(frozen=True)
class Size:
    """The database, in bytes; `waiting` is SQLite's WAL file."""

    stored: int
    waiting: int = 0
    operations: int = 0


@dataclass(kw_only=True)
class Findings:
    """What was there when all was quiet, and when all had been deleted."""

    operations: list[ObservedOperation] = field(default_factory=list)
    # By operation: the number and the code of each line of its log, in order.
    events: dict[str, list[tuple[int, str]]] = field(default_factory=dict)
    # What tests/engine/invariants.py has to say.
    broken_invariants: list[str] = field(default_factory=list)
    # Data folders of members that ran when all was quiet, and of those that should.
    running: list[MemberProcess] = field(default_factory=list)
    unhealthy: list[str] = field(default_factory=list)
    left_over: list[str] = field(default_factory=list)
    foreign_touched: list[str] = field(default_factory=list)
    seconds_to_rest: float = 0.0
    memory: tuple[Memory, Memory] = (Memory({}), Memory({}))
    size: tuple[Size, Size] = (Size(0), Size(0))


@dataclass(frozen=True)
class Violation:
    """One thing that must not be: its kind, and which."""

    kind: str
    what: str
