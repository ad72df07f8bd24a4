"""Stream the changes of keys as Server-Sent Events."""

from django.utils.translation import gettext

from clusters.actions.keyspace.watch import KeyWatcher
from clusters.api.authentication import StreamAccess
from clusters.api.polling_stream import PollingStream
from clusters.api.responses.base import serialize
from clusters.api.responses.keyspace import KeyEventsAnswer
from clusters.api.stream_cache import format_event
from clusters.core.errors import PanelError, Unavailable
from clusters.core.text import say
from clusters.limits import Limit
from clusters.queries.texts import translate

# Streams and one-off reads; each has a thread here, and one in a worker.
WATCHES = Limit(what=say("key watches"), per_user=10, total=30, retry_seconds=10)


class KeyStream(PollingStream):
    """One client's watch. It outlasts an outage of the cluster or of the workers."""

    def __init__(self, watcher: KeyWatcher, access: StreamAccess) -> None:
        super().__init__(watcher)
        self._watcher, self._access = watcher, access
        # The revision or the error code that the client has last received
        self._sent: int | str | None = None

    def _read_event(self) -> bytes:
        try:
            event = self._read_changes()
        except Unavailable as error:
            problem = {"code": error.code, "message": translate(error.text)}
            event = (
                b"" if self._sent == error.code else format_event("failure", problem)
            )
            self._sent = error.code
        except PanelError as error:
            return self._end(error.code, translate(error.text))
        if not self._access.is_valid(as_operator=self._watcher.needs_operator):
            message = gettext("You no longer have access to these keys.")
            return self._end("access_lost", message)
        return event

    def _read_changes(self) -> bytes:
        batch = self._watcher.poll()
        if batch.revision == self._sent and not batch.has_gap:
            return b""
        self._sent = batch.revision
        return format_event("keys", serialize(KeyEventsAnswer, batch), batch.revision)
