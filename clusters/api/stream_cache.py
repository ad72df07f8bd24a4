"""One look at an operation serves all streams that want to know the same."""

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

# Whose log, in which language, after which line.
PollKey = tuple[uuid.UUID, str, int]


@dataclass(frozen=True, kw_only=True)
class PollResult:
    """What there was after a line, as the wire has it.

    Whatever was committed before it began is in it.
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
    """The latest of each kind; a few, for streams wait at the same line mostly."""

    def __init__(self) -> None:
        self._results: dict[PollKey, PollResult] = {}

    def get_since(self, key: PollKey, moment: float) -> PollResult | None:
        """One that began at that moment or later."""
        found = self._results.get(key)
        return found if found is not None and found.began >= moment else None

    def poll(
        self, key: PollKey, sent_mark: tuple[Any, ...] | None
    ) -> PollResult | None:
        """A new one; None when the mark is still the one that was told."""
        operation_id, _, after = key
        began = time.monotonic()
        # In this order: what changes after a look is seen by the next one, and an
        # operation that is over has no line that is not written.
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
        self._results[key] = result  # now the youngest
        for old in list(self._results)[:-MAX_CACHED]:
            self._results.pop(old, None)


def format_event(
    kind: str, content: Mapping[str, Any], number: int | None = None
) -> bytes:
    # Compact JSON has no line breaks, so one `data:` line holds it.
    head = f"id: {number}\n" if number is not None else ""
    body = JSONRenderer().render(content)
    return f"{head}event: {kind}\ndata: ".encode() + body + b"\n\n"
