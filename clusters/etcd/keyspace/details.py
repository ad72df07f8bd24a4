"""Add the counts of folders, and the sizes and previews of keys, to a listing."""

import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby

from clusters.core.keyspace.encoding import NUL, key_from_text, prefix_range
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.results import KeyEntry, KeyPage
from clusters.etcd.keyspace.scan import Pager
from clusters.etcd.keyspace.session import KeySession

# The remaining entries stay as they are after this time.
_SECONDS = 2.0


def add_details(session: KeySession, page: KeyPage, *, previews: bool) -> KeyPage:
    deadline = time.monotonic() + _SECONDS
    done: list[KeyEntry] = []
    for entry in _describe(session, page):
        done.append(entry if previews else replace(entry, preview=None))
        if time.monotonic() > deadline:
            break
    return replace(page, entries=(*done, *page.entries[len(done) :]))


def _describe(session: KeySession, page: KeyPage) -> Iterator[KeyEntry]:
    pager = Pager(session, revision=page.revision)
    for is_folder, entries in groupby(page.entries, lambda entry: entry.is_folder):
        if not is_folder:
            yield from _read_values(pager, list(entries))
            continue
        for entry in entries:
            bounds = prefix_range(key_from_text(entry.key))
            found = session.range(*bounds, count_only=True, revision=page.revision)
            yield replace(entry, count=found.count)


def _read_values(pager: Pager, entries: Sequence[KeyEntry]) -> Iterator[KeyEntry]:
    """The entries are adjacent keys, so their range holds no others."""
    end = key_from_text(entries[-1].key) + NUL
    while entries:
        kvs = pager.read(key_from_text(entries[0].key), end).kvs
        for entry, kv in zip(entries, kvs, strict=False):
            yield replace(entry, size=len(kv.value), preview=short_preview(kv.value))
        entries = entries[len(kvs) :] if kvs else ()
