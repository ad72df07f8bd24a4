"""Pass events and replies between a command's thread and the web server."""

import json
import threading
from collections.abc import Callable, Mapping
from typing import Any

MAX_BUFFERED_BYTES = 1 << 20
# For a remote client that neither reads the output nor answers a prompt
IDLE_TIMEOUT_SECONDS = 900.0


class Channel:
    """A bounded buffer of events for the client, and the client's latest input.

    The command's thread calls `before_wait` whenever it may have to wait.
    """

    def __init__(self, before_wait: Callable[[], None], *, may_time_out: bool) -> None:
        self._before_wait = before_wait
        self._idle_seconds = IDLE_TIMEOUT_SECONDS if may_time_out else None
        # Called from any thread when there is something to take, or the channel closes.
        self.on_change: Callable[[], object] = lambda: None
        self.is_closed = False
        self.is_output_closed = False
        self._is_interrupted = False
        self._changed = threading.Condition()
        self._buffer = bytearray()
        self._request_id = 0
        self._reply: dict[str, Any] | None = None

    # For the command's thread

    def send(self, event: str, **fields: Any) -> None:
        """Queue an event, waiting while the client is behind; drop it if closed."""
        line = json.dumps({"event": event, **fields}).encode() + b"\n"
        if len(self._buffer) >= MAX_BUFFERED_BYTES:  # only this thread adds to it
            self._before_wait()
        with self._changed:
            self._wait_for(lambda: len(self._buffer) < MAX_BUFFERED_BYTES)
            if not self.is_closed:
                self._buffer += line
                self.on_change()

    def request(self, method: str, **arguments: Any) -> None:
        """Ask the client for something; a reply to an earlier request is ignored."""
        with self._changed:
            self._request_id += 1
            self._reply = None
        self.send("request", id=self._request_id, method=method, arguments=arguments)

    @property
    def has_reply(self) -> bool:
        return self._reply is not None

    def await_reply(self) -> dict[str, Any]:
        self._before_wait()
        with self._changed:
            self._wait_for(lambda: self.has_reply or self._is_interrupted)
            self.pause(0)
            return self._reply or {}

    def pause(self, seconds: float) -> None:
        """Wait, unless the command is interrupted."""
        self._before_wait()
        self.raise_if_interrupted(seconds)

    def raise_if_interrupted(self, within_seconds: float = 0) -> None:
        """Raise KeyboardInterrupt once per interrupt, and always if closed."""
        with self._changed:
            if self._changed.wait_for(
                lambda: self._is_interrupted or self.is_closed, within_seconds
            ):
                self._is_interrupted = False
                raise KeyboardInterrupt

    def _wait_for(self, is_ready: Callable[[], bool]) -> None:
        if not self._changed.wait_for(
            lambda: is_ready() or self.is_closed, self._idle_seconds
        ):
            self.close()

    # For the web server

    def take(self) -> bytes:
        """Return and remove the queued events, one JSON object per line."""
        with self._changed:
            events = bytes(self._buffer)
            self._buffer.clear()
            self._changed.notify_all()
            return events

    def deliver(self, given: Mapping[str, Any]) -> None:
        """Take an input of the client: `interrupt`, `output_closed` or a `reply`."""
        with self._changed:
            if given["input"] == "interrupt":
                self._is_interrupted = True
            elif given["input"] == "output_closed":
                self.is_output_closed = True
            elif given["id"] == self._request_id and self._reply is None:
                self._reply = {"value": given.get("value"), "error": given.get("error")}
            self._changed.notify_all()

    def close(self) -> None:
        """Accept no more events, and end the command at its next wait or change."""
        with self._changed:
            if not self.is_closed:
                self.is_closed = True
                self._changed.notify_all()
                self.on_change()
