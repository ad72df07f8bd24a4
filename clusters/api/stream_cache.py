"""Cache that lets streams of the same operation share one database poll."""

import time
import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from rest_framework.renderers import JSONRenderer

from clusters import queries
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.operations import LineAnswer, OperationAnswer

BATCH_SIZE = 500
MAX_CACHED = 64

# Operation ID, language, and the number of the last line already sent.
PollKey = tuple[uuid.UUID, str, int]


@dataclass(frozen=True, kw_only=True)
class PollResult:
    """The log lines after a given line, encoded as SSE, with the progress.

    It includes everything that was committed before `began`.
    """

    began: float
    mark: tuple[Any, ...] | None
    lines: bytes
    last: int
    has_all: bool
    progress: queries.OperationProgress

    @cached_property
    def steps(self) -> bytes:
        return format_event("progress", serialize(OperationAnswer, self.progress))


class PollCache:
    """The latest poll for each key. Few are kept, as most streams wait at one line."""

    def __init__(self) -> None:
        self._results: dict[PollKey, PollResult] = {}

    def get_since(self, key: PollKey, moment: float) -> PollResult | None:
        """Return the cached poll if it began at or after `moment`."""
        found = self._results.get(key)
        return found if found is not None and found.began >= moment else None

    def poll(
        self, key: PollKey, sent_mark: tuple[Any, ...] | None
    ) -> PollResult | None:
        """Poll the database; return None if the change mark still equals
        `sent_mark`.
        """
        operation_id, _, after = key
        began = time.monotonic()
        # Read mark, progress, then lines: the next poll sees any later change, and an
        # operation that is over has all of its lines written.
        mark = queries.operation_change_marker(operation_id)
        if sent_mark is not None and mark == sent_mark:
            return None
        progress = queries.operation_progress(operation_id)
        found = serialize_many(
            LineAnswer, queries.events_after(operation_id, after, BATCH_SIZE)
        )
        result = PollResult(
            began=began,
            mark=mark,
            lines=b"".join(
                format_event("line", line, line["number"]) for line in found
            ),
            last=found[-1]["number"] if found else after,
            has_all=len(found) < BATCH_SIZE,
            progress=progress,
        )
        self._store(key, result)
        return result

    def _store(self, key: PollKey, result: PollResult) -> None:
        self._results.pop(key, None)
        self._results[key] = result  # now the newest
        for old in list(self._results)[:-MAX_CACHED]:
            self._results.pop(old, None)


def format_event(
    kind: str, content: Mapping[str, Any], event_id: int | str | None = None
) -> bytes:
    # Compact JSON has no line breaks, so one `data:` line holds it.
    head = f"id: {event_id}\n" if event_id is not None else ""
    body = JSONRenderer().render(content)
    return f"{head}event: {kind}\ndata: ".encode() + body + b"\n\n"
