"""Measure which folders and keys under a prefix take the most space.

etcd reports no sizes, so values have to be read. Of a large folder only the first keys
are, and the rest is estimated from their average.
"""

import time
from typing import NamedTuple

from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL, key_to_text, prefix_end
from clusters.core.keyspace.results import SpaceRow, SpaceUsage
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import Tree

MAX_CHILDREN = 1000
MAX_ROWS = 100
MAX_SAMPLE_KEYS = 5000
_MAX_SAMPLE_BYTES = 8 * 1024**2
# After the first half, each folder gets only one read.
_SECONDS = 10.0
_FIRST_READ_KEYS = 4
_READ_BYTES = 2 * 1024**2
_GROWTH = 16


class _Size(NamedTuple):
    keys: int
    size: int
    is_estimate: bool


def measure_space(
    session: KeySession, prefix: bytes, separator: bytes | None
) -> SpaceUsage:
    tree = Tree(session, prefix, separator, session.revision)
    deadline = time.monotonic() + _SECONDS
    sample_deadline = deadline - _SECONDS / 2
    rows: list[SpaceRow] = []
    rest = _Size(0, 0, is_estimate=False)
    for child in tree.walk(prefix, MAX_CHILDREN + 1):
        if len(rows) == MAX_CHILDREN or time.monotonic() > deadline:
            rest = _measure(session, child.key, prefix_end(prefix), deadline)
            break
        found = _measure(session, child.key, child.end, sample_deadline)
        rows.append(
            SpaceRow(
                key=key_to_text(child.key),
                name=tree.name_of(child),
                is_folder=child.kv is None,
                count=found.keys,
                size=found.size,
                is_estimate=found.is_estimate,
            )
        )
    rows.sort(key=lambda row: row.size, reverse=True)
    return SpaceUsage(
        prefix=key_to_text(prefix),
        revision=session.revision,
        count=tree.total,
        size=rest.size + sum(row.size for row in rows),
        is_estimate=rest.is_estimate or any(row.is_estimate for row in rows),
        rows=tuple(rows[:MAX_ROWS]),
        other_count=rest.keys + sum(row.count for row in rows[MAX_ROWS:]),
        other_size=rest.size + sum(row.size for row in rows[MAX_ROWS:]),
    )


def _measure(session: KeySession, start: bytes, end: bytes, deadline: float) -> _Size:
    """Read a range in batches that grow as long as the values are small."""
    total = keys = size = 0
    limit = _FIRST_READ_KEYS
    while True:
        try:
            response = session.range(start, end, limit=limit, revision=session.revision)
        except BackendError as error:
            if error.code != errors.RESPONSE_TOO_LARGE or limit == 1:
                raise
            limit = max(limit // _GROWTH, 1)
            continue
        sizes = [len(kv.key) + len(kv.value) for kv in response.kvs]
        total = total or response.count
        keys, size = keys + len(sizes), size + sum(sizes)
        if not response.more:
            return _Size(total, size, is_estimate=False)
        is_enough = keys >= MAX_SAMPLE_KEYS or size >= _MAX_SAMPLE_BYTES
        if is_enough or time.monotonic() > deadline:
            return _Size(total, size * total // keys, is_estimate=True)
        start = response.kvs[-1].key + NUL
        fitting = max(_READ_BYTES // max(sizes), 1)
        limit = min(limit * _GROWTH, fitting, MAX_SAMPLE_KEYS - keys)
