"""The database wrapper, in the module where Django looks for it."""

from typing import Any

from django.db.backends.postgresql import base

from clusters.connection_limit import LimitedConnections
from etcdpanel.limited_postgresql.pool import POOL


class DatabaseWrapper(LimitedConnections, base.DatabaseWrapper):
    """Django's wrapper, which waits for a free slot and then reuses a connection.

    Only the holder of a slot uses the pool, and it opens a connection only if none is
    idle. So the idle connections count toward the limit.
    """

    _has_server_cursor = False

    def get_new_connection(self, conn_params: dict[str, Any]) -> Any:
        self._has_server_cursor = False
        idle = POOL.take() if self.slot else None
        return idle or super().get_new_connection(conn_params)

    def chunked_cursor(self) -> Any:
        cursor = super().chunked_cursor()
        # An abandoned iterator closes its cursor later, in any thread.
        self._has_server_cursor = True
        return cursor

    def _close(self) -> None:
        is_reusable = not (self.in_atomic_block or self._has_server_cursor)
        if not (self.slot and is_reusable and POOL.put(self.connection)):
            super()._close()  # type: ignore[misc]  # not in the stubs
