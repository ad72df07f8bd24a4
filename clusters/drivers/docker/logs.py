"""Read a container's log, which the engine sends as frames with timestamps."""

import hashlib
import io
import struct
from collections import deque
from collections.abc import Iterator
from datetime import datetime
from functools import partial

import docker.errors

from clusters.core.logs.request import MAX_ENTRY_BYTES, MAX_SCANNED_BYTES
from clusters.core.names import LABEL
from clusters.drivers.docker.client import Client
from clusters.drivers.logs import LogChunk, LogRequest, RawLine, Tail, read_by_tail

# The stream (stdout, stderr or the engine's errors) and the length of the content.
_HEADER = struct.Struct(">BxxxI")
_ID_LENGTH = 12
_KEY_BYTES = 1024


def read_log(client: Client, request: LogRequest) -> LogChunk | None:
    """Read the log, unless the name is missing or that of a foreign container."""
    try:
        container = client.inspect_container(request.name)
        labels = container["Config"].get("Labels") or {}
        if labels.get(f"{LABEL}.installation") != request.installation:
            return None
        return read_by_tail(partial(_read_tail, client, container["Id"]), request)
    except docker.errors.NotFound:
        return None
    except docker.errors.APIError as error:
        if "marked for removal" in str(error):
            return None
        raise


def _read_tail(client: Client, container_id: str, count: int) -> Tail:
    lines: deque[RawLine] = deque()
    size, frames, is_complete, is_continued = 0, 0, True, False
    with client.open_log(container_id, count) as response:
        response.raw.auto_close = False  # a buffered reader fails on a closed file
        for frame in _read_frames(io.BufferedReader(response.raw)):
            frames += 1
            # The engine splits lines at 16 KiB, and the panel shows no more than that.
            if not is_continued:
                lines.append(_parse_frame(frame))
                size += len(lines[-1].text)
            is_continued = not frame.endswith(b"\n")
            size, was_trimmed = _trim(lines, size)
            is_complete = is_complete and not was_trimmed
    return Tail(container_id[:_ID_LENGTH], list(lines), is_complete and frames < count)


def _trim(lines: deque[RawLine], size: int) -> tuple[int, bool]:
    was_trimmed = size > MAX_SCANNED_BYTES
    while size > MAX_SCANNED_BYTES:
        size -= len(lines.popleft().text)
    return size, was_trimmed


def _read_frames(body: io.BufferedReader) -> Iterator[bytes]:
    while len(header := body.read(_HEADER.size)) == _HEADER.size:
        yield body.read(_HEADER.unpack(header)[1])


def _parse_frame(frame: bytes) -> RawLine:
    stamp, _, text = frame.partition(b" ")
    key = hashlib.blake2b(frame[:_KEY_BYTES], digest_size=8).hexdigest()
    try:
        time = datetime.fromisoformat(stamp.decode()).timestamp()
    except ValueError:  # the engine's own message about a damaged log
        return RawLine(frame.rstrip(), None, key)
    # The first part of a split line must exceed the limit, to be marked as truncated.
    text = text[:-1] if text.endswith(b"\n") else text + b" "
    return RawLine(text[: MAX_ENTRY_BYTES + 1], time, key)
