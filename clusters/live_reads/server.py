"""The server of live reads, in a worker."""

import logging
import threading
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from functools import partial
from typing import Any, Protocol

from redis.exceptions import ConnectionError as RedisConnectionError

from clusters.core.error_json import error_to_json
from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import say
from clusters.live_reads.protocol import BROKER_ERRORS, Connection, Message, MessageType

log = logging.getLogger(__name__)

MAX_READS = 32
# Counted apart, since they mostly wait, and would leave no room for other reads.
MAX_WATCHES = 64
# Health checks share a host's SSH connection, which has 8 sessions.
MAX_READS_PER_HOST = 3
_IDLE_SECONDS = 10.0
_WATCHES = "(watches)"

Call = Callable[[], Any]


class Handler(Protocol):
    """What a worker can read. The server calls these methods from one thread."""

    def check_host(self, host: str) -> None:
        """Raise PanelError unless this worker can use the host."""
        ...

    def prepare(self, kind: str, params: Mapping[str, Any]) -> Call:
        """Return the call that reads. It runs in a thread of its own, must end within
        its own timeouts, and returns a JSON value of limited size.
        """
        ...

    def release(self) -> None:
        """Free resources, because no read has arrived for a while."""
        ...


class LiveReadServer:
    """Answers each read in a thread. At its limits it replies BUSY; nothing waits."""

    def __init__(
        self, handler: Handler, on_stored: Callable[[], None] = lambda: None
    ) -> None:
        self._handler, self._on_stored = handler, on_stored
        self._lock = threading.Lock()
        self._running: Counter[str] = Counter()  # by host, or under _WATCHES

    def serve(self, installation: str) -> None:
        """Answer reads until the connection to the broker fails."""
        try:
            with closing(Connection(installation, is_worker=True)) as connection:
                self._listen(connection)
        except BROKER_ERRORS as error:
            log.debug("The broker of live reads failed: %s", error)
        finally:
            self._handler.release()

    def _listen(self, connection: Connection) -> None:
        while True:
            message = connection.receive(_IDLE_SECONDS)
            if message is None:
                self._handler.release()
                # A connection that was cut without a reset only stays silent.
                connection.send(connection.address, MessageType.PING)
                message = connection.receive(_IDLE_SECONDS)
            if message is None:
                raise RedisConnectionError("no answer")
            if message["type"] == MessageType.FIND:
                self._offer(connection, message)
            elif message["type"] == MessageType.READ:
                self._start(connection, message)
            elif message["type"] == MessageType.STORED:
                self._on_stored()

    def _offer(self, connection: Connection, message: Message) -> None:
        reply = partial(connection.send, message["sender"], id=message["id"])
        try:
            self._handler.check_host(message["host"])
        except Exception as error:  # noqa: BLE001 (the reader is told)
            reply(MessageType.DECLINE, error=_serialize(error))
            return
        if self._is_busy(_counted_under(message)):
            reply(MessageType.BUSY, was_assigned=False)
        else:
            reply(MessageType.OFFER)

    def _start(self, connection: Connection, message: Message) -> None:
        reply = partial(connection.send, message["sender"], id=message["id"])
        host = _counted_under(message)
        if self._is_busy(host):
            reply(MessageType.BUSY, was_assigned=True)
            return
        try:
            call = self._handler.prepare(message["name"], message["params"])
        except Exception as error:  # noqa: BLE001 (the reader is told)
            reply(MessageType.ERROR, error=_serialize(error))
            return
        with self._lock:
            self._running[host] += 1
        threading.Thread(
            target=self._run, args=[host, call, reply], name="live-read", daemon=True
        ).start()

    def _run(self, host: str, call: Call, reply: Callable[..., int]) -> None:
        try:
            kind, content = MessageType.RESULT, {"result": call()}
        except Exception as error:  # noqa: BLE001 (the reader is told)
            kind, content = MessageType.ERROR, {"error": _serialize(error)}
        with self._lock:
            self._running -= Counter([host])
        # The reader's pings fail once this connection is closed.
        with suppress(*BROKER_ERRORS):
            reply(kind, **content)

    def _is_busy(self, host: str) -> bool:
        with self._lock:
            watches = self._running[_WATCHES]
            if host == _WATCHES:
                return watches >= MAX_WATCHES
            is_host_busy = bool(host) and self._running[host] >= MAX_READS_PER_HOST
            return is_host_busy or self._running.total() - watches >= MAX_READS


def _counted_under(message: Message) -> str:
    if message.get("name") == KeyRequest.WATCH:
        return _WATCHES
    return str(message["host"]) if message.get("uses_host", True) else ""


def _serialize(error: Exception) -> dict[str, Any]:
    if isinstance(error, PanelError):
        return error_to_json(error)
    log.error("A live read failed.", exc_info=error)
    failure = BackendError(
        say("The worker could not answer the request."),
        code="live_read_failed",
        advice=say("The worker's log has the cause."),
    )
    return error_to_json(failure)
