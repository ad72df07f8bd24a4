"""Standard streams that are closed, have lost their reader (`| head`), or are full.

Those that are terminals get the locale's encoding.
"""

import io
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal, TextIO

from clusters.management.terminal.encoding import get_terminal_encoding


class OutputError(OSError):
    """A write to standard output or standard error failed."""


class OutputFile(io.FileIO):
    """An output stream that discards writes once its reader has exited."""

    def write(self, data: Any, /) -> int:
        try:
            return super().write(data)
        except BrokenPipeError:
            return len(data)
        except OSError as error:
            raise OutputError(*error.args) from error


def run_with_streams(run: Callable[[], int]) -> int:
    """Return the command's exit code, or 1 if its output cannot be written."""
    # A stream is None if the process was started without it.
    sys.stdin = sys.stdin or _open_null("r")
    sys.stdout = _wrap_output(sys.stdout) if sys.stdout else _open_null("w")
    sys.stderr = _wrap_output(sys.stderr) if sys.stderr else _open_null("w")
    _use_terminal_encoding()
    try:
        try:
            return run()
        finally:
            sys.stdout.flush()
    except OutputError as error:
        message = f"Cannot write the output: {error.strerror}. Any changes remain.\n"
        sys.stderr.write(message)
        # Python flushes the rest at exit, and would report the error again.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1


def _use_terminal_encoding() -> None:
    """Show what the encoding lacks as an escape, so that no output fails."""
    if (encoding := get_terminal_encoding()) == "utf-8":
        return
    for stream in (sys.stdin, sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper) and stream.isatty():
            errors = "replace" if stream is sys.stdin else "backslashreplace"
            stream.reconfigure(encoding=encoding, errors=errors)


def _open_null(mode: Literal["r", "w"]) -> TextIO:
    return Path(os.devnull).open(mode, encoding="utf-8", errors="replace")


def _wrap_output(stream: TextIO) -> TextIO:
    if not isinstance(stream, io.TextIOWrapper) or stream.isatty():
        return stream
    return io.TextIOWrapper(
        io.BufferedWriter(OutputFile(stream.fileno(), "w", closefd=False)),
        encoding=stream.encoding,
        errors=stream.errors,
        line_buffering=stream.line_buffering or stream.write_through,
    )
