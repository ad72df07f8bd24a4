"""Console output of the launcher: messages, errors, progress bars and tables."""

import sys
from collections.abc import Iterable
from typing import TextIO


def say(line: str = "", *, to: TextIO | None = None) -> None:
    stream = to or sys.stdout
    try:
        stream.write(f"{line}\n")
        stream.flush()
    except OSError:
        # The terminal has closed, but the panel keeps running.
        pass


EXIT_BAD_SETTING = 2


def print_error(line: str) -> None:
    say(line, to=sys.stderr)


class LaunchError(Exception):
    """A launcher failure: a message with advice, an exit code and log lines."""

    def __init__(
        self, message: str, *, code: int = 1, evidence: Iterable[str] = ()
    ) -> None:
        super().__init__(message)
        self.code = code
        self.evidence = tuple(evidence)

    def full_message(self) -> str:
        return "\n".join([str(self), *(f"  | {line}" for line in self.evidence)])


class ProgressBar:
    """A progress bar, redrawn on a terminal and printed per change elsewhere."""

    WIDTH = 30

    def __init__(self, stream: TextIO) -> None:
        self.stream = stream
        self.redraws = stream.isatty()
        self.last = ""

    def show(self, done: int, total: int, label: str) -> None:
        filled = self.WIDTH * done // max(total, 1)
        bar = "#" * filled + "." * (self.WIDTH - filled)
        # There is no step count until the operation has a plan.
        line = f"[{bar}] {f'{done}/{total}  ' if total else ''}{label}"
        if line == self.last:
            return
        self.last = line
        # Erase to the end of the line: the next text may be shorter.
        text = f"\r{line[:100]}\033[K" if self.redraws else f"{line}\n"
        self.stream.write(text)
        self.stream.flush()

    def end(self) -> None:
        if self.redraws and self.last:
            say(to=self.stream)


def format_table(rows: list[tuple[str, ...]]) -> str:
    """Format rows in aligned columns; the first row is the heading."""
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    lines = (
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True))
        for row in rows
    )
    return "\n".join(line.rstrip() for line in lines)
