"""ASGI middleware that rejects an oversized request body as it arrives.

Django would otherwise write the entire body to a file before authenticating the sender.
"""

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
App = Callable[[dict[str, Any], Receive, Send], Awaitable[None]]

LINGER_SECONDS = 5.0
TOO_LARGE_PROBLEM = {
    "type": "urn:etcdpanel:problem:body_too_large",
    "title": "Request Entity Too Large",
    "status": 413,
    "code": "body_too_large",
    "advice": "",
    "errors": {},
    "request_id": "",
}


class BodyTooLargeError(Exception):
    """The request body exceeded the limit."""

    def __init__(self, *, has_more: bool) -> None:
        self.has_more = has_more


class BodyLimitMiddleware:
    """Passes a request on as long as its body stays within the limit.

    `exceptions` has other limits, by a pattern for the end of the path.
    """

    def __init__(
        self, app: App, limit: int, exceptions: Mapping[str, int] | None = None
    ) -> None:
        self.app = app
        self.limit = limit
        self.exceptions = exceptions or {}

    async def __call__(
        self, scope: dict[str, Any], receive: Receive, send: Send
    ) -> None:
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        limit = self._limit_of(scope["path"])
        if _content_length(scope) > limit:
            await _send_too_large(scope, drain_before_closing(receive, send), limit)
            return
        try:
            await self.app(scope, self._limit_receive(receive, limit), send)
        except BodyTooLargeError as error:
            answer = drain_before_closing(receive, send) if error.has_more else send
            await _send_too_large(scope, answer, limit)

    def _limit_of(self, path: str) -> int:
        for pattern, limit in self.exceptions.items():
            if re.search(rf"{pattern}\Z", path):
                return limit
        return self.limit

    def _limit_receive(self, receive: Receive, limit: int) -> Receive:
        received = 0

        async def counted() -> Message:
            nonlocal received
            message = await receive()
            received += len(message.get("body", b""))
            if received > limit:
                raise BodyTooLargeError(has_more=message.get("more_body", False))
            return message

        return counted


def drain_before_closing(receive: Receive, send: Send) -> Send:
    """Return a `send` for a response to a request whose body is still arriving.

    Closing the connection at once would reset it: the client loses the response, and a
    proxy marks this process as down. So the rest is read and discarded for a while.
    """

    async def answer(message: Message) -> None:
        if message["type"] == "http.response.start":
            headers = [*message["headers"], (b"connection", b"close")]
            await send({**message, "headers": headers})
        elif message.get("more_body"):
            await send(message)
        else:
            await send({**message, "more_body": True})
            await _drain(receive)
            await send({"type": "http.response.body"})

    return answer


async def _drain(receive: Receive) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(LINGER_SECONDS):
            while (await receive()).get("more_body"):
                pass


def _content_length(scope: dict[str, Any]) -> int:
    """Return the declared Content-Length; the server has validated its format."""
    lengths = [value for name, value in scope["headers"] if name == b"content-length"]
    return max((int(each) for each in lengths), default=0)


async def _send_too_large(scope: dict[str, Any], send: Send, limit: int) -> None:
    """Send a 413 as problem+json, or as text for browsers, which would download it."""
    detail = f"The request body is larger than {limit // 1024**2} MiB."
    content, content_type = (
        json.dumps({**TOO_LARGE_PROBLEM, "detail": detail}).encode(),
        b"application/problem+json",
    )
    if any(
        name == b"accept" and b"text/html" in value for name, value in scope["headers"]
    ):
        content, content_type = detail.encode(), b"text/plain"
    headers = [
        (b"content-type", content_type),
        (b"content-length", str(len(content)).encode()),
        (b"cache-control", b"no-store"),
    ]
    await send({"type": "http.response.start", "status": 413, "headers": headers})
    await send({"type": "http.response.body", "body": content})
