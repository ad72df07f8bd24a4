"""The formats of an export, written piece by piece from etcd's `KeyValue`s."""

import json
import re
from base64 import b64encode
from binascii import b2a_base64
from collections.abc import Callable, Sequence
from enum import StrEnum
from functools import cache
from typing import Any, NamedTuple

from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.formats import as_text
from clusters.core.keyspace.leases import lease_to_text
from clusters.core.keyspace.other_files import SPLIT_LINE

_HEADER_FIELDS = ("cluster_id", "member_id", "revision", "raft_term")
_NO_FOLDING = 2**30


class ExportFormat(StrEnum):
    """ETCDCTL is what `etcdctl get -w json` prints. The others map keys to values."""

    ETCDCTL = "etcdctl"
    JSON = "json"
    YAML = "yaml"

    @property
    def suffix(self) -> str:
        return "yaml" if self == self.YAML else "json"


class Writer(NamedTuple):
    """`begin` and `end` take the number of keys; `joint` separates two `join`s."""

    begin: Callable[[Any, int], str]
    join: Callable[[Sequence[Any]], str]
    joint: str
    end: Callable[[int], str]


def _begin_etcdctl(header: Any, total: int) -> str:
    fields = ",".join(f'"{name}":{getattr(header, name)}' for name in _HEADER_FIELDS)
    return '{"header":{' + fields + ('},"kvs":[' if total else "}")


def _join_etcdctl(kvs: Sequence[Any]) -> str:
    """Like etcdctl, omit an empty value and a lease of 0."""
    entries = [
        b'{"key":"%b","create_revision":%d,"mod_revision":%d,"version":%d,"value":"%b"%b}'
        % (
            b2a_base64(kv.key, newline=False),
            kv.create_revision,
            kv.mod_revision,
            kv.version,
            b2a_base64(kv.value, newline=False),
            b',"lease":%d' % kv.lease if kv.lease else b"",
        )
        for kv in kvs
    ]
    return b",".join(entries).replace(b',"value":""', b"").decode()


def _to_map(kvs: Sequence[Any]) -> dict[str, Any]:
    """A value is its text, or a mapping if it is binary or its key has a lease."""
    entries: dict[str, Any] = {}
    for kv in kvs:
        text = as_text(kv.value)
        fields = {"value": text}
        if text is None:
            fields = {"value_base64": b64encode(kv.value).decode()}
        if kv.lease:
            fields["lease"] = lease_to_text(kv.lease)
        entries[key_to_text(kv.key)] = fields if text is None or kv.lease else text
    return entries


def _join_json(kvs: Sequence[Any]) -> str:
    return json.dumps(_to_map(kvs), ensure_ascii=False, indent=2)[1:-2]


def _join_yaml(kvs: Sequence[Any]) -> str:
    import yaml

    options: Any = {"allow_unicode": True, "sort_keys": False, "width": _NO_FOLDING}
    return str(yaml.dump(_to_map(kvs), Dumper=_get_dumper(), **options))


# What an import would doubt without quotes
_AMBIGUOUS = re.compile(
    rf"{SPLIT_LINE.pattern}|[,;=]|^(?:/[/*] |[“\N{{LEFT SINGLE QUOTATION MARK}}])"
    r"|^(?i:none|error|warn|warning|fatal|panic)$|(?:denied|directory|found)$"
)


@cache
def _get_dumper() -> Any:
    import yaml

    dumper: Any = type("Dumper", (getattr(yaml, "CSafeDumper", yaml.SafeDumper),), {})
    dumper.add_representer(str, _represent_text)
    return dumper


def _represent_text(dumper: Any, text: str) -> Any:
    """Only double quotes keep every character, and a blank line at the end of a block
    would end the document.
    """
    style = "|" if "\n" in text else "'" if _AMBIGUOUS.search(text) else None
    if not text.replace("\n", "").isprintable() or f"\n{text}".endswith("\n\n"):
        style = '"'
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style=style)


FORMATS = {
    ExportFormat.ETCDCTL: Writer(
        _begin_etcdctl,
        _join_etcdctl,
        ",",
        lambda total: f'],"count":{total}}}\n' if total else "}\n",
    ),
    ExportFormat.JSON: Writer(lambda *_: "{", _join_json, ",", lambda _: "\n}\n"),
    ExportFormat.YAML: Writer(
        lambda *_: "", _join_yaml, "", lambda total: "" if total else "{}\n"
    ),
}
