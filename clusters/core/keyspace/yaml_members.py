"""Read the members of a large YAML mapping one at a time, with every scalar as text.

Parsing to events neither expands aliases nor constructs objects.
"""

import re
from collections.abc import Iterator
from typing import Any, TextIO

import yaml

from clusters.core.errors import SpecError
from clusters.core.keyspace.documents import NOT_TEXT, Member, file_error
from clusters.core.keyspace.doubts import Doubts
from clusters.core.keyspace.other_files import PLAIN_TEXT, SPLIT_LINE, other_file_error
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import quote, say

_BINARY = "tag:yaml.org,2002:binary"
_TAGS = frozenset({None, _BINARY, "tag:yaml.org,2002:str", "tag:yaml.org,2002:map"})
_NULLS = frozenset({"~", "null", "Null", "NULL", "None"})
_COMMENT = re.compile(r"[ \t]*#(\S?)|\n[ \t]+#")
_DELIMITER = re.compile(r"[,;=\t]")
_MESSAGES = frozenset({"error", "warning", "warn", "fatal", "panic"})
_NO_MAPPING = say(
    "This is not a file of keys. Use an export of the panel, of etcd-workbench or of "
    "etcdctl get -w json, or a JSON or YAML map from keys to values."
)
_SYNTAX = say(
    "YAML reads text that begins with !, & or * as a tag, an anchor or an alias. Put "
    "the text in quotes."
)
_HAS_COMMENT = say(
    "The text from # on is a comment, and not part of the value. To keep it, put the "
    "value in quotes."
)
# By the text at which the parser has failed
_CAUSES = {
    "\t": say("YAML does not allow a tab here. Use spaces."),
    "```": say("This is a Markdown fence. Remove it."),
}


class _Source:
    """A file that remembers its latest text, because events omit comments."""

    def __init__(self, file: TextIO) -> None:
        self._file, self._text, self._start, self._needed = file, "", 0, 0

    def read(self, size: int = 1, /) -> str:
        kept = self._text[self._needed - self._start :]
        more = self._file.read(max(size, len(kept)))
        self._text, self._start = kept + more, self._needed
        return more

    def seek_mark(self, mark: Any) -> tuple[str, int]:
        """Return the text and the mark's position in it; forget what precedes it."""
        self._needed = max(self._needed, mark.index)
        return self._text, self._needed - self._start


class YamlMembers:
    """The members of the YAML mapping in a file."""

    def __init__(self, file: TextIO, doubts: Doubts) -> None:
        self._source, self._doubts = _Source(file), doubts
        loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
        self._events: Iterator[Any] = yaml.parse(self._source, Loader=loader)

    def __iter__(self) -> Iterator[Member]:
        nodes = (each for each in self._events if isinstance(each, yaml.NodeEvent))
        try:
            if not isinstance(root := next(nodes, None), yaml.MappingStartEvent):
                raise field_error("file", "key_file_invalid", _NO_MAPPING)
            self._check_node(root)
            yield from self._iter_mapping(is_nested=False)
            # A final --- begins an empty document.
            if more := next((e for e in nodes if getattr(e, "value", 1) != ""), None):
                why = say("A second YAML document begins here.")
                raise file_error(_line_of(more), why)
        except yaml.YAMLError as error:
            raise self._explain(error) from None

    def _explain(self, error: yaml.YAMLError) -> SpecError:
        if not (mark := getattr(error, "problem_mark", None)):
            text = say("The file has a control character, which YAML does not allow.")
            return field_error("file", "key_file_invalid", text)
        source, at = self._source.seek_mark(mark)
        why = say("This is not valid YAML: {why}.", why=quote(vars(error)["problem"]))
        causes = (x for start, x in _CAUSES.items() if source.startswith(start, at))
        return file_error(mark.line + 1, next(causes, why))

    def _iter_mapping(self, *, is_nested: bool) -> Iterator[Member]:
        while not isinstance(name := next(self._events), yaml.MappingEndEvent):
            line, value = _line_of(name), next(self._events)
            self._check_node(name)
            self._check_node(value)
            if not isinstance(name, yaml.ScalarEvent) or name.tag == _BINARY:
                raise file_error(line, NOT_TEXT)
            if isinstance(value, yaml.ScalarEvent) and value.tag == _BINARY:
                yield line, name.value, {"value_base64": value.value}
            elif isinstance(value, yaml.ScalarEvent):
                self._check_scalar(line, name, value)
                yield line, name.value, value.value
            elif isinstance(value, yaml.MappingStartEvent) and not is_nested:
                yield line, name.value, self._read_fields()
            else:
                raise file_error(line, NOT_TEXT)
            self._source.seek_mark(value.end_mark)

    def _read_fields(self) -> dict[str, Any]:
        fields: dict[str, Any] = {}
        for line, field, text in self._iter_mapping(is_nested=True):
            if fields.setdefault(field, text) != text:
                raise file_error(line, NOT_TEXT)
        return fields

    def _check_node(self, node: Any) -> None:
        """Refuse syntax that has consumed text, and name an anchor before a text."""
        if getattr(node, "tag", None) not in _TAGS:
            raise file_error(_line_of(node), _SYNTAX)
        if getattr(node, "anchor", None):
            if isinstance(node, yaml.AliasEvent) or not getattr(node, "value", True):
                raise file_error(_line_of(node), _SYNTAX)
            self._doubts.add(_line_of(node), _SYNTAX)

    def _check_scalar(self, line: int, name: Any, value: Any) -> None:
        if not value.style:
            self._check_unquoted(line, name, value)
        is_block = value.style in {"|", ">"}
        if not is_block and value.end_mark.line > value.start_mark.line:
            why = say("The lines of this value are joined with spaces.")
            self._doubts.add(line, why)

    def _check_unquoted(self, line: int, name: Any, value: Any) -> None:
        text, key = value.value, "" if name.style else name.value
        is_open = key.count('"') % 2 or key.count("{") > key.count("}")
        if is_open and SPLIT_LINE.search(key) and text.endswith((*"\"'}]",)):
            raise other_file_error(PLAIN_TEXT)
        if _DELIMITER.search(key) or key.lower() in _MESSAGES:
            why = say("This may be a line of CSV or an error message, and not a key.")
            self._doubts.add(line, why)
        if comment := _COMMENT.match(*self._source.seek_mark(value.end_mark)):
            if comment[1] and not text:
                raise file_error(line, _HAS_COMMENT)
            self._doubts.add(line, _HAS_COMMENT)
        if not text:
            self._doubts.add(line, say("A blank is written as an empty value."))
        if text in _NULLS:
            why = say("An unquoted null, ~ or None is written as that text.")
            self._doubts.add(line, why)
        if text.startswith(("“", "\N{LEFT SINGLE QUOTATION MARK}")):
            self._doubts.add(
                line, say("Curly quotes are written as part of the value.")
            )


def _line_of(event: Any) -> int:
    return int(event.start_mark.line) + 1
