"""The progress of an analysis, on standard error."""

import time

from clusters.core.closing import Closing
from clusters.core.text import NOTHING, Text
from clusters.management.progress_display import Output
from clusters.management.terminal.transfer_bar import CLEAR_LINE, REDRAW_SECONDS
from clusters.queries.texts import translate

_LINE_SECONDS = 2.0


class StageDisplay(Closing):
    """Redraws one line on a terminal, and elsewhere adds a line every few seconds."""

    def __init__(self, output: Output) -> None:
        self._output, self._stage, self._due = output, NOTHING, 0.0

    def show(self, stage: Text, share: float) -> None:
        if stage == self._stage and time.monotonic() < self._due:
            return
        line, is_terminal = f"[{share:4.0%}] {translate(stage)}", self._output.isatty()
        self._write(CLEAR_LINE + line if is_terminal else f"{line}\n")
        pause = REDRAW_SECONDS if is_terminal else _LINE_SECONDS
        self._stage, self._due = stage, time.monotonic() + pause

    def close(self) -> None:
        if self._stage and self._output.isatty():
            self._write(CLEAR_LINE)

    def _write(self, text: str) -> None:
        self._output.write(text, ending="")
        self._output.flush()
