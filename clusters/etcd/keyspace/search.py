"""Find keys by a part of their name or value, without regard to ASCII case."""

import time
from dataclasses import replace
from typing import Any

from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.encoding import key_from_text, key_to_text, prefix_end
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.parameters import KeySearch
from clusters.core.keyspace.results import KeyMatch, SearchPage
from clusters.core.keyspace.wire import from_wire
from clusters.etcd.keyspace.scan import Scan
from clusters.etcd.keyspace.session import KeySession

_BYTES_BEFORE_MATCH = 40
_CONTINUATION_BYTES = bytes(range(0x80, 0xC0))


def search_keys(session: KeySession, prefix: bytes, search: Any) -> SearchPage:
    """Search until the end, `limit` matches or `seconds`, whichever comes first."""
    wanted = from_wire(KeySearch, search)
    name, value = key_from_text(wanted.name), wanted.value.encode(errors="replace")
    cursor, limit = wanted.cursor, wanted.limit
    deadline = time.monotonic() + wanted.seconds
    scan = Scan(session, prefix_end(prefix), ScanPosition.parse(cursor, prefix))
    matches: list[KeyMatch] = []
    for kvs in scan.pages(keys_only=not value):
        found = _find(kvs, name.lower(), value.lower())[: limit - len(matches)]
        matches += (_describe(kvs[index], offset) for index, offset in found)
        if len(matches) == limit or time.monotonic() > deadline:
            scan.advance(kvs, found[-1][0] + 1 if len(matches) == limit else len(kvs))
            break
    at = scan.position
    return SearchPage(
        revision=at.revision,
        total=at.total,
        searched=at.done,
        results=tuple(matches),
        cursor="" if at.is_done else at.encode(),
    )


def _find(kvs: Any, name: bytes, value: bytes) -> list[tuple[int, int | None]]:
    """Return the index of each match, and where `value` is in its value."""
    named = [index for index, kv in enumerate(kvs) if name in kv.key.lower()]
    if not value:
        return [(index, None) for index in named]
    # Some JSON encoders, such as that of APISIX, escape slashes.
    escaped = value.replace(b"/", rb"\/")
    texts = ((index, kvs[index].value.lower()) for index in named)
    return [
        (index, max(text.find(value), text.find(escaped)))
        for index, text in texts
        if value in text or escaped in text
    ]


def _describe(kv: Any, offset: int | None) -> KeyMatch:
    match = KeyMatch(key=key_to_text(kv.key), mod_revision=kv.mod_revision)
    if offset is None:
        return match
    shown = short_preview(kv.value)
    if (start := offset - _BYTES_BEFORE_MATCH) > 0:
        shown = "…" + short_preview(kv.value[start:].lstrip(_CONTINUATION_BYTES))
    return replace(match, size=len(kv.value), preview=shown)
