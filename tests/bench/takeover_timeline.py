"""Timestamps of an operation's takeover: killed, freed, claimed and ended."""

import contextlib
import sqlite3
import threading
import time
from collections.abc import Callable
from pathlib import Path
from types import TracebackType
from typing import Any, Self

import psycopg

from tests.up.panels import Panel

EVERY = 0.01
OWNED = "SELECT owner, fence FROM clusters_operation WHERE cluster_name = '{}'"


class TakeoverTimeline:
    """Poller of the operation's row and of the trigger file that a kill removes."""

    def __init__(
        self, panel: Panel, name: str, armed: Path, readied: Callable[[], int]
    ) -> None:
        self.panel = panel
        self.query = OWNED.format(name)
        self.armed = armed
        self.readied = readied
        self.before = readied()
        self.fence = 0
        self.moments: dict[str, float] = {}
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._follow, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.moments["ended"] = time.monotonic()
        self._stop.set()
        self._thread.join()

    @property
    def killed(self) -> bool:
        return "killed" in self.moments

    def spans(self) -> dict[str, float]:
        """Return the seconds between the recorded moments."""
        steps = (
            ("killed", "worker ready"),
            ("killed", "freed"),
            ("freed", "claimed"),
            ("claimed", "ended"),
        )
        return {
            f"{start} → {end}": self.moments[end] - self.moments[start]
            for start, end in steps
            if {start, end} <= self.moments.keys()
        }

    def _follow(self) -> None:
        with contextlib.closing(_reader(self.panel)) as connection:
            while not self._stop.wait(EVERY):
                self._poll(*(connection.execute(self.query).fetchone() or ("", 0)))

    def _poll(self, owner: str, fence: int) -> None:
        now = time.monotonic()
        if not self.killed:
            if self.armed.exists():
                return
            self.fence = fence
            self.moments["killed"] = now
        if not owner or fence > self.fence:
            self.moments.setdefault("freed", now)
        if fence > self.fence:
            self.moments.setdefault("claimed", now)
        if "worker ready" not in self.moments and self.readied() > self.before:
            self.moments["worker ready"] = now


def _reader(panel: Panel) -> Any:
    """Open a connection for reading the panel's database."""
    if url := panel.environment.get("ETCDPANEL_DATABASE_URL"):
        return psycopg.connect(url, autocommit=True)
    file = f"file:{panel.home.database}?mode=ro"
    return sqlite3.connect(file, uri=True, check_same_thread=False)
