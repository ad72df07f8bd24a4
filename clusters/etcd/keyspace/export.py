"""Read the next part of an export."""

import time
from bisect import bisect_left
from itertools import accumulate

from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.export_formats import FORMATS, ExportFormat
from clusters.core.keyspace.results import ExportPart
from clusters.etcd.keyspace.scan import Scan
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import PAGE_SECONDS

# Of keys and values. Escaped twice, a part stays below the broker's 32 MiB per client.
PART_BYTES = 2 << 20


def export_part(
    session: KeySession, prefix: bytes, end: bytes, cursor: str, file_format: str
) -> ExportPart:
    """Return the file's text from the cursor on, for the keys before `end`."""
    writer = FORMATS[ExportFormat(file_format)]
    deadline = time.monotonic() + PAGE_SECONDS
    scan = Scan(session, end, ScanPosition.parse(cursor, prefix))
    texts = [] if cursor else [writer.begin(scan.header, scan.position.total)]
    room = PART_BYTES
    for page in scan.pages():
        kvs = list(page)
        sizes = list(accumulate(kv.ByteSize() for kv in kvs))
        count = min(bisect_left(sizes, room) + 1, len(kvs))
        texts += (writer.joint if scan.position.done else "", writer.join(kvs[:count]))
        room -= sizes[count - 1]
        if room <= 0 or time.monotonic() > deadline:
            scan.advance(kvs, count)
            break
    at = scan.position
    if at.is_done:
        texts.append(writer.end(at.total))
    return ExportPart(
        revision=at.revision,
        total=at.total,
        text="".join(texts),
        cursor="" if at.is_done else at.encode(),
    )
