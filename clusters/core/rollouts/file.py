"""Read the definitions of a YAML or JSON file, and name each fault with its line.

A field's type decides how a scalar is read, so `version: 3.10` keeps its zero.
"""

import difflib
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial
from itertools import accumulate
from typing import Any

from clusters.core.compose.decoding import UNREADABLE, decode, normalize_text
from clusters.core.errors import Problem, SpecError, field_error
from clusters.core.etcd.option_input import option_name, option_value
from clusters.core.etcd.options import OPTIONS
from clusters.core.provisioning.fields import DISCOVERY_FIELDS, FieldKind, RequestField
from clusters.core.quantities import HOUR, SECOND, parse_duration, parse_integer
from clusters.core.rollouts.fields import FIELDS, MAX_CLUSTERS, MAX_FILE_BYTES
from clusters.core.text import Text, quote, say

# The fields that a file gives for one cluster, as JSON values.
Definition = dict[str, Any]
_Read = Callable[[Any], Any]

_MAX_DEPTH, _MAX_ITEMS, _MAX_MERGES, _MAX_TEXT = 12, 200, 8, 2000
_MAX_EXPANDED = 4 * MAX_FILE_BYTES
_FAULT_SIZE = _MAX_EXPANDED // 200
_FLAGS = dict.fromkeys(("true", "yes", "on"), True) | dict.fromkeys(
    ("false", "no", "off"), False
)
_NOT_IN_FILE = {
    "accept": say("Accept warnings with --accept, not in the file."),
    **dict.fromkeys(
        ("ca_certificate", "ca_key"),
        say("A file cannot hold a CA. Create this cluster with create-cluster."),
    ),
}


class _FaultError(Exception):
    """A value is wrong; its field is added by the mapping that holds it."""

    def __init__(self, node: Any, why: Text, code: str = "invalid") -> None:
        self.line, self.why, self.code = node.start_mark.line + 1, why, code


def read_definitions(content: bytes) -> list[Definition]:
    """Return the clusters of a file, or raise SpecError with its faults."""
    reader = _Reader()
    found = reader.read_file(_compose(content))
    if reader.problems:
        raise SpecError(reader.problems)
    return found


def _compose(content: bytes) -> Any:
    import yaml

    if len(content) > MAX_FILE_BYTES:
        raise field_error(
            "file", "file_too_large", say("The file is larger than 1 MiB.")
        )
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    text = normalize_text(decode(content))
    try:
        changes = (
            isinstance(event, yaml.CollectionStartEvent)
            - isinstance(event, yaml.CollectionEndEvent)
            for event in yaml.parse(text, Loader=loader)
        )
        # libyaml builds nested nodes by recursion, without a limit.
        is_shallow = all(depth <= _MAX_DEPTH for depth in accumulate(changes))
        root = yaml.compose(text, Loader=loader) if is_shallow else None
    except yaml.YAMLError as error:
        mark, problem = (getattr(error, n, None) for n in ("problem_mark", "problem"))
        why = say("This is not valid YAML: {why}.", why=quote(problem or str(error)))
        message = say("Line {line}: {why}", line=mark.line + 1 if mark else 1, why=why)
        raise field_error("file", "file_invalid", message) from None
    if not isinstance(root, yaml.MappingNode):
        raise _no_clusters_error()
    return root


def _no_clusters_error() -> SpecError:
    text = say("The file needs a list `clusters`, in which each item has a `name`.")
    return field_error("file", "file_invalid", text)


class _Reader:
    """Collects the faults of all fields instead of stopping at the first."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self._names: set[str] = set()
        self._size = 0
        hours = _optional(partial(_number, parse=partial(parse_duration, unit=HOUR)))
        seconds = partial(_number, parse=partial(parse_duration, unit=SECOND))
        schedule: dict[str, Callable[[Any], Any]] = {
            **dict.fromkeys(("hourly", "daily", "weekly"), _number),
            "hours": hours,
            "window_hours": hours,
            "upload_seconds": seconds,
            "continuous": _flag,
        }
        self._cluster = _readers(FIELDS) | {
            "name": self._read_name,
            "discovery": partial(self._read_fields, _readers(DISCOVERY_FIELDS)),
            "snapshots": partial(self._read_fields, schedule),
            "options": self._read_options,
        }

    def read_file(self, root: Any) -> list[Definition]:
        # As in Compose, `x-` fields can hold anchors.
        root.value = [
            (k, v) for k, v in root.value if not str(k.value).startswith("x-")
        ]
        clusters = partial(_list, self._read_cluster, most=MAX_CLUSTERS)
        try:
            found = self._read_fields({"clusters": clusters}, root).get("clusters")
        except _FaultError as fault:
            self._add("file", fault)
            return []
        if found is None and not self.problems:
            raise _no_clusters_error()
        return found or []

    def _read_cluster(self, node: Any) -> Definition:
        count, found = len(self.problems), self._read_fields(self._cluster, node)
        # Aliases repeat a value without making the file larger.
        self._size += len(str(found)) + _FAULT_SIZE * (len(self.problems) - count)
        if self._size > _MAX_EXPANDED:
            why = say("The file has too many faults or too much content; stopped here.")
            raise _FaultError(node, why)
        if not found.get("name") and len(self.problems) == count:
            raise _FaultError(node, say("This cluster has no name."), "required")
        return found

    def _read_name(self, node: Any) -> str:
        if (name := _text(node)) in self._names:
            why = say("The cluster {name} is in the file twice.", name=name[:60])
            raise _FaultError(node, why, "cluster_twice")
        self._names.add(name)
        return name

    def _read_options(self, node: Any) -> dict[str, Any]:
        readers = {name: _optional(partial(_option, name)) for name in OPTIONS}
        return self._read_fields(readers, node, option_name)

    def _read_fields(
        self, readers: Mapping[str, _Read], node: Any, spell: Callable[[str], str] = str
    ) -> dict[str, Any]:
        found = {}
        for key, value in _entries(node):
            name = spell(key.value)
            try:
                found[name] = _find_reader(readers, name, key)(value)
            except _FaultError as fault:
                self._add(name, fault)
        return found

    def _add(self, name: str, fault: _FaultError) -> None:
        text = say("Line {line}: {why}", line=fault.line, why=fault.why)
        self.problems.append(Problem(field=name[:60], code=fault.code, text=text))


def _find_reader(readers: Mapping[str, _Read], name: str, key: Any) -> _Read:
    if name not in readers:
        raise _FaultError(key, _describe_unknown(name[:60], readers), "unknown_field")
    return readers[name]


def _describe_unknown(name: str, known: Collection[str]) -> Text:
    if name in _NOT_IN_FILE:
        return _NOT_IN_FILE[name]
    if near := difflib.get_close_matches(name.lower(), known, n=1):
        return say(
            "Unknown field {name}. Did you mean {near}?", name=name, near=near[0]
        )
    return say("Unknown field {name}.", name=name)


def _entries(node: Any, merges: int = 2) -> Iterator[tuple[Any, Any]]:
    """Yield a mapping's keys and values; those merged with `<<` come first."""
    if node.id != "mapping" or len(node.value) > _MAX_ITEMS or merges < 0:
        raise _FaultError(node, say("Use a mapping of at most 200 names and values."))
    own = {}
    for key, value in node.value:
        if _text(key) in own:
            raise _FaultError(key, say("{name} is given twice.", name=key.value[:60]))
        own[key.value] = key, value
    _, merged = own.pop("<<", (None, None))
    inherited: dict[str, tuple[Any, Any]] = {}
    if merged is not None:
        is_list = merged.id == "sequence"
        for source in (
            _list(lambda each: each, merged, _MAX_MERGES) if is_list else [merged]
        ):
            inherited = {
                e[0].value: e for e in _entries(source, merges - 1)
            } | inherited
    yield from (inherited | own).values()


def _is_null(node: Any) -> bool:
    return str(node.tag).endswith(":null")


def _optional(read: _Read) -> _Read:
    return lambda node: None if _is_null(node) else read(node)


def _text(node: Any, most: int = _MAX_TEXT) -> str:
    text = "" if _is_null(node) else node.value
    if node.id != "scalar" or len(text) > most or not text.isprintable():
        raise _FaultError(
            node, say("Use one line of at most {most} characters.", most=most)
        )
    if UNREADABLE in text:
        raise _FaultError(node, say("The file is not text in UTF-8 or UTF-16."))
    return str(text)


def _number(node: Any, parse: Callable[[str], int | None] = parse_integer) -> int:
    number = parse(_text(node))
    if number is None or abs(number) >= 2**31:
        raise _FaultError(node, say("Use a whole number."))
    return number


def _flag(node: Any) -> bool:
    if node.id != "scalar" or (flag := _FLAGS.get(node.value.lower())) is None:
        raise _FaultError(node, say("Use true or false."))
    return flag


def _option(name: str, node: Any) -> Any:
    return option_value(name, _text(node, 300))


def _list(read: _Read, node: Any, most: int = 50) -> list[Any]:
    if node.id != "sequence" or len(node.value) > most:
        raise _FaultError(node, say("Use a list of at most {most} items.", most=most))
    return [read(item) for item in node.value]


def _mapping(read: _Read, node: Any) -> dict[str, Any]:
    return {key.value: read(value) for key, value in _entries(node)}


def _readers(rows: Mapping[str, RequestField]) -> dict[str, _Read]:
    def build(row: RequestField) -> _Read:
        texts = partial(_list, partial(_text, most=row.max_item_length))
        by_kind: Mapping[FieldKind, _Read] = {
            FieldKind.TEXT: partial(_text, most=row.max_length),
            FieldKind.NUMBER: _number,
            FieldKind.FLAG: _flag,
            FieldKind.TEXTS: texts,
            FieldKind.NUMBERS: partial(_list, _number),
            FieldKind.ALIASES: partial(_mapping, texts),
            FieldKind.LABELS: partial(_mapping, _optional(_text)),
        }
        return by_kind[row.kind]

    return {name: build(row) for name, row in rows.items()}
