"""Bodies that a view reads while they come, for files that are too large to wait for.

Django writes the whole body of a request to a file before it asks who has sent it, and
hands it over afterwards.
"""

import asyncio
from collections.abc import Collection
from typing import Any

from django.core.exceptions import RequestDataTooBig
from django.core.handlers.asgi import ASGIRequest

from etcdpanel.bounds import App, Message, Receive, Send

_BODY = "etcdpanel.body"
# Whoever sends nothing for so long will send nothing more.
READ_TIMEOUT_SECONDS = 60.0
# Who was refused half-way is heard a little longer: a line that is cut at once takes
# the answer with it.
LINGER_SECONDS = 5.0


class StreamedBody:
    """Read in the thread of a view; the server takes no more than that asks for."""

    def __init__(self, receive: Receive, max_read_bytes: int) -> None:
        self.is_finished = False
        self._receive = receive
        self._max_read_bytes = max_read_bytes
        self._loop = asyncio.get_running_loop()
        self._buffer = b""

    def read(self, size: int | None = None) -> bytes:
        """So many bytes at most, and none at the end; without `size` all of them."""
        if size is None or size < 0:
            return self._read_all()
        while not self._buffer and not self.is_finished:
            self._buffer = self._next_chunk()
        chunk, self._buffer = self._buffer[:size], self._buffer[size:]
        return chunk

    def readline(self) -> bytes:
        """A line, or as much of it as came at once: so Django reads what follows."""
        line, end, rest = self.read(self._max_read_bytes).partition(b"\n")
        self._buffer = rest + self._buffer
        return line + end

    def close(self) -> None:
        """There is nothing to close: what is left is nobody's."""

    def _read_all(self) -> bytes:
        content = b""
        while chunk := self.read(self._max_read_bytes):
            content += chunk
            if len(content) > self._max_read_bytes:
                raise RequestDataTooBig
        return content

    def _next_chunk(self) -> bytes:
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

    async def drain(self) -> None:
        """Hear the rest for a moment, and forget it."""
        try:
            async with asyncio.timeout(LINGER_SECONDS):
                while not self.is_finished:
                    await self._receive_chunk()
        except (TimeoutError, ConnectionResetError):
            return


class StreamedRequest(ASGIRequest):
    """A request whose body is the one that comes, if there is such a one."""

    def __init__(self, scope: dict[str, Any], body_file: Any) -> None:
        super().__init__(scope, scope.get(_BODY, body_file))


class StreamedBodyMiddleware:
    """Lets Django read what is sent to some addresses; `fallback` has the rest."""

    def __init__(
        self, app: App, fallback: App, paths: Collection[str], max_read_bytes: int
    ) -> None:
        self.app = app
        self.fallback = fallback
        self.paths = paths
        self.max_read_bytes = max_read_bytes

    async def __call__(
        self, scope: dict[str, Any], receive: Receive, send: Send
    ) -> None:
        is_http = scope["type"] == "http"
        if not is_http or scope["method"] != "POST" or scope["path"] not in self.paths:
            await self.fallback(scope, receive, send)
            return
        body = StreamedBody(receive, self.max_read_bytes)

        async def answer(message: Message) -> None:
            if body.is_finished:
                await send(message)
            elif message["type"] == "http.response.start":
                headers = [*message["headers"], (b"connection", b"close")]
                await send({**message, "headers": headers})
            elif message.get("more_body"):
                await send(message)
            else:
                await send({**message, "more_body": True})
                await body.drain()
                await send({"type": "http.response.body"})

        await self.app({**scope, _BODY: body}, _empty_receive(), answer)


def _empty_receive() -> Receive:
    """What Django hears: an empty body, and nothing more until it has answered."""
    sent_body = False

    async def receive() -> Message:
        nonlocal sent_body
        if sent_body:
            await asyncio.Event().wait()
        sent_body = True
        return {"type": "http.request"}

    return receive
