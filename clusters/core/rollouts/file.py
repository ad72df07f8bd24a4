"""Read the definitions of a YAML or JSON file, and name each fault with its line.

A field's type decides how a scalar is read, so `version: 3.10` keeps its zero.
"""

import difflib
import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import asdict
from functools import partial
from itertools import accumulate, islice
from typing import Any

from clusters.core.compose.decoding import UNREADABLE, decode, normalize_text
from clusters.core.errors import Problem, SpecError, field_error
from clusters.core.etcd.fixed_flags import is_fixed
from clusters.core.etcd.option_input import (
    SECTIONS,
    describe_repeated,
    nested_name,
    option_name,
    read_option,
    takes_list,
)
from clusters.core.etcd.option_text import split_options
from clusters.core.etcd.options import (
    ALL_OPTIONS,
    MAX_VALUE_LENGTH,
    describe_unsupported,
)
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.maintenance import parse_min_size, parse_percent, parse_window
from clusters.core.provisioning.fields import DISCOVERY_FIELDS, FieldKind, RequestField
from clusters.core.quantities import HOUR, SECOND, parse_duration, parse_integer
from clusters.core.rollouts.fields import (
    FIELDS,
    MAX_CLUSTERS,
    MAX_FILE_BYTES,
    PROTECTED,
    THRESHOLDS,
    WINDOW,
)
from clusters.core.text import Text, quote, say

# The fields that a file gives for one cluster, as JSON values.
Definition = dict[str, Any]
_Read = Callable[[Any], Any]
# The key and the value of each name in a mapping
_Entries = dict[str, tuple[Any, Any]]

_MAX_DEPTH, _MAX_ITEMS, _MAX_MERGES, _MAX_TEXT = 12, 200, 20, 2000
_MAX_MERGED_ITEMS = 2 * _MAX_ITEMS
_NO_VALUE = say("Give this a value, or leave it out.")
_NOT_A_MAPPING = say("Use a mapping of at most 200 names and values.")
_MERGED_TWICE = say("Merge several mappings as <<: [*one, *other].")
_MAX_EXPANDED = 4 * MAX_FILE_BYTES
_ENTRY_SIZE = 40
_FAULT_SIZE = _MAX_EXPANDED // 200
_FLAGS = dict.fromkeys(("true", "yes", "on"), True) | dict.fromkeys(
    ("false", "no", "off"), False
)
# libyaml refuses the two escapes with which JSON writes a character such as an emoji.
_JSON_ESCAPE = re.compile(
    r"\\\\|(\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2})", re.IGNORECASE
)
_SECTIONS = (
    *("options", "labels", "member_aliases", "discovery", "snapshots"),
    *(THRESHOLDS, WINDOW),
)
_NOT_IN_FILE = {
    "accept": say("Accept warnings with --accept, not in the file."),
    **dict.fromkeys(
        ("ca_certificate", "ca_key"),
        say(
            "A file cannot hold a CA. Create this cluster with etcdpanel cluster "
            "create."
        ),
    ),
}


class _FaultError(Exception):
    """A value is wrong; its field is added by the mapping that holds it."""

    def __init__(self, node: Any, why: Text, code: str = "invalid") -> None:
        self.line, self.why, self.code = node.start_mark.line + 1, why, code


def read_definitions(
    content: bytes, zones: Collection[str] = ("UTC",)
) -> list[Definition]:
    """Return the clusters of all documents, or raise SpecError with their faults.

    `zones` are the names of the time zones that a window may have.
    """
    reader = _Reader(zones)
    found = [each for root in _compose(content) for each in reader.read_document(root)]
    if reader.problems:
        raise SpecError(reader.problems)
    return found


def _compose(content: bytes) -> list[Any]:
    import yaml

    if len(content) > MAX_FILE_BYTES:
        raise too_large_error()
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    text = normalize_text(decode(content))
    if text.lstrip().startswith("{"):
        text = _JSON_ESCAPE.sub(
            lambda m: json.loads(f'"{m[1]}"') if m[1] else m[0], text
        )
    try:
        changes = (
            isinstance(event, yaml.CollectionStartEvent)
            - isinstance(event, yaml.CollectionEndEvent)
            for event in yaml.parse(text, Loader=loader)
        )
        # libyaml builds nested nodes by recursion, without a limit.
        is_shallow = all(depth <= _MAX_DEPTH for depth in accumulate(changes))
        documents = yaml.compose_all(text, Loader=loader)
        roots = list(islice(documents, MAX_CLUSTERS + 2)) if is_shallow else []
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        number = mark.line if mark else 0
        why = _describe_invalid("".join(text.split("\n")[number : number + 1]), error)
        message = say("Line {line}: {why}", line=number + 1, why=why)
        raise field_error("file", "file_invalid", message) from None
    if len(roots) > MAX_CLUSTERS + 1:
        why = say("The file has more than {most} documents.", most=MAX_CLUSTERS)
        raise field_error("file", "file_too_large", why)
    roots = [root for root in roots if not _is_blank(root)]
    if not roots or not all(isinstance(root, yaml.MappingNode) for root in roots):
        raise _no_clusters_error()
    return roots


def _describe_invalid(line: str, error: Exception) -> Text:
    if line.lstrip().startswith(("```", "~~~")):
        return say("This is a Markdown fence. Remove it, and the text around the YAML.")
    if re.match(r" *\t", line):
        return say("This line is indented with a tab. YAML needs spaces.")
    problem = getattr(error, "problem", None) or str(error)
    return say("This is not valid YAML: {why}.", why=quote(problem))


def too_large_error() -> SpecError:
    return field_error("file", "file_too_large", say("The file is larger than 1 MiB."))


def _no_clusters_error() -> SpecError:
    text = say("The file needs a list `clusters`, in which each item has a `name`.")
    return field_error("file", "file_invalid", text)


class _Reader:
    """Collects the faults of all fields instead of stopping at the first."""

    def __init__(self, zones: Collection[str]) -> None:
        self.problems: list[Problem] = []
        self._zones = zones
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
        thresholds = {
            "percent": lambda node: parse_percent(_text(node)),
            "min_size": lambda node: parse_min_size(_text(node)),
        }
        self._cluster: dict[str, Callable[[Any], Any]] = _readers(FIELDS) | {
            "name": self._read_name,
            "discovery": partial(self._read_fields, _readers(DISCOVERY_FIELDS)),
            "snapshots": partial(self._read_fields, schedule),
            "options": self._read_options,
            THRESHOLDS: partial(self._read_fields, thresholds),
            WINDOW: _optional(self._read_window),
            PROTECTED: _flag,
        }

    def read_document(self, root: Any) -> list[Definition]:
        if self._size > _MAX_EXPANDED:
            return []
        # As in Compose, `x-` fields can hold anchors.
        root.value = [
            (k, v) for k, v in root.value if not str(k.value).startswith("x-")
        ]
        names = [str(key.value).lower() for key, _ in root.value]
        # A misspelled `clusters` gets its own message, and a merge may have the list.
        if not ("<<" in names or difflib.get_close_matches("clusters", names, 1, 0.8)):
            raise _no_clusters_error()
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
        self._count(node, len(str(found)))
        if len(self._names) > MAX_CLUSTERS:
            why = say("Use a list of at most {most} items.", most=MAX_CLUSTERS)
            self._size += _MAX_EXPANDED  # later documents are not read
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
        found = {}
        for name, (key, value) in _entries(node, self._own_options).items():
            # The plan knows whether the cluster has TLS.
            fits = any(is_fixed(name, value, has_tls=each) for each in (True, False))
            if isinstance(value, _FaultError):
                self._add(name, value)
            elif name in ALL_OPTIONS or fits:
                found[name] = value
            else:
                why = describe_unsupported(name, value)
                self._add(name, _FaultError(key, why, "unknown_field"))
        return found

    def _own_options(self, node: Any) -> _Entries:
        """Return each option's value or fault, which a merging mapping may override."""
        own: _Entries = {}
        for written, key, given in self._written_options(node):
            is_text = isinstance(given, str)
            for name, value in (
                read_option(written, given) if is_text else [(written, given)]
            ):
                if name == "<<" and name in own:
                    raise _FaultError(key, _MERGED_TWICE)
                if own.setdefault(name, (key, value))[1] != value:
                    raise _FaultError(key, describe_repeated(name))
        return own

    def _written_options(
        self, node: Any, section: str = ""
    ) -> Iterator[tuple[str, Any, Any]]:
        """Yield the name, place and text of the options in a mapping, list or block."""
        if not section and (
            node.id == "sequence" or getattr(node, "style", "") in {"|", ">"}
        ):
            is_block = node.id == "scalar"
            text = (
                node.value
                if is_block
                else "\n".join(_list(_option_line, node, _MAX_ITEMS))
            )
            self._count(node, len(text))
            yield from ((name, node, value) for name, value in split_options(text))
            return
        for key, value in _pairs(node):
            name = (
                nested_name(section, _text(key)) if section else option_name(_text(key))
            )
            if name == "<<":
                yield name, key, value
            elif name not in SECTIONS or section:
                yield name, key, self._option_text(name, key, value)
            elif not _is_null(value):
                self._count(value, _ENTRY_SIZE * len(value.value))
                yield from self._written_options(value, name)

    def _option_text(self, name: str, key: Any, node: Any) -> str | _FaultError | None:
        if name in REFUSED and _is_null(node):
            return ""
        try:
            if _is_null(_require_value(node, name, key)):
                return None
            is_list = node.id == "sequence" and takes_list(name)
            text = ",".join(_list(_text, node)) if is_list else _folded(node)
        except _FaultError as fault:
            return fault
        if is_list or len(text) > MAX_VALUE_LENGTH:
            self._count(node, len(text))
        is_default = is_list and not node.value and name in ALL_OPTIONS
        return None if is_default else text

    def _count(self, node: Any, size: int) -> None:
        """Bound the work: aliases repeat a value without making the file larger."""
        self._size += size
        if self._size > _MAX_EXPANDED:
            why = say("The file has too many faults or too much content; stopped here.")
            raise _FaultError(node, why)

    def _read_window(self, node: Any) -> dict[str, Any]:
        readers: dict[str, _Read] = dict.fromkeys(("start", "end", "time_zone"), _word)
        count = len(self.problems)
        given = self._read_fields(readers | {"days": _texts}, node)
        if len(self.problems) > count:
            return {}
        window = parse_window(**{"start": "", "end": ""} | given, zones=self._zones)
        return asdict(window) | {"days": list(window.days)}

    def _read_fields(self, readers: Mapping[str, _Read], node: Any) -> dict[str, Any]:
        found = {}
        for name, (key, value) in _entries(node).items():
            try:
                read = _find_reader(readers, name, key)
                found[name] = read(_require_value(value, name, key))
            except _FaultError as fault:
                self._add(name, fault)
            except SpecError as error:
                self._add(name, _FaultError(value, error.problems[0].text))
        return found

    def _add(self, name: str, fault: _FaultError) -> None:
        self._size += _FAULT_SIZE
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


def _entries(node: Any, read: Callable[[Any], _Entries] | None = None) -> _Entries:
    """Return a mapping's keys and values by name, with those that `<<` merges."""
    found: _Entries = {}
    pending, seen, size = [node], set[int](), 0
    while pending:
        if id(source := pending.pop()) in seen:
            continue
        if len(seen) > _MAX_MERGES:
            why = say("Merge at most {most} mappings with <<.", most=_MAX_MERGES)
            raise _FaultError(node, why)
        seen.add(id(source))
        own = (read or _own_entries)(source)
        if (size := size + len(own)) > _MAX_MERGED_ITEMS:
            raise _FaultError(node, _NOT_A_MAPPING)
        if "<<" in own:
            merged = own.pop("<<")[1]
            is_list = merged.id == "sequence"
            pending += _list(lambda each: each, merged)[::-1] if is_list else [merged]
        found = own | found
    return found


def _pairs(node: Any) -> list[tuple[Any, Any]]:
    if _is_null(node):
        raise _FaultError(
            node, say("Leave this out, or set its single fields to null.")
        )
    if node.id != "mapping" or len(node.value) > _MAX_ITEMS:
        raise _FaultError(node, _NOT_A_MAPPING)
    return list(node.value)


def _own_entries(node: Any) -> _Entries:
    """A blank section is left out, so that a merged one applies."""
    own = {}
    for key, value in _pairs(node):
        if (name := _text(key)) == "<<" and name in own:
            raise _FaultError(key, _MERGED_TWICE)
        if name in own:
            raise _FaultError(key, say("{name} is given twice.", name=name[:60]))
        own[name] = key, value
    return {n: e for n, e in own.items() if not (n in _SECTIONS and _is_blank(e[1]))}


def _require_value(node: Any, name: str, place: Any) -> Any:
    """Refuse what an unset template variable, a comment or a tag leaves of a value."""
    if not node.tag.startswith("tag:yaml.org,2002:"):
        why = say(
            "YAML reads {tag} as a tag. Put the value in quotes.", tag=node.tag[:60]
        )
        raise _FaultError(place, why)
    if node.id == "mapping" and any(key.id == "mapping" for key, _ in node.value):
        raise _FaultError(
            place, say("This is a template's placeholder. Render it first.")
        )
    if _is_blank(node):
        why = say("{name} is blank. Give it a value, or leave it out.", name=name[:60])
        raise _FaultError(place, why, "value_blank")
    return node


def _is_blank(node: Any) -> bool:
    return _is_null(node) and not node.value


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


def _option_line(node: Any) -> str:
    """Read a listed option: a line, `NAME: VALUE`, or as in a pod's env."""
    if node.id != "mapping":
        return _text(node)
    match sorted(((_text(k), v) for k, v in node.value[:3]), key=lambda pair: pair[0]):
        case [("name", name), ("value", value)]:
            return f"{_word(name)}: {_word(value)}"
        case [(name, value)] if name != "name":
            return f"{name}: {_word(value)}"
    raise _FaultError(node, say("Give each item one name and one value."))


def _folded(node: Any) -> str:
    """Read an option's value, which may be a block of several lines."""
    if node.id != "scalar":
        raise _FaultError(node, say("This option takes a single value."))
    is_block = node.style in {"|", ">"} and len(node.value) <= _MAX_TEXT
    return str(node.value) if is_block else _text(node)


def _list(read: _Read, node: Any, most: int = 50) -> list[Any]:
    if node.id != "sequence" or len(node.value) > most:
        raise _FaultError(node, say("Use a list of at most {most} items.", most=most))
    if blank := next(filter(_is_blank, node.value), None):
        raise _FaultError(blank, _NO_VALUE, "value_blank")
    return [read(_require_value(item, "", item)) for item in node.value]


def _texts(node: Any) -> list[str]:
    if node.id == "sequence" and not node.value:
        raise _FaultError(node, _NO_VALUE, "value_blank")
    return _list(_word, node) if node.id == "sequence" else [_word(node)]


def _word(node: Any) -> str:
    """Read a text that would mean a default if it were empty."""
    if not (text := _text(node)).strip():
        raise _FaultError(node, _NO_VALUE, "value_blank")
    return text


def _mapping(read: _Read, node: Any) -> dict[str, Any]:
    entries = _entries(node).items()
    return {n: read(_require_value(value, n, key)) for n, (key, value) in entries}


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
