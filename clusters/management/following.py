"""Follow an operation to its end, from the rows that it writes."""

import threading
import time
import uuid
from dataclasses import dataclass, field
from typing import Any, Protocol

from django.utils.translation import gettext as _

from clusters import queries
from clusters.models.operation import OperationState
from clusters.queries import EventLine, OperationProgress

POLL_SECONDS = 0.2
QUEUED_WARNING_SECONDS = 10.0
STALL_WARNING_SECONDS = 60.0


class ProgressDisplay(Protocol):
    """Where progress is shown."""

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        """Show what is new, and how far it is."""

    def note(self, words: str) -> None:
        """Say something that is not in the log."""

    def end(self) -> None:
        """Nothing follows."""


class NullDisplay:
    """Shows nothing; for programs."""

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        pass

    def note(self, words: str) -> None:
        pass

    def end(self) -> None:
        pass


@dataclass
class StallDetector:
    """For how long nothing has moved; it is told once."""

    since: float = field(default_factory=time.monotonic)
    last_state: Any = None
    reported: bool = False

    def notice(self, progress: OperationProgress) -> str:
        """What to say of it now, if anything."""
        moved = (progress.state, progress.last_event, progress.steps)
        if moved != self.last_state:
            self.since, self.last_state, self.reported = time.monotonic(), moved, False
        lasted = time.monotonic() - self.since
        untaken = (
            progress.state == OperationState.QUEUED and progress.started_at is None
        )
        if self.reported or lasted < (
            QUEUED_WARNING_SECONDS if untaken else STALL_WARNING_SECONDS
        ):
            return ""
        self.reported = True
        if untaken:
            return _("No worker has started it yet. Is the panel running?")
        return _("No progress for %d s. Is the panel running?") % lasted


def follow_operation(
    operation_id: uuid.UUID, screen: ProgressDisplay, timeout: float
) -> OperationProgress | None:
    """The operation at its end, or as it was paused; None when time was up. It goes on
    all the same."""
    deadline = time.monotonic() + timeout
    pause = threading.Event()
    silence = StallDetector()
    shown = 0
    try:
        while True:
            progress = queries.operation_progress(operation_id)
            lines = queries.events_after(operation_id, shown)
            shown = lines[-1].number if lines else shown
            screen.show(progress, lines)
            has_stopped = progress.is_over or progress.paused_at is not None
            if has_stopped and shown >= progress.last_event:
                return progress
            if time.monotonic() >= deadline:
                return None
            if words := silence.notice(progress):
                screen.note(words)
            pause.wait(POLL_SECONDS)
    finally:
        screen.end()
