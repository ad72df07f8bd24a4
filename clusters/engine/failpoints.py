"""Named places where a test may break the engine; nothing happens elsewhere.

`ETCDPANEL_FAILPOINTS="start_member.before_call=kill;create_member.after_call=drop"`.
Off unless the variable is set when the process starts. Each place breaks once in a
process; written as `MODE@FILE` it breaks when the file is there, and takes it away, so
that one of all processes breaks once, and again when the file comes again. The modes:

- `kill` or `kill:group`: this process is gone at once, or its whole process group, as
  when all of a worker is killed.
- `raise`: a bug, as far as the engine knows.
- `hang:SECONDS` or `hang:FIFO`: this thread waits so long, or until somebody opens the
  named pipe to write and closes it.
- `drop`: what was done was done, but its answer is lost; for `after_call`.
- `database` or `database:SECONDS`: PostgreSQL ends all sessions of the database, as
  when it restarts; a file of SQLite is locked by somebody else for so long.
"""

import os
import signal
import sqlite3
import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Protocol

from django.db import connection

from clusters.core.errors import Unavailable
from clusters.core.text import quote

BOUNDARIES = (
    "before_intent",
    "after_intent",
    "before_call",
    "after_call",
    "after_record",
)


class InjectedError(RuntimeError):
    """What a failpoint of mode `raise` raises: a bug, as far as the engine knows."""


def _parse(setting: str) -> dict[str, str]:
    pairs = (entry.partition("=") for entry in setting.split(";") if entry)
    return {name.strip(): mode.strip() for name, _, mode in pairs}


_ARMED = _parse(os.environ.get("ETCDPANEL_FAILPOINTS", ""))


class HasStepKind(Protocol):
    """Whatever is of a kind of step."""

    kind: str


def trigger_failpoints(steps: Iterable[HasStepKind], boundary: str) -> None:
    """Pass a border that several steps pass together."""
    for step in steps:
        trigger_failpoint(step.kind, boundary)


def trigger_failpoint(kind: str, boundary: str) -> None:
    """Pass a step border; break here when a test asked for it."""
    name = f"{kind}.{boundary}"
    armed = _ARMED.get(name)
    if armed is None:
        return
    action, _, file = armed.partition("@")
    should_fire = _claim_file(file) if file else _ARMED.pop(name, None) is not None
    if not should_fire:
        return
    mode, _, detail = action.partition(":")
    MODES[mode](detail)


def _claim_file(file: str) -> bool:
    """Whether this thread, of all threads and processes, takes the file away."""
    try:
        Path(file).unlink()
    except FileNotFoundError:
        return False
    return True


def _kill(target: str) -> None:
    os.kill(0 if target == "group" else os.getpid(), signal.SIGKILL)


def _raise(_: str) -> None:
    raise InjectedError("a failpoint")


def _hang(until: str) -> None:
    if "/" in until:
        Path(until).read_bytes()
    else:
        threading.Event().wait(float(until or 60))


def _drop(_: str) -> None:
    raise Unavailable(quote("a failpoint lost the answer"), code="engine_unreachable")


def _database(seconds: str) -> None:
    if connection.vendor == "postgresql":
        _end_sessions()
    else:
        _lock(str(connection.settings_dict["NAME"]), float(seconds or 1))


def _end_sessions() -> None:
    db = connection.copy()
    try:
        with db.cursor() as cursor:
            cursor.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                " WHERE datname = current_database() AND pid <> pg_backend_pid()"
            )
    finally:
        db.close()


def _lock(path: str, seconds: float) -> None:
    other = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
    other.execute("BEGIN IMMEDIATE")
    release = threading.Timer(seconds, other.close)  # which rolls back
    release.daemon = True
    release.start()


MODES: dict[str, Callable[[str], None]] = {
    "kill": _kill,
    "raise": _raise,
    "hang": _hang,
    "drop": _drop,
    "database": _database,
}
