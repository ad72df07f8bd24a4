"""Tolerance for a closed stdout or stderr pipe, as after `| head`."""

import io
import stat
import sys
from os import fstat
from typing import Any, TextIO


class TolerantPipe(io.FileIO):
    """A pipe that discards writes once its reader has exited."""

    def write(self, data: Any, /) -> int:
        try:
            return super().write(data)
        except BrokenPipeError:
            return len(data)


def ignore_broken_pipes() -> None:
    """Let a command finish and exit normally even if its output pipe closes."""
    sys.stdout, sys.stderr = _wrap_pipe(sys.stdout), _wrap_pipe(sys.stderr)


def _wrap_pipe(stream: TextIO) -> TextIO:
    # A stream is None if the process was started without it.
    if not isinstance(stream, io.TextIOWrapper):
        return stream
    if not stat.S_ISFIFO(fstat(stream.fileno()).st_mode):
        return stream
    return io.TextIOWrapper(
        io.BufferedWriter(TolerantPipe(stream.fileno(), "w", closefd=False)),
        encoding=stream.encoding,
        errors=stream.errors,
        line_buffering=stream.line_buffering or stream.write_through,
    )
