"""Progress displays: a redrawn bar for terminals, plain lines otherwise."""

import time
from collections.abc import Mapping
from typing import Protocol

from django.utils import timezone

from clusters.management.printed_commands import make_runnable
from clusters.management.progress import ProgressDisplay
from clusters.management.tables import membership_table, truncate
from clusters.management.terminal.current import current_terminal
from clusters.models.step import StepState
from clusters.queries import EventLine, OperationProgress
from clusters.queries.codes import translate_code
from clusters.queries.step_titles import format_step

BAR_WIDTH = 24
PERCENTAGE_SECONDS = 10.0
_CLEAR_LINE = "\r\x1b[K"
_CLEAR_LINE_ABOVE = "\x1b[A\x1b[K"
_LEVEL_PREFIXES: Mapping[str, str] = {"info": "", "warn": "! ", "error": "x "}


class Output(Protocol):
    """The output stream interface of Django commands."""

    def write(self, msg: str, *, ending: str | None = None) -> None: ...
    def flush(self) -> None: ...
    def isatty(self) -> bool: ...


def select_display(output: Output) -> ProgressDisplay:
    return BarDisplay(output) if output.isatty() else LineDisplay(output)


class LineDisplay:
    """Prints each log line with the number of steps completed so far.

    It also prints each new diagnosis of a member that the operation waits for, and
    the percentages of running steps that have changed while the log was silent.
    """

    def __init__(self, output: Output) -> None:
        self.output = output
        self.done = 0
        self.explained: set[tuple[str, str]] = set()
        self.percentages = ""
        self.printed_at = time.monotonic()

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        for line in lines:
            self.done += line.code == "step_done"
            self.output.write(
                f"[{self.done}/{progress.steps_total}] {_format_line(line)}"
            )
        logged = {step.message for step in progress.steps}
        for member in () if progress.is_over else progress.membership:
            reason = (member.name, member.why)
            if member.why and member.why not in logged and reason not in self.explained:
                self.explained.add(reason)
                self.output.write(make_runnable(f"{member.name}: {member.notes[0]}"))
        if lines:
            self.printed_at = time.monotonic()
        elif time.monotonic() - self.printed_at >= PERCENTAGE_SECONDS:
            self._show_percentages(progress)
        self.output.flush()

    def _show_percentages(self, progress: OperationProgress) -> None:
        running = _running_steps(progress)
        if "%" in running and running != self.percentages:
            self.percentages, self.printed_at = running, time.monotonic()
            at = f"{timezone.now():%H:%M:%S}"
            self.output.write(f"[{self.done}/{progress.steps_total}] {at} {running}")

    def note(self, message: str) -> None:
        self.output.write(make_runnable(message))
        self.output.flush()

    def end(self) -> None:
        self.output.flush()


class BarDisplay:
    """Redraws the members and a progress bar, with only warnings and errors above."""

    def __init__(self, output: Output) -> None:
        self.output = output
        self.rows = 0

    def show(self, progress: OperationProgress, lines: tuple[EventLine, ...]) -> None:
        for line in lines:
            if line.level != "info":
                self.output.write(f"{self._erase()}{_format_line(line)}")
        columns = current_terminal().columns() - 1
        table = membership_table(progress.membership)
        drawn = (truncate(line, columns) for line in (*table, format_bar(progress)))
        self.output.write(self._erase() + "\n".join(drawn), ending="")
        self.rows = len(table)
        self.output.flush()

    def note(self, message: str) -> None:
        self.output.write(f"{self._erase()}{make_runnable(message)}")

    def end(self) -> None:
        self.output.write(self._erase(), ending="")
        self.output.flush()

    def _erase(self) -> str:
        """Return the codes that erase the bar and the rows above it."""
        rows, self.rows = self.rows, 0
        return _CLEAR_LINE + _CLEAR_LINE_ABOVE * rows


def format_bar(progress: OperationProgress) -> str:
    """Format the progress, the running steps and the elapsed time."""
    done, total = progress.steps_done, progress.steps_total
    filled = BAR_WIDTH * done // total if total else 0
    drawn = "#" * filled + "-" * (BAR_WIDTH - filled)
    until = progress.finished_at or timezone.now()
    seconds = max((until - progress.created_at).total_seconds(), 0)
    activity = _running_steps(progress) or translate_code(progress.state)
    return f"[{drawn}] {done}/{total}  {activity}  {seconds:.0f} s"


def _running_steps(progress: OperationProgress) -> str:
    """Describe the running steps, with their targets grouped by kind."""
    running: dict[str, list[str]] = {}
    for step in progress.steps:
        if step.state == StepState.RUNNING:
            name = step.target + _percentage(step.progress)
            running.setdefault(step.kind, []).append(name)
    return "; ".join(
        format_step(kind, ", ".join(names)) for kind, names in running.items()
    )


def _percentage(progress: Mapping[str, object]) -> str:
    current, total = progress.get("current"), progress.get("total")
    if isinstance(current, int) and isinstance(total, int) and total:
        return f" {100 * current // total}%"
    return ""


def _format_line(line: EventLine) -> str:
    prefix = _LEVEL_PREFIXES.get(line.level, "")
    return f"{line.at:%H:%M:%S} {prefix}{make_runnable(line.message)}"
