"""Read a process's log files from a cursor, across rotations.

A cursor has a position in each of the two logs: a file's inode, an offset, and a
checksum of the file's beginning, because a new file may get a deleted one's inode.
"""

import os
import re
import time
import zlib
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

from clusters.core.logs.request import MAX_SCANNED_BYTES
from clusters.drivers.logs import LogChunk, LogRequest, LogStream, RawLine
from clusters.drivers.process.logs import ETCD_LOG, OUTPUT_LOG

# Each log, and the pattern of its rotated files, whose names sort by age.
_LOGS = ((ETCD_LOG, "etcd-*.log"), (OUTPUT_LOG, f"{OUTPUT_LOG}.1"))
_POSITION = re.compile(r"([0-9]{1,20})-([0-9]{1,15})-([0-9]{1,10})")
_ID_LENGTH = 12
_CHECKSUM_BYTES = 200
# A last line without a line break is still being written, unless it is this old.
_UNFINISHED_SECONDS = 5.0


class _File(NamedTuple):
    """An open log file, as it was when it was opened."""

    fd: int
    stat: os.stat_result

    def position(self, offset: int) -> str:
        head = os.pread(self.fd, min(offset, _CHECKSUM_BYTES), 0)
        return f"{self.stat.st_ino}-{offset}-{zlib.crc32(head)}"


class _Part(NamedTuple):
    """What was read from one of the logs."""

    stream: LogStream
    position: str
    is_truncated: bool


def read_log(folder: Path, instance_id: str, request: LogRequest) -> LogChunk:
    own_id = instance_id[:_ID_LENGTH]
    given_id, *positions = (request.cursor or "").split(":")
    if given_id != own_id or len(positions) != len(_LOGS):
        positions = [""] * len(_LOGS)
    with ExitStack() as stack:
        parts = [
            _read_part(_open_files(stack, folder, *log), position, request.limit)
            for log, position in zip(_LOGS, positions, strict=True)
        ]
    return LogChunk(
        streams=[part.stream for part in parts],
        cursor=":".join([own_id, *(part.position for part in parts)]),
        is_truncated=any(part.is_truncated for part in parts),
    )


def _open_files(stack: ExitStack, folder: Path, name: str, rotated: str) -> list[_File]:
    """Open a log's files, newest first. One that is rotated meanwhile counts once."""
    files: dict[int, _File] = {}

    def add(path: Path) -> None:
        with suppress(FileNotFoundError):
            fd = os.open(path, os.O_RDONLY)
            stack.callback(os.close, fd)
            stat = os.fstat(fd)
            files.setdefault(stat.st_ino, _File(fd, stat))

    add(folder / name)
    for path in sorted(folder.glob(rotated), reverse=True):
        add(path)
    # An empty file cannot be told from a later one with its inode.
    return [file for file in files.values() if file.stat.st_size]


def _read_part(files: list[_File], position: str, limit: int) -> _Part:
    if not files:
        return _Part(LogStream([]), position, is_truncated=False)
    data, is_cut, was_found = _read_back_to(files, position)
    newest = files[0].stat
    unfinished = 0
    if abs(time.time() - newest.st_mtime) < _UNFINISHED_SECONDS:
        unfinished = min(len(data) - data.rfind(b"\n") - 1, newest.st_size)
    finished = data[: len(data) - unfinished]
    lines = finished.removesuffix(b"\n").rsplit(b"\n", limit) if finished else []
    if is_cut or len(lines) > limit:
        lines, is_cut = lines[1:], True
    return _Part(
        LogStream([RawLine(line) for line in lines], newest.st_mtime),
        files[0].position(newest.st_size - unfinished),
        is_truncated=is_cut or (bool(position) and not was_found),
    )


def _read_back_to(files: list[_File], position: str) -> tuple[bytes, bool, bool]:
    """Return the bytes after the position, whether the limit cut off their beginning,
    and whether a file has the position.
    """
    parsed = _POSITION.fullmatch(position)
    offset = int(parsed[2]) if parsed else 0
    data = b""
    for file in files:
        size = file.stat.st_size
        was_found = offset <= size and file.position(offset) == position
        wanted = size - offset if was_found else size
        count = min(wanted, MAX_SCANNED_BYTES - len(data))
        data = os.pread(file.fd, count, size - count) + data
        if was_found or count < wanted:
            return data, count < wanted, was_found
    return data, False, False
