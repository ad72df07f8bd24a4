"""Find slow requests in the members' log entries, and group them by client and prefix.

Only the first key of a request is taken from its text, so no value is kept.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, replace
from typing import NamedTuple

from clusters.core.analysis.prefixes import rank_prefixes
from clusters.core.analysis.results import Row, RowKind, SlowRequestRow
from clusters.core.keyspace.encoding import key_from_text, prefix_end
from clusters.core.logs.entries import parse_entry

# etcd 3.4 logs the first only at the debug level. The second names no client.
REQUEST_STATS, SLOW_APPLY = "request stats", "apply request took too long"
# etcd's default limit for a warning. At the debug level, it logs every request.
_SLOW_SECONDS = 0.3
_MAX_CLIENTS, _PREFIXES_PER_CLIENT = 20, 5
# Health checks and maintenance, mostly the panel's own
_MONITORING = ("/etcdserverpb.Maintenance/", "/etcdserverpb.Cluster/")
# The panel counts one key to check health, or to learn the revision.
_PROBE = re.compile(
    r'key: ?"(?:health|\\000|\\x00)"(?: +(?:revision|serializable): ?\w+)*'
    r" +count_only: ?true *"
)

_DURATION = re.compile(r"(\d{1,9}(?:\.\d{1,9})?)(ms|h|m|s)")
_UNIT_SECONDS = {"h": 3600, "m": 60, "s": 1, "ms": 0.001}
# Protobuf's text format. Bytes are in octal, and in some requests of 3.7 hexadecimal.
_STRING_FIELD = re.compile(r'\b(\w+): ?"((?:[^"\\]++|\\.)*+)"(?= *(range_end)?)')
_ESCAPE = re.compile(rb"\\(?:([0-3][0-7]{2})|x([0-9a-f]{2})|u([0-9a-f]{4})|(.))")
_CONTROLS = {b"n": b"\n", b"r": b"\r", b"t": b"\t"}
_RAFT_HEADER = re.compile(r'header:<ID:(\d+)(?:[^">]|"(?:[^"\\]|\\.)*+")*+> (\w+):')


class SlowRequest(NamedTuple):
    """A request for a `key`, which may be empty, or for a prefix if `is_range`.

    Each member logs a slow apply of a write, with the same `raft_id`.
    """

    client: str
    method: str
    seconds: float
    key: bytes
    is_range: bool
    raft_id: str = ""


def parse_slow_request(raw: str) -> SlowRequest | None:
    entry = parse_entry(raw)
    if "line" in entry.fields:  # a long line is cut within its request
        entry = parse_entry(raw.rstrip("\\") + '"}')
    fields = entry.text_fields()
    if _PROBE.fullmatch(fields.get("request content") or fields.get("request", "")):
        return None
    if entry.message == SLOW_APPLY and "request" in fields:
        return _parse_apply(fields["request"], _to_seconds(fields.get("took", "")))
    method = fields.get("response type", "")
    if entry.message != REQUEST_STATS or not method or method.startswith(_MONITORING):
        return None
    seconds = _to_seconds(fields.get("time spent", ""))
    if entry.level == "debug" and seconds <= _SLOW_SECONDS:
        return None
    client = fields.get("remote", "").rpartition(":")[0].strip("[]")
    keys = _find_keys(fields.get("request content", ""))
    return SlowRequest(client, method.rpartition("/")[2], seconds, *keys)


def group_slow_requests(requests: Iterable[SlowRequest]) -> tuple[SlowRequestRow, ...]:
    """Return the rows of the clients that have the most, in the order of the counts."""
    slowest_last = enumerate(sorted(requests, key=lambda one: one.seconds))
    by_client = defaultdict(list)
    for one in {one.raft_id or n: one for n, one in slowest_last}.values():
        by_client[one.client].append(one)
    most = sorted(by_client.values(), key=len, reverse=True)[:_MAX_CLIENTS]
    rows = (row for own in most for row in _group_by_prefix(own))
    return tuple(sorted(rows, key=lambda row: (-row.count, -row.slowest_seconds)))


def _group_by_prefix(requests: Sequence[SlowRequest]) -> Iterator[SlowRequestRow]:
    counts = Counter(one.key for one in requests if one.key)
    ranked = rank_prefixes({k: (n,) for k, n in counts.items()}, _PREFIXES_PER_CLIENT)
    rows = [(key_from_text(row.prefix), row) for row, _ in ranked]
    rows.sort(key=lambda pair: (pair[1].kind != RowKind.KEY, -len(pair[0])))
    groups = defaultdict(list)
    for one in requests:
        groups[_find_row(one, rows)].append(one)
    for row, own in groups.items():
        yield SlowRequestRow(
            **asdict(row),
            client=own[0].client,
            count=len(own),
            slowest_seconds=round(max(one.seconds for one in own), 3),
            methods=tuple(sorted({one.method for one in own})),
        )


def _find_row(request: SlowRequest, rows: Iterable[tuple[bytes, Row]]) -> Row:
    """Return the first row that has the request's key; the narrowest comes first."""
    if not request.key:  # all keys, or none
        return Row(kind=RowKind.PREFIX if request.is_range else RowKind.OTHER_KEYS)
    for prefix, row in rows:
        if row.kind == RowKind.KEY and request.key == prefix:
            return replace(row, kind=RowKind.PREFIX) if request.is_range else row
        if row.kind == RowKind.PREFIX and request.key.startswith(prefix):
            return row
    return Row(kind=RowKind.OTHER_KEYS)


def _parse_apply(content: str, seconds: float) -> SlowRequest:
    raft_id, method = "", "Txn" if content.startswith("compare:") else "Range"
    if header := _RAFT_HEADER.match(content):
        raft_id, method = header[1], header[2].title().replace("_", "")
    return SlowRequest("", method, seconds, *_find_keys(content), raft_id)


def _find_keys(content: str) -> tuple[bytes, bool]:
    """Return the first key, or the prefix of its range, and whether it is a range."""
    fields = _STRING_FIELD.finditer(content)
    if not (first := next((field for field in fields if field[1] == "key"), None)):
        return b"", False
    key = _to_bytes(first[2])
    if not first[3] or not (following := next(fields, None)):
        return key, False
    # The later pages of a list begin within its prefix, so the end tells more.
    end = _to_bytes(following[2])
    size = next(
        (n for n in range(len(key)) if key[n : n + 1] != end[n : n + 1]), len(key)
    )
    return key[: size + (prefix_end(key[: size + 1]) == end)].rstrip(b"\0"), True


def _to_bytes(text: str) -> bytes:
    def unescape(found: re.Match[bytes]) -> bytes:
        octal, byte, character, other = found.groups()
        if character:
            return chr(int(character, 16)).encode(errors="replace")
        if other:
            return _CONTROLS.get(other, other)
        return bytes([int(octal, 8) if octal else int(byte, 16)])

    return _ESCAPE.sub(unescape, text.encode())


def _to_seconds(duration: str) -> float:
    """Parse Go's form, such as 1m2.5s; less than a millisecond is 0."""
    parts = _DURATION.findall(duration)
    return sum(float(number) * _UNIT_SECONDS[unit] for number, unit in parts)
