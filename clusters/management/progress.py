"""Follow an operation's progress by polling the database."""

import time
import uuid
from dataclasses import dataclass, field
from typing import Any, Protocol

from django.utils.translation import gettext as _

from clusters import queries
from clusters.management.terminal.current import current_terminal
from clusters.models.operation import OperationState
from clusters.queries import EventLine, OperationProgress
from clusters.queries.outages import has_live_worker, has_run_task_recently
from clusters.queries.panel_status import was_stopped

POLL_SECONDS = 0.2
QUEUED_WARNING_SECONDS = 10.0
STALL_WARNING_SECONDS = 60.0


class ProgressDisplay(Protocol):
    """Output for an operation's progress."""

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        """Show the new log lines and the current progress."""

    def note(self, message: str) -> None:
        """Show a message that is not part of the log."""

    def end(self) -> None:
        """Finish the output."""


class NullDisplay:
    """Shows nothing; used with `--json`."""

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        pass

    def note(self, message: str) -> None:
        pass

    def end(self) -> None:
        pass


@dataclass
class StallDetector:
    """Tracks how long an operation has made no progress, and says so once."""

    since: float = field(default_factory=time.monotonic)
    last_state: Any = None
    reported: bool = False
    reported_running: bool = False

    def notice(self, progress: OperationProgress) -> str:
        """Return a warning if one is due, otherwise ""."""
        state = (progress.state, progress.last_event, progress.steps)
        if state != self.last_state:
            self.since, self.last_state, self.reported = time.monotonic(), state, False
            self.reported_running = False
        elapsed = time.monotonic() - self.since
        is_unclaimed = (
            progress.state == OperationState.QUEUED and progress.started_at is None
        )
        if self.reported or elapsed < (
            QUEUED_WARNING_SECONDS if is_unclaimed else STALL_WARNING_SECONDS
        ):
            return ""
        if has_live_worker(progress.id):
            was_reported, self.reported_running = self.reported_running, True
            text = _("This step is still running, with no new output for %d s.")
            return "" if was_reported else text % elapsed
        self.reported = True
        if is_unclaimed:
            return explain_delay(_("No worker has started it yet."))
        return explain_delay(_("No progress for %d s.") % elapsed)


def stopped_message() -> str:
    return _(
        "The panel is not running. The request waits until you start it: etcdpanel run"
    )


def explain_delay(message: str) -> str:
    """Add the likely reason to a message about work that no worker has done."""
    if was_stopped():
        reason = stopped_message()
    elif has_run_task_recently():
        reason = _("A worker was active in the last minute, and may be busy.")
    else:
        reason = _("Is the panel running?")
    return f"{message} {reason}"


def follow_operation(
    operation_id: uuid.UUID, display: ProgressDisplay, timeout: float
) -> OperationProgress | None:
    """Show progress until the operation ends or pauses, and return its state.

    Return None on timeout; the operation keeps running.
    """
    deadline = time.monotonic() + timeout
    stall = StallDetector()
    shown = 0
    try:
        while True:
            progress = queries.operation_progress(operation_id)
            lines = queries.events_after(operation_id, shown)
            shown = lines[-1].number if lines else shown
            display.show(progress, lines)
            has_stopped = progress.is_over or progress.paused_at is not None
            if has_stopped and shown >= progress.last_event:
                return progress
            if time.monotonic() >= deadline:
                return None
            if message := stall.notice(progress):
                display.note(message)
            current_terminal().wait(POLL_SECONDS)
    finally:
        display.end()
