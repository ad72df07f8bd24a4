"""Stream the logs of a cluster's members as Server-Sent Events."""

from django.utils.translation import gettext

from clusters.actions.logs.batch import LogBatch
from clusters.actions.logs.reader import LogReader
from clusters.api.authentication import StreamAccess
from clusters.api.polling_stream import PollingStream
from clusters.api.responses.base import serialize
from clusters.api.responses.logs import LogsAnswer
from clusters.api.stream_cache import format_event
from clusters.core.errors import PanelError
from clusters.core.text import say
from clusters.limits import Limit
from clusters.queries.texts import translate

# Streams and one-off reads; each has a thread.
LOG_READERS = Limit(what=say("log readers"), per_user=20, total=50, retry_seconds=10)


class LogStream(PollingStream):
    """One client's stream."""

    def __init__(self, reader: LogReader, access: StreamAccess) -> None:
        super().__init__(reader)
        self._reader = reader
        self._access = access
        self._sent: LogBatch | None = None

    def _read_event(self) -> bytes:
        try:
            batch = self._reader.poll()
        except PanelError as error:
            return self._end(error.code, translate(error.text))
        if not self._access.is_valid(as_operator=True):
            message = gettext("You no longer have access to these logs.")
            return self._end("access_lost", message)
        if not self._is_new(batch):
            return b""
        self._sent = batch
        return format_event("logs", serialize(LogsAnswer, batch), batch.cursor)

    def _is_new(self, batch: LogBatch) -> bool:
        if batch.lines or batch.notices or self._sent is None:
            return True
        return any(
            getattr(batch, name) != getattr(self._sent, name)
            for name in ("cursor", "failures", "members")
        )
