"""Select the entries of a log that a request asks for, within the limits."""

import heapq
import json
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from itertools import chain

from clusters.core.hosts.secret_flags import redact_log_line
from clusters.core.logs.entries import Entry, find_entries, matches, parse_entry
from clusters.core.logs.request import (
    MAX_ENTRY_BYTES,
    MAX_NEW_LINES,
    MAX_RESULT_BYTES,
    LogFilter,
    LogMark,
    LogRecord,
    LogResult,
)
from clusters.drivers.logs import LogChunk, LogStream

Item = tuple[LogRecord, Entry] | LogMark

# How many lines at either end of a log are parsed to find its time there.
_EDGE_LINES = 100
_LATEST_TIME = datetime(9000, 1, 1, tzinfo=UTC).timestamp()


def select_entries(
    chunk: LogChunk, wanted: LogFilter, tail: int | None, earlier: Iterable[Item] = ()
) -> LogResult:
    """Return the last `tail` matching entries; without `tail`, all that fit.

    `earlier` is what precedes the chunk, newest first. It is read only as needed.
    """
    records: list[LogRecord] = []
    marks: list[LogMark] = []
    size, dropped = 0, 0
    scanned_from = _find_cut(chunk) if chunk.is_truncated and tail != 0 else None
    items: Iterable[Item] = chain(newest_first(chunk), earlier)
    for item in items if tail != 0 else ():
        if isinstance(item, LogMark):
            marks += [item] if item.time >= wanted.since else []
            continue
        record, entry = item
        if record.time < wanted.since or len(records) + dropped == tail:
            has_all = record.time >= (scanned_from or 0)
            scanned_from = None if has_all else scanned_from
            break
        if not matches(record.raw, entry, wanted):
            continue
        size += len(json.dumps(record.raw))  # up to 12 bytes per character
        is_full = tail is None and len(records) == MAX_NEW_LINES
        if is_full or size > MAX_RESULT_BYTES:
            dropped += 1
        else:
            records.append(record)
    return LogResult(
        records=records[::-1],
        cursor=chunk.cursor,
        dropped=dropped,
        scanned_from=scanned_from,
        marks=marks[::-1],
    )


def newest_first(chunk: LogChunk) -> Iterator[tuple[LogRecord, Entry]]:
    streams = map(_newest_first, chunk.streams)
    return iter(heapq.merge(*streams, key=lambda pair: -pair[0].time))


def find_start(chunk: LogChunk) -> float | None:
    """Return the time of the first entry."""
    heads = [s._replace(lines=s.lines[:_EDGE_LINES]) for s in chunk.streams]
    entries = newest_first(chunk._replace(streams=heads))
    return min((record.time for record, _ in entries), default=None)


def find_end(chunk: LogChunk) -> float | None:
    """Return the time of the last entry."""
    ends = [s._replace(lines=s.lines[-_EDGE_LINES:]) for s in chunk.streams]
    entries = newest_first(chunk._replace(streams=ends))
    return next((record.time for record, _ in entries), None)


def _find_cut(chunk: LogChunk) -> float | None:
    """Return the first time in the longest stream, which is the truncated one."""
    longest = max(chunk.streams, key=lambda stream: len(stream.lines))
    return find_start(chunk._replace(streams=[longest]))


def _newest_first(stream: LogStream) -> Iterator[tuple[LogRecord, Entry]]:
    """Yield the entries. A missing time is that of the next entry or the last write."""
    lines = [line.text for line in stream.lines]
    time = stream.modified_at
    for positions in reversed(list(find_entries(lines))):
        data = b"\n".join(lines[positions.start : positions.stop])
        # A power failure can leave NUL bytes in a file.
        raw = data.lstrip(b"\0")[:MAX_ENTRY_BYTES].decode(errors="replace").rstrip()
        if raw := redact_log_line(raw):
            entry = parse_entry(raw)
            time = _time_of(entry, stream.lines[positions.start].time) or time
            is_truncated = len(data.lstrip(b"\0")) > MAX_ENTRY_BYTES
            yield LogRecord(time, raw, is_truncated), entry


def _time_of(entry: Entry, received_at: float | None) -> float | None:
    """Prefer etcd's own time to the host's, unless it lacks a time zone."""
    try:
        written = datetime.fromisoformat(entry.timestamp)
    except ValueError:
        return received_at
    if written.tzinfo is None and received_at:
        return received_at
    time = written.replace(tzinfo=written.tzinfo or UTC).timestamp()
    return time if 0 < time < _LATEST_TIME else received_at
