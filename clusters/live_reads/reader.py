"""The client of live reads, in a web process or a command."""

import itertools
import logging
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from clusters.connection_limit import release_connection
from clusters.core.error_json import error_from_json
from clusters.core.errors import PanelError
from clusters.core.interrupts import raise_if_interrupted
from clusters.live_reads import errors
from clusters.live_reads.protocol import BROKER_ERRORS, Connection, Message, MessageType

log = logging.getLogger(__name__)

# How long to look for a worker, including the retries while all are busy.
FIND_SECONDS = 15.0
# Longer than the drivers' timeouts, so that their more specific errors arrive first.
RESULT_SECONDS = 45.0
_BUSY_RETRY_SECONDS = 0.1
_FIND_RETRY_SECONDS = 3.0
_PING_SECONDS = 1.0


@dataclass(kw_only=True, slots=True)
class Read:
    """One request. Once `is_done`, it has a `result` or an `error`.

    `is_sent` means that a worker may have run it. It never runs twice.
    """

    kind: str
    host: str
    params: Mapping[str, Any]
    uses_host: bool = True
    is_sent: bool = False
    started_at: float = field(default_factory=time.monotonic)
    is_done: bool = False
    result: Any = None
    error: PanelError | None = None


@dataclass(kw_only=True, slots=True)
class _Attempt:
    """The progress of an open read. `due` is the time of its next FIND or PING."""

    read: Read
    find_deadline: float
    result_deadline: float = 0.0
    due: float = 0.0
    worker: str = ""
    undecided_workers: int = 0
    timeout_error: PanelError = field(default_factory=errors.no_worker_error)


class LiveReader:
    """Runs any number of reads over one connection. Not thread-safe.

    Reads advance only during `wait`. A broker failure ends the open reads with an
    error, and the next read connects again.
    """

    def __init__(self, installation: str) -> None:
        self._installation = installation
        self._connection: Connection | None = None
        self._attempts: dict[int, _Attempt] = {}
        self._numbers = itertools.count()

    def start(
        self, kind: str, host: str, params: Mapping[str, Any], *, uses_host: bool = True
    ) -> Read:
        """Ask a worker that can use `host`, or any worker if `host` is empty.

        Without `uses_host`, the host only selects the worker, and the limit of reads
        per host does not apply.
        """
        read = Read(kind=kind, host=host, params=params, uses_host=uses_host)
        deadline = read.started_at + FIND_SECONDS
        self._attempts[next(self._numbers)] = _Attempt(
            read=read, find_deadline=deadline
        )
        return read

    def wait(self, seconds: float) -> None:
        """Advance the open reads until all are done, or for at most this long."""
        release_connection()
        deadline = time.monotonic() + seconds
        try:
            while self._attempts and time.monotonic() < deadline:
                raise_if_interrupted()
                self._advance()
        except BROKER_ERRORS as error:
            log.debug("The broker of live reads failed: %s", error)
            self.close()
            for number in list(self._attempts):
                self._finish(number, errors.broker_error(error))

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _advance(self) -> None:
        connection = self._connection = self._connection or Connection(
            self._installation
        )
        # Replies first: they may have waited since the last call.
        while message := connection.receive(0):
            self._handle(connection, message)
        for number, attempt in list(self._attempts.items()):
            if time.monotonic() >= attempt.due:
                step = self._ping if attempt.worker else self._find
                step(connection, number, attempt)
        if self._attempts and (message := connection.receive(_BUSY_RETRY_SECONDS)):
            self._handle(connection, message)

    def _find(self, connection: Connection, number: int, attempt: _Attempt) -> None:
        if attempt.due and time.monotonic() > attempt.find_deadline:
            self._finish(number, attempt.timeout_error)
            return
        attempt.due = time.monotonic() + _FIND_RETRY_SECONDS
        read = attempt.read
        attempt.undecided_workers = connection.send_to_workers(
            MessageType.FIND,
            id=number,
            name=read.kind,
            host=read.host,
            uses_host=read.uses_host,
        )
        if not attempt.undecided_workers:
            self._finish(number, errors.no_worker_error())

    def _ping(self, connection: Connection, number: int, attempt: _Attempt) -> None:
        attempt.due = time.monotonic() + _PING_SECONDS
        is_late = time.monotonic() > attempt.result_deadline
        if is_late or not connection.send(attempt.worker, MessageType.PING):
            self._finish(number, errors.no_worker_error())

    def _handle(self, connection: Connection, message: Message) -> None:
        number = message["id"]
        attempt = self._attempts.get(number)
        if attempt is None or attempt.worker not in {"", message["sender"]}:
            return
        match message["type"]:
            case MessageType.OFFER if not attempt.worker:
                self._assign(connection, attempt, message)
            case MessageType.BUSY if not attempt.worker or message["was_assigned"]:
                attempt.worker, attempt.timeout_error = "", errors.busy_error()
                attempt.read.is_sent = False
                attempt.due = time.monotonic() + _BUSY_RETRY_SECONDS
            case MessageType.DECLINE if not attempt.worker:
                self._note_decline(number, error_from_json(message["error"]))
            case MessageType.RESULT:
                attempt.read.result = message["result"]
                self._finish(number, None)
            case MessageType.ERROR:
                self._finish(number, error_from_json(message["error"]))
            case _:
                pass  # a late answer from a worker that was not chosen

    def _assign(
        self, connection: Connection, attempt: _Attempt, offer: Message
    ) -> None:
        read, now = attempt.read, time.monotonic()
        attempt.worker = offer["sender"]
        attempt.due, attempt.result_deadline = now + _PING_SECONDS, now + RESULT_SECONDS
        host = read.host if read.uses_host else ""
        request = {"name": read.kind, "host": host, "params": read.params}
        read.is_sent = True
        connection.send(attempt.worker, MessageType.READ, id=offer["id"], **request)

    def _note_decline(self, number: int, error: PanelError) -> None:
        attempt = self._attempts[number]
        attempt.undecided_workers -= 1
        # After a BUSY, a worker that can use the host is known to exist.
        is_busy = attempt.timeout_error.code == errors.WORKERS_BUSY
        if attempt.undecided_workers <= 0 and not is_busy:
            self._finish(number, error)

    def _finish(self, number: int, error: PanelError | None) -> None:
        read = self._attempts.pop(number).read
        read.is_done, read.error = True, error
