"""Read the next part of an export."""

import time
from bisect import bisect_left
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import accumulate
from typing import Any

from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.export_formats import FORMATS, ExportFormat
from clusters.core.keyspace.results import ExportPart
from clusters.etcd.keyspace.scan import Scan
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import PAGE_SECONDS

# Of keys and values. Escaped twice, a part stays below the broker's 32 MiB per client.
PART_BYTES = 2 << 20
_BYTES_PER_ENTRY = 50


def export_part(
    session: KeySession, prefix: bytes, end: bytes, cursor: str, file_format: str
) -> ExportPart:
    """Return the file's text from the cursor on, for the keys before `end`."""
    writer = FORMATS[ExportFormat(file_format)]
    deadline = time.monotonic() + PAGE_SECONDS
    scan = Scan(session, end, ScanPosition.parse(cursor, prefix))
    start = writer.joint if cursor else writer.begin(scan.header, scan.position.total)
    # Each page is formatted while etcd reads the next.
    with ThreadPoolExecutor(1, "export") as pool:
        text = writer.joint.join(pool.map(writer.join, _read_pages(scan, deadline)))
    at = scan.position
    return ExportPart(
        revision=at.revision,
        total=at.total,
        text="".join((start, text, writer.end(at.total) if at.is_done else "")),
        cursor="" if at.is_done else at.encode(),
    )


def _read_pages(scan: Scan, deadline: float) -> Iterator[list[Any]]:
    room = PART_BYTES
    for page in scan.pages():
        kvs = list(page)
        each = [len(kv.key) + len(kv.value) + _BYTES_PER_ENTRY for kv in kvs]
        sizes = list(accumulate(each))
        count = min(bisect_left(sizes, room) + 1, len(kvs))
        yield kvs[:count]
        room -= sizes[count - 1]
        if room <= 0 or time.monotonic() > deadline:
            scan.advance(kvs, count)
            return
