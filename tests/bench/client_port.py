"""A simulated member's client port, which serves both gRPC and /metrics."""

import asyncio
import gzip
from collections.abc import Callable

_HEADER = b"HTTP/1.0 200 OK\r\nContent-Encoding: gzip\r\n\r\n"


class _Relay(asyncio.Protocol):
    """Copies what it receives to `other`."""

    def __init__(self, other: asyncio.Transport | None = None) -> None:
        self.other = other

    def data_received(self, data: bytes) -> None:
        self.other.write(data)

    def connection_lost(self, _error: Exception | None) -> None:
        if self.other:
            self.other.close()


class ClientPort(_Relay):
    """One connection: a GET gets `page`, unless that is None; the rest is relayed.

    `register` is told the source port of the connection to the gRPC server.
    """

    def __init__(
        self,
        grpc_port: int,
        register: Callable[[int], None],
        page: Callable[[], bytes | None],
    ) -> None:
        super().__init__()
        self._grpc_port, self._register, self._page = grpc_port, register, page

    def connection_made(self, transport: asyncio.Transport) -> None:
        self._client = transport

    def data_received(self, data: bytes) -> None:
        if self.other:
            self.other.write(data)
        elif not data.startswith(b"GET "):
            self._client.pause_reading()
            self._connecting = asyncio.create_task(self._connect(data))
        elif page := self._page():
            self._client.write(_HEADER + gzip.compress(page, compresslevel=1))
            self._client.close()

    async def _connect(self, first: bytes) -> None:
        self.other, _ = await asyncio.get_running_loop().create_connection(
            lambda: _Relay(self._client), "127.0.0.1", self._grpc_port
        )
        self._register(self.other.get_extra_info("sockname")[1])
        self.other.write(first)
        self._client.resume_reading()
        if self._client.is_closing():
            self.other.close()
