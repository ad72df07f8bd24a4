"""A Unix socket transport for the Docker SDK that does not leak sockets.

The SDK leaves a socket that failed to connect to the garbage collector. An engine that
is down is retried often, so the socket is closed immediately here.
"""

import socket
from typing import Any
from urllib.parse import urlsplit

from docker.transport.unixconn import (
    UnixHTTPAdapter,
    UnixHTTPConnection,
    UnixHTTPConnectionPool,
)


class _Connection(UnixHTTPConnection):
    """A connection that closes its socket if connecting fails."""

    def connect(self) -> None:
        opened = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            opened.settimeout(self.timeout)
            opened.connect(self.unix_socket)
        except OSError:
            opened.close()
            raise
        self.sock = opened


class _Pool(UnixHTTPConnectionPool):
    """The connection pool of one client."""

    def __init__(self, url: str, socket_path: str, seconds: int, size: int) -> None:
        super().__init__(url, socket_path, seconds, size)
        self._seconds = seconds

    def _new_conn(self) -> Any:  # the type exists only in urllib3's stubs
        return _Connection(self.base_url, self.socket_path, self._seconds)


class UnixAdapter(UnixHTTPAdapter):
    """A requests adapter for an engine that listens on a Unix socket."""

    def get_connection(
        self,
        url: str | bytes,
        proxies: Any = None,  # noqa: ARG002 (part of the interface; a file needs none)
    ) -> _Pool:
        # The SDK has a pool for each URL, and so connects anew for each container.
        key = "://".join(urlsplit(str(url))[:2])
        with self.pools.lock:
            pool: _Pool | None = self.pools.get(key)
            if pool is None:
                pool = _Pool(key, self.socket_path, self.timeout, self.max_pool_size)
                self.pools[key] = pool
            return pool
