"""Records of a soak: requests, injected faults, observations and the final state.

Many threads append to the lists; only the thread that wrote an item modifies it.
"""

import itertools
import time
from dataclasses import dataclass, field
from typing import Any

ACCEPTED = 202
# The connection broke; the panel may or may not have accepted the request.
NO_ANSWER = 0


@dataclass
class Submission:
    """One change request and the responses to all its attempts."""

    kind: str
    cluster: str
    key: str
    at: float
    answers: list[tuple[int, str]] = field(default_factory=list)

    @property
    def operations(self) -> list[str]:
        """The operation ID of each 202 response."""
        return [operation for status, operation in self.answers if status == ACCEPTED]


@dataclass
class Injection:
    """One injected kill or freeze, and how long recovery took."""

    target: str
    at: float
    pids: tuple[int, ...] = ()
    cluster: str = ""
    # Data folder of the killed member.
    folder: str = ""
    recovered_after: float | None = None
    # No recovery is expected, because the cluster is being deleted.
    excused: bool = False


@dataclass
class MemberProcess:
    """One etcd member process, with the times it was first and last seen."""

    pid: int
    started: float
    folder: str
    cluster: str
    first: float
    last: float


@dataclass(frozen=True)
class HealthReport:
    """A cluster's state as the panel reported it, with the time of that check."""

    cluster: str
    state: str
    seen_at: float


@dataclass
class Record:
    """Everything recorded during one soak."""

    submissions: list[Submission] = field(default_factory=list)
    injections: list[Injection] = field(default_factory=list)
    lives: list[MemberProcess] = field(default_factory=list)
    health_reports: list[HealthReport] = field(default_factory=list)
    # Violations seen during the run, such as duplicate member processes or a wrong
    # response.
    live_violations: list[tuple[str, str]] = field(default_factory=list)
    began: float = field(default_factory=time.time)
    seconds: float = 0.0
    _names: Any = field(default_factory=itertools.count)

    def name(self, prefix: str) -> str:
        """Return a cluster name that is unique in this soak."""
        return f"{prefix}-{next(self._names)}"


@dataclass(frozen=True)
class ObservedOperation:
    """One operation as stored in the database."""

    id: str
    kind: str
    cluster: str
    state: str
    code: str = ""
    key: str = ""
    via: str = "rest"
    last_event: int = 0
    seconds: float = 0.0
    # The panel's explanation, for debugging.
    why: str = ""


@dataclass(frozen=True)
class Memory:
    """Proportional set size of the panel's processes by role, in bytes."""

    parts: dict[str, int]

    @property
    def total(self) -> int:
        return sum(self.parts.values())


@dataclass(frozen=True)
class Size:
    """Database size in bytes; `waiting` is the size of SQLite's WAL file."""

    stored: int
    waiting: int = 0
    operations: int = 0


@dataclass(kw_only=True)
class Findings:
    """State found after the panel settled, and after all clusters were deleted."""

    operations: list[ObservedOperation] = field(default_factory=list)
    # By operation ID: the number and code of each event, in order.
    events: dict[str, list[tuple[int, str]]] = field(default_factory=dict)
    # Violated engine test invariants.
    broken_invariants: list[str] = field(default_factory=list)
    # Member processes that were running after the panel settled.
    running: list[MemberProcess] = field(default_factory=list)
    unhealthy: list[str] = field(default_factory=list)
    left_over: list[str] = field(default_factory=list)
    foreign_touched: list[str] = field(default_factory=list)
    seconds_to_rest: float = 0.0
    memory: tuple[Memory, Memory] = (Memory({}), Memory({}))
    size: tuple[Size, Size] = (Size(0), Size(0))


@dataclass(frozen=True)
class Violation:
    """One rule violation: its kind and description."""

    kind: str
    what: str
