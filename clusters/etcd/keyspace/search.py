"""Find keys by a part of their name or value, without regard to ASCII case."""

import time
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from typing import Any

from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.encoding import key_from_text, key_to_text, prefix_end
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.matching import find_spans
from clusters.core.keyspace.parameters import KeySearch
from clusters.core.keyspace.results import KeyMatch, SearchPage
from clusters.core.keyspace.wire import from_wire
from clusters.etcd.keyspace.scan import Scan
from clusters.etcd.keyspace.session import KeySession

_BYTES_BEFORE_MATCH = 40
_CONTINUATION_BYTES = bytes(range(0x80, 0xC0))
# The remaining matches of a search of names have no size after this time.
_SIZE_SECONDS = 2.0


def search_keys(session: KeySession, prefix: bytes, search: Any) -> SearchPage:
    """Search until the end, `limit` matches or `seconds`, whichever comes first."""
    wanted = from_wire(KeySearch, search)
    name, value = key_from_text(wanted.name), wanted.value.encode(errors="replace")
    cursor, limit = wanted.cursor, wanted.limit
    deadline = time.monotonic() + wanted.seconds
    scan = Scan(session, prefix_end(prefix), ScanPosition.parse(cursor, prefix))
    matches: list[KeyMatch] = []
    for kvs in scan.pages(keys_only=not value):
        hits = _find(kvs, name.lower(), value, match_either=wanted.match_either)
        found = list(islice(hits, limit - len(matches)))
        matches += (_describe(kvs[index], offset) for index, offset in found)
        if len(matches) == limit or time.monotonic() > deadline:
            scan.advance(kvs, found[-1][0] + 1 if len(matches) == limit else len(kvs))
            break
    at = scan.position
    return SearchPage(
        revision=at.revision,
        total=at.total,
        searched=at.done,
        results=tuple(matches if value else _add_sizes(session, matches, at.revision)),
        cursor="" if at.is_done else at.encode(),
    )


def _find(
    kvs: Any, name: bytes, value: bytes, *, match_either: bool
) -> Iterator[tuple[int, int | None]]:
    """Yield each match's index, and the offset to preview unless no value was read."""
    for index, kv in enumerate(kvs):
        is_named = name in kv.key.lower()
        if not (is_named or match_either):
            continue
        if span := next(find_spans(kv.value, value), None):
            yield index, span[0]
        elif is_named and (match_either or not value):
            yield index, 0 if value else None


def _add_sizes(
    session: KeySession, matches: list[KeyMatch], revision: int
) -> Iterator[KeyMatch]:
    deadline = time.monotonic() + _SIZE_SECONDS
    for match in matches:
        if time.monotonic() > deadline:
            yield match
        else:
            (kv,) = session.range(key_from_text(match.key), b"", revision=revision).kvs
            yield replace(match, size=len(kv.value))


def _describe(kv: Any, offset: int | None) -> KeyMatch:
    match = KeyMatch(key=key_to_text(kv.key), mod_revision=kv.mod_revision)
    if offset is None:
        return match
    shown = short_preview(kv.value)
    if (start := offset - _BYTES_BEFORE_MATCH) > 0:
        shown = "…" + short_preview(kv.value[start:].lstrip(_CONTINUATION_BYTES))
    return replace(match, size=len(kv.value), preview=shown)
