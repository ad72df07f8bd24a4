"""What is printed when nobody reads it any more, as after `| head`."""

import io
import stat
import sys
from os import fstat
from typing import Any, TextIO


class TolerantPipe(io.FileIO):
    """A pipe whose reader may go: what is written afterwards is dropped."""

    def write(self, data: Any, /) -> int:
        try:
            return super().write(data)
        except BrokenPipeError:
            return len(data)


def ignore_broken_pipes() -> None:
    """A command does its whole work, and ends as it would have, whoever reads."""
    sys.stdout, sys.stderr = _wrap_pipe(sys.stdout), _wrap_pipe(sys.stderr)


def _wrap_pipe(stream: TextIO) -> TextIO:
    # A process may also begin without the one or the other; then it is None.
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
