"""A database wrapper that passes its SQLite connection on instead of closing it.

Steps and health checks run in short-lived threads. A new connection parses the whole
schema, which takes longer than all queries of such a thread.

Connections stay idle only while another thread is connected. So a process whose
threads have all disconnected has no file open, as with Django's own backend, unless it
calls `keep_connections`.
"""

import os
import sqlite3
import threading
from typing import Any
from weakref import WeakSet

from django.db.backends.sqlite3 import base, features

from clusters.connection_limit import LimitedConnections

MAX_IDLE = 8


class _Pool:
    """The idle connections of this process, and the wrappers that are connected."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._idle: list[tuple[dict[str, Any], sqlite3.Connection]] = []
        self._users: WeakSet[DatabaseWrapper] = WeakSet()
        self.stays_open = False

    def join(self, user: DatabaseWrapper) -> None:
        with self._lock:
            self._users.add(user)

    def take(self, parameters: dict[str, Any]) -> sqlite3.Connection | None:
        with self._lock:
            if self._idle and self._idle[-1][0] == parameters:
                return self._idle.pop()[1]
        return None

    def leave(self, user: DatabaseWrapper, *, is_reusable: bool) -> bool:
        """Return whether the pool has taken over the user's connection."""
        with self._lock:
            predates_fork = user not in self._users
            self._users.discard(user)
            if not (self._users or self.stays_open):
                self._close_idle()
                return False
            if predates_fork or not is_reusable or len(self._idle) >= MAX_IDLE:
                return False
            self._idle.append((user.parameters, user.connection))
            return True

    def clear(self) -> None:
        with self._lock:
            self._close_idle()

    def _close_idle(self) -> None:
        while self._idle:
            self._idle.pop()[1].close()


_pool = _Pool()


def keep_connections(**_: object) -> None:
    """Keep idle connections even while no thread is connected."""
    _pool.stays_open = True


def close_idle_connections(**_: object) -> None:
    _pool.clear()


def _reset_after_fork() -> None:
    global _pool  # noqa: PLW0603 (a forked child has its own)
    _pool = _Pool()


# A child must inherit no idle connection, because it does not inherit the file locks.
os.register_at_fork(before=close_idle_connections, after_in_child=_reset_after_fork)


class _Features(features.DatabaseFeatures):
    """Declares JSON support, so that the system checks need not open the database."""

    supports_json_field = True


class DatabaseWrapper(LimitedConnections, base.DatabaseWrapper):
    """Django's wrapper, whose connections come from the pool and return to it."""

    features_class = _Features

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.parameters: dict[str, Any] = {}
        self._cursors: WeakSet[sqlite3.Cursor] = WeakSet()

    def get_new_connection(self, conn_params: dict[str, Any]) -> Any:
        connection = _pool.take(conn_params) or super().get_new_connection(conn_params)
        self.parameters = conn_params
        self._cursors.clear()
        _pool.join(self)
        return connection

    def create_cursor(self, name: Any = None) -> Any:
        cursor = super().create_cursor(name)
        self._cursors.add(cursor)
        return cursor

    def is_usable(self) -> bool:
        """Make Django close a connection that failed, before it forgets the error."""
        return not self.errors_occurred

    def _close(self) -> None:
        with self.wrap_database_errors:
            if not _pool.leave(self, is_reusable=self._reset()):
                self.connection.close()

    def _reset(self) -> bool:
        """Prepare the connection for another thread; return False if it is unfit."""
        if self.errors_occurred or self.in_atomic_block:
            return False
        milliseconds = int(self.parameters["timeout"] * 1000)
        try:
            # A cursor with unread rows would keep showing the database as it was.
            for cursor in list(self._cursors):
                cursor.close()
            self.connection.execute(f"PRAGMA busy_timeout={milliseconds}").close()
        except sqlite3.Error:
            return False
        return not self.connection.in_transaction
