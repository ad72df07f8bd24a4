"""Read the members of a large JSON or YAML mapping one at a time.

Every scalar stays the text that was written, so `no`, `010` and `1.50` are unchanged.
Streaming JSON libraries convert numbers, so this uses the standard decoder per member.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, TextIO

from clusters.core.errors import SpecError
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import Text, quote, say

MAX_ENTRY_CHARACTERS = 32 << 20
_READ_CHARACTERS = 1 << 20
_SPACE = re.compile(r"[ \t\r\n]*")
_CONSTANTS = {True: "true", False: "false", None: "null"}
_BINARY = "tag:yaml.org,2002:binary"
_NO_MAPPING = say(
    "This is not a file of keys. Use an export of the panel, of etcd-workbench or of "
    "etcdctl get -w json, or a JSON or YAML map from keys to values."
)
NOT_TEXT = say("A value must be text. Put a nested structure in quotes.")

# The line, the name and the value. A list is an iterator, valid until the next member.
Member = tuple[int, str, Any]


def file_error(line: int, why: Text) -> SpecError:
    text = say("Line {line}: {why}", line=line, why=why)
    return field_error("file", "key_file_invalid", text)


class JsonMembers:
    """The members of the JSON object in a file."""

    def __init__(self, file: TextIO) -> None:
        self._file, self._text, self._at = file, "", 0
        self._line, self._counted = 1, 0
        self._decoder = json.JSONDecoder(
            parse_int=str, parse_float=str, parse_constant=str
        )

    def __iter__(self) -> Iterator[Member]:
        for _ in self._items("{", "}"):
            if self._peek() != '"':
                raise self._unexpected('"')
            line, name = self.line, self._decode()
            self._expect(":")
            if self._peek() == "[":
                yield line, name, (self._decode() for _ in self._items("[", "]"))
            else:
                yield line, name, self._decode()
        if self._peek():
            raise file_error(self.line, say("There is text after the end of the JSON."))

    @property
    def line(self) -> int:
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._line

    def _items(self, opening: str, closing: str) -> Iterator[None]:
        self._expect(opening)
        has_more = self._peek() != closing
        while has_more:
            yield
            if has_more := self._peek() == ",":
                self._at += 1
        self._expect(closing)

    def _decode(self) -> Any:
        while True:
            self._peek()
            try:
                value, end = self._decoder.raw_decode(self._text, self._at)
            except RecursionError:
                raise file_error(self.line, NOT_TEXT) from None
            except json.JSONDecodeError as error:
                skipped = error.pos - self._at
                if self._read_more():
                    continue
                self._at += skipped
                why = say(
                    "This is not valid JSON: {why}.",
                    why=quote(error.msg.removesuffix(" at")),
                )
                raise file_error(self.line, why) from None
            # A number may go on, even after the "e+" at which this one has ended.
            if len(self._text) - end > len("e+") or not self._read_more():
                self._at = end
                return (
                    value if isinstance(value, str | dict | list) else _CONSTANTS[value]
                )

    def _peek(self) -> str:
        """Skip whitespace, and return the next character, or "" at the end."""
        while True:
            self._at = _SPACE.match(self._text, self._at).end()  # type: ignore[union-attr]
            if self._at < len(self._text) or not self._read_more():
                return self._text[self._at : self._at + 1]

    def _expect(self, character: str) -> None:
        if self._peek() != character:
            raise self._unexpected(character)
        self._at += 1

    def _unexpected(self, wanted: str) -> SpecError:
        why = say("This is not valid JSON: {text} is missing.", text=wanted)
        return file_error(self.line, why)

    def _read_more(self) -> bool:
        """Double the unparsed text; False at the end of the file or at the limit."""
        size = len(self._text) - self._at
        wanted = max(size, _READ_CHARACTERS) if size < MAX_ENTRY_CHARACTERS else 0
        if more := self._file.read(wanted):
            self._line = self.line
            self._text, self._at, self._counted = self._text[self._at :] + more, 0, 0
        return bool(more)


def iter_yaml_members(file: TextIO) -> Iterator[Member]:
    """Parse to events, which neither expands aliases nor constructs objects."""
    import yaml

    events = yaml.parse(file, Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    try:
        root = next((e for e in events if isinstance(e, yaml.NodeEvent)), None)
        if not isinstance(root, yaml.MappingStartEvent):
            raise field_error("file", "key_file_invalid", _NO_MAPPING)
        yield from _iter_mapping(events, is_nested=False)
        if more := next((e for e in events if isinstance(e, yaml.NodeEvent)), None):
            raise file_error(_line_of(more), say("A second YAML document begins here."))
    except yaml.YAMLError as error:
        if not (mark := getattr(error, "problem_mark", None)):
            text = say("The file has a control character, which YAML does not allow.")
            raise field_error("file", "key_file_invalid", text) from None
        why = say("This is not valid YAML: {why}.", why=quote(vars(error)["problem"]))
        raise file_error(mark.line + 1, why) from None


def _iter_mapping(events: Iterator[Any], *, is_nested: bool) -> Iterator[Member]:
    import yaml

    while not isinstance(name := next(events), yaml.MappingEndEvent):
        line, value = _line_of(name), next(events)
        if not isinstance(name, yaml.ScalarEvent) or name.tag == _BINARY:
            raise file_error(line, NOT_TEXT)
        if isinstance(value, yaml.ScalarEvent):
            is_binary = value.tag == _BINARY
            yield (
                line,
                name.value,
                {"value_base64": value.value} if is_binary else value.value,
            )
        elif isinstance(value, yaml.MappingStartEvent) and not is_nested:
            yield line, name.value, _read_yaml_fields(events)
        else:
            raise file_error(line, NOT_TEXT)


def _read_yaml_fields(events: Iterator[Any]) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    for line, field, text in _iter_mapping(events, is_nested=True):
        if fields.setdefault(field, text) != text:
            raise file_error(line, NOT_TEXT)
    return fields


def _line_of(event: Any) -> int:
    return int(event.start_mark.line) + 1
