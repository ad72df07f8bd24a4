"""Streamed request bodies, which views read as they arrive, for large uploads.

Django would otherwise write the entire body to a file before authenticating the sender
and calling the view.
"""

import asyncio
import re
from collections.abc import Collection
from typing import Any

from django.core.exceptions import RequestDataTooBig
from django.core.handlers.asgi import ASGIRequest

from clusters.connection_limit import release_connection
from etcdpanel.body_limit import App, Message, Receive, Send, drain_before_closing

_BODY = "etcdpanel.body"
# A client that sends nothing for this long is considered gone.
READ_TIMEOUT_SECONDS = 60.0


class StreamedBody:
    """A body that a view's thread reads; data is received only on demand."""

    def __init__(self, receive: Receive, max_read_bytes: int) -> None:
        self.is_finished = False
        self._receive = receive
        self._max_read_bytes = max_read_bytes
        self._loop = asyncio.get_running_loop()
        self._buffer = b""

    def read(self, size: int | None = None) -> bytes:
        """Return up to `size` bytes, or b"" at the end; without `size`, everything."""
        if size is None or size < 0:
            return self._read_all()
        while not self._buffer and not self.is_finished:
            self._buffer = self._next_chunk()
        chunk, self._buffer = self._buffer[:size], self._buffer[size:]
        return chunk

    def readline(self) -> bytes:
        """Return a line, or the part that has arrived, as Django needs to read on."""
        line, end, rest = self.read(self._max_read_bytes).partition(b"\n")
        self._buffer = rest + self._buffer
        return line + end

    def close(self) -> None:
        """Do nothing; the unread rest of the body is discarded."""

    def _read_all(self) -> bytes:
        content = b""
        while chunk := self.read(self._max_read_bytes):
            content += chunk
            if len(content) > self._max_read_bytes:
                raise RequestDataTooBig
        return content

    def _next_chunk(self) -> bytes:
        release_connection()  # the chunk may be slow to arrive
        future = asyncio.run_coroutine_threadsafe(self._receive_chunk(), self._loop)
        try:
            return future.result(READ_TIMEOUT_SECONDS)
        except TimeoutError:
            future.cancel()
            raise

    async def _receive_chunk(self) -> bytes:
        message = await self._receive()
        if message["type"] == "http.disconnect":
            self.is_finished = True
            raise ConnectionResetError("the client has gone")
        self.is_finished = not message.get("more_body", False)
        return bytes(message.get("body", b""))


class StreamedRequest(ASGIRequest):
    """A request that uses the streamed body in its scope, if there is one."""

    def __init__(self, scope: dict[str, Any], body_file: Any) -> None:
        super().__init__(scope, scope.get(_BODY, body_file))


class StreamedBodyMiddleware:
    """Streams the bodies of POSTs that match `paths`; others go to `fallback`."""

    def __init__(
        self, app: App, fallback: App, paths: Collection[str], max_read_bytes: int
    ) -> None:
        self.app = app
        self.fallback = fallback
        self.paths = re.compile("|".join(paths))
        self.max_read_bytes = max_read_bytes

    async def __call__(
        self, scope: dict[str, Any], receive: Receive, send: Send
    ) -> None:
        is_http = scope["type"] == "http"
        if (
            not is_http
            or scope["method"] != "POST"
            or not self.paths.fullmatch(scope["path"])
        ):
            await self.fallback(scope, receive, send)
            return
        body = StreamedBody(receive, self.max_read_bytes)
        drain_and_close = drain_before_closing(receive, send)

        async def answer(message: Message) -> None:
            await (send if body.is_finished else drain_and_close)(message)

        await self.app({**scope, _BODY: body}, _empty_receive(), answer)


def _empty_receive() -> Receive:
    """Return a `receive` that gives Django an empty body and then blocks."""
    sent_body = False

    async def receive() -> Message:
        nonlocal sent_body
        if sent_body:
            await asyncio.Event().wait()
        sent_body = True
        return {"type": "http.request"}

    return receive
