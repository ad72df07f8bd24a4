"""Stream the logs of a cluster's members as Server-Sent Events.

The next read starts only after the client has taken the last event, so a slow client
makes the panel buffer nothing.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator
from concurrent.futures import Future, ThreadPoolExecutor

from asgiref.sync import sync_to_async
from django.db import DatabaseError, InterfaceError, close_old_connections, connections
from django.utils import translation
from django.utils.translation import gettext

from clusters.actions.logs.batch import LogBatch
from clusters.actions.logs.reader import LogReader
from clusters.api.authentication import StreamAccess
from clusters.api.responses.base import serialize
from clusters.api.responses.logs import LogsAnswer
from clusters.api.stream import PING_SECONDS, RECONNECT_MS
from clusters.api.stream_cache import format_event
from clusters.core.errors import PanelError
from clusters.queries.texts import translate

log = logging.getLogger(__name__)

# Streams and one-off reads of one web process; each has a thread.
MAX_READERS = 20
OPEN_READERS: set[LogReader] = set()


class LogStream:
    """One client's stream."""

    def __init__(self, reader: LogReader, access: StreamAccess) -> None:
        self._reader = reader
        self._access = access
        self._language = translation.get_language() or "en"
        self._sent: LogBatch | None = None
        self._sent_at = time.monotonic()
        self._is_done = False

    async def events(self) -> AsyncIterator[bytes]:
        """Yield events until the client, its access or the cluster is gone."""
        # Concurrent requests can all pass the view's check before any stream starts.
        if len(OPEN_READERS) >= MAX_READERS:
            return  # the client reconnects, and gets 429
        thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="log-stream")
        OPEN_READERS.add(self._reader)
        try:
            yield b"retry: %d\n\n" % RECONNECT_MS
            await sync_to_async(close_old_connections)()
            while not self._is_done:
                poll: Future[bytes] = thread.submit(self._poll)
                if event := await asyncio.wrap_future(poll):
                    yield event
        finally:
            thread.submit(self._close)  # after a poll that is still running
            thread.shutdown(wait=False)

    def _poll(self) -> bytes:
        try:
            with translation.override(self._language):
                return self._read_event()
        except (DatabaseError, InterfaceError) as error:
            # The client reconnects with its cursor.
            log.warning("A stream of logs ends: %s", error)
            self._is_done = True
            return b""
        finally:
            connections.close_all()

    def _read_event(self) -> bytes:
        try:
            batch = self._reader.poll()
        except PanelError as error:
            return self._end(error.code, translate(error.text))
        if not self._access.is_valid(as_operator=True):
            message = gettext("You no longer have access to these logs.")
            return self._end("access_lost", message)
        if self._is_new(batch):
            self._sent, self._sent_at = batch, time.monotonic()
            return format_event("logs", serialize(LogsAnswer, batch), batch.cursor)
        if time.monotonic() - self._sent_at > PING_SECONDS:
            self._sent_at = time.monotonic()
            return b": ping\n\n"
        return b""

    def _is_new(self, batch: LogBatch) -> bool:
        if batch.lines or batch.notices or self._sent is None:
            return True
        return any(
            getattr(batch, name) != getattr(self._sent, name)
            for name in ("cursor", "failures", "members")
        )

    def _end(self, code: str, message: str) -> bytes:
        self._is_done = True
        return format_event("end", {"code": code, "message": message})

    def _close(self) -> None:
        OPEN_READERS.discard(self._reader)
        self._reader.close()
