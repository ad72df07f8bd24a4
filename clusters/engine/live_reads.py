"""The kinds of live reads, and the job that answers them in the monitor process."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from django.db import DatabaseError, InterfaceError, connection

from clusters.core.logs.request import READ_LOG
from clusters.engine import routing
from clusters.engine.logs.member_log import prepare_log_read
from clusters.engine.worker_identity import worker_absent_error
from clusters.live_reads.server import Call, LiveReadServer
from clusters.models import Installation

# Each function may read the database. The call that it returns may not.
KINDS: Mapping[str, Callable[[Mapping[str, Any]], Call]] = {READ_LOG: prepare_log_read}


class WorkerReads:
    """Prepares reads over one database connection, which is closed while idle."""

    def check_host(self, host: str) -> None:
        with _reconnect_after_error():
            foreign = routing.foreign_hosts().filter(name=host).first()
        if foreign is not None:
            raise worker_absent_error(foreign)

    def prepare(self, kind: str, params: Mapping[str, Any]) -> Call:
        with _reconnect_after_error():
            return KINDS[kind](params)

    def release(self) -> None:
        connection.close()


@contextmanager
def _reconnect_after_error() -> Iterator[None]:
    try:
        yield
    except (DatabaseError, InterfaceError):
        connection.close()
        raise


class LiveReadJob:
    """Answers this panel's live reads."""

    def __init__(self) -> None:
        self._server = LiveReadServer(WorkerReads())
        self._installation = ""

    def run(self) -> None:
        """Serve until the connection to the broker fails."""
        self._installation = self._installation or Installation.mark()
        connection.close()
        self._server.serve(self._installation)
