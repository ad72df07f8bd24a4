"""Recognize the JSON of other programs, and read the answers of etcd v2 and DBX.

Read as a map, such a file would yield its bookkeeping instead of its keys.
"""

import base64
import io
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from clusters.core.errors import SpecError
from clusters.core.keyspace.documents import JsonMembers, file_error
from clusters.core.keyspace.doubts import INCOMPLETE, Doubts
from clusters.core.keyspace.other_files import other_file_error
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import say

DBX_LIST = "entries"
_DBX_FORMAT = "dbx-etcd-bundle"
_DBX_FIELDS = frozenset(
    {"format", "version", "exportedAt", "clusterId", "readRevision", "prefix"}
    | {"scopeKind", DBX_LIST}
)
_V2_FIELDS = frozenset({"action", "node", "prevNode"})
_ETCDCTL_FIELDS = frozenset(
    {"header", "kvs", "prev_kvs", "prev_kv", "count", "deleted", "more"}
)
# The last event of each key, unless it is a delete
_FROM_WATCH = (
    "[.[] | (.Events // .result.events)[]?] | INDEX(.kv.key) "
    '| map(select(.type != 1 and .type != "DELETE").kv)'
)

# The names at the top of a file, with their values
Outline = dict[str, Any]
# A key, its value, and whether it has a lease
Entry = tuple[bytes, bytes, bool]


def read_outline(head: str) -> Outline:
    """Return the members of the first object. One that is cut off is an empty list."""
    members = JsonMembers(io.StringIO(head), ())
    found: Outline = {}
    with suppress(SpecError):  # the reader of the whole file reports faults
        if members.peek() == "{":
            found.update((name, value) for _, name, value in members)
    return {members.name: []} | found if members.name else found


def is_v2_answer(outline: Outline) -> bool:
    is_answer = {"action", "node"} <= outline.keys() <= _V2_FIELDS
    return is_answer and _is_nested(outline["node"])


def is_dbx_bundle(outline: Outline) -> bool:
    if "format" in outline:
        return bool(outline["format"] == _DBX_FORMAT)
    # With sorted fields, as after jq -S, the format follows the entries.
    is_cut_off = outline.get(DBX_LIST) == [] and "clusterId" in outline
    return is_cut_off and outline.keys() <= _DBX_FIELDS


def check_outline(outline: Outline) -> None:
    """Refuse the outputs of etcdctl and of etcd's gateway that list no keys as such."""
    result = outline.get("result")
    if _has_header(outline, "Header") or _has_header(result, "header"):
        text = say(
            "This is the output of a watch, which lists changes instead of keys. To "
            "import the last value of each key, convert it with: jq -s '{program}'",
            program=_FROM_WATCH,
        )
        raise field_error("file", "key_file_invalid", text)
    others = (x for name, x in outline.items() if name not in _ETCDCTL_FIELDS)
    is_response = _has_header(outline, "header") or {"cluster_id", "raft_term"} <= {
        *outline
    }
    if is_response and any(map(_is_nested, others)):
        raise other_file_error(say("the output of another command of etcdctl"))


def holds_keys(value: Any) -> bool:
    """Return whether a structure lists keys with their values, as a dump does."""
    pending = [value]
    while pending:
        each = pending.pop()
        if isinstance(each, dict):
            if {"key", "value"} <= {name.lower() for name in each}:
                return True
            pending += each.values()
        elif isinstance(each, list):
            pending += each
    return False


def read_v2_answer(members: JsonMembers, doubts: Doubts) -> Iterator[Entry]:
    """Yield the keys below the node. v3 has no directories, so those are left out."""
    answer = {name: value for _, name, value in members}
    if answer["action"] != "get":
        raise other_file_error(say("the answer of etcd's v2 API to a write or a watch"))
    pending, folders, unlisted = [(answer["node"], False)], 0, 0
    while pending:
        fields, expires = pending.pop()
        node = dict(fields)
        expires |= "ttl" in node  # a directory's keys expire with it
        if node.get("dir"):
            pending += ((child, expires) for child in node.get("nodes", ()))
            folders += 1
            unlisted += not node.get("nodes")
        else:
            yield str.encode(node["key"]), str.encode(node["value"]), expires
    if unlisted and unlisted == folders - 1:
        why = say("No subdirectory lists its keys, as without recursive=true.")
        doubts.add(0, why, INCOMPLETE)


def read_dbx_bundle(members: JsonMembers) -> Iterator[Entry]:
    for line, name, value in members:
        if name == "version" and value != "1":
            raise file_error(
                line, say("The panel reads only version 1 of this format.")
            )
        for entry in value if name == DBX_LIST else ():
            lease = dict(dict(entry).get("metadata") or ()).get("lease")
            key, content = _decode_dbx(entry["key"]), _decode_dbx(entry["value"])
            yield key, content, lease not in (None, "", "0")


def _decode_dbx(field: Any) -> bytes:
    if field["encoding"] == "base64":
        return base64.b64decode(field["data"], validate=True)
    if field["encoding"] != "utf8":
        raise ValueError
    return str.encode(field["data"])


def _is_nested(value: Any) -> bool:
    return isinstance(value, dict | list)


def _has_header(fields: Any, name: str) -> bool:
    header = fields.get(name) if isinstance(fields, dict) else None
    return isinstance(header, dict) and "cluster_id" in header
