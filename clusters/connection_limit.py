"""The limit on the database connections that a web process opens for its clients.

A thread waits for its turn before it connects. Since each client gets only a share of
the connections, that also keeps one client's requests from taking all of the CPU.
"""

from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from django.db import DEFAULT_DB_ALIAS, OperationalError, connections
from django.db.backends.base.base import BaseDatabaseWrapper

from clusters.core.errors import LimitError
from clusters.core.text import say
from clusters.limits import Limit, Slot

CONNECTIONS = Limit(what=say("database connections"), per_user=4, total=16)
WAIT_SECONDS = 30.0

_client: ContextVar[Hashable] = ContextVar("client", default=None)


def current_client() -> Hashable:
    """Return whom this thread serves; None in a worker or a local command."""
    return _client.get()


@contextmanager
def serving(client: Hashable) -> Iterator[None]:
    """Count the connection that this thread opens against the client, and close it."""
    token = _client.set(client)
    try:
        yield
    finally:
        _client.reset(token)
        release_connection()


def release_connection() -> None:
    """Give up a counted connection before a wait. The next query opens another."""
    database = connections[DEFAULT_DB_ALIAS]
    if getattr(database, "slot", None) and not database.in_atomic_block:
        database.close()


class LimitedConnections(BaseDatabaseWrapper):
    """Makes a database backend keep to the limit."""

    slot: Slot | None = None

    def connect(self) -> None:
        if self.slot is None and (client := current_client()) is not None:
            try:
                self.slot = CONNECTIONS.acquire(client, wait=WAIT_SECONDS)
            except LimitError as error:
                raise OperationalError(str(error)) from error
        try:
            super().connect()
        finally:
            self._release_if_closed()

    def close(self) -> None:
        try:
            super().close()
        finally:
            self._release_if_closed()

    def _release_if_closed(self) -> None:
        if self.slot and (self.connection is None or self.closed_in_transaction):
            self.slot.release()
            self.slot = None
