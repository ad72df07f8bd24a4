"""Read the members of large JSON objects one at a time.

Every scalar but null stays the text that was written, so `1.50` is unchanged.
Streaming JSON libraries convert numbers, so this uses the standard decoder per member.
"""

import json
import re
from collections.abc import Collection, Iterator
from typing import Any, TextIO

from clusters.core.errors import SpecError
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import Text, quote, say

MAX_ENTRY_CHARACTERS = 32 << 20
_READ_CHARACTERS = 1 << 20
_SPACE = re.compile(r"[ \t\r\n]*")
_CONSTANTS = {True: "true", False: "false", None: None}
_LAST_COMMA = say("JSON does not allow a comma after the last entry. Remove it.")
NOT_TEXT = say("A value must be text. Put a nested structure in quotes.")

_KEY_LISTS = frozenset({"kvs", "prev_kvs"})
# The line, the name and the value. A streamed list is an iterator, valid until
# the next member.
Member = tuple[int, str, Any]


def file_error(line: int, why: Text) -> SpecError:
    text = say("Line {line}: {why}", line=line, why=why)
    return field_error("file", "key_file_invalid", text)


class JsonMembers:
    """The members of the JSON objects in a file; each iteration reads one object.

    A list in place of an object is its member `kvs`. Lists with a name in `streamed`
    are read entry by entry. `name` is that of the latest member, and `source` the text
    of its value, if that is an object or a list.
    """

    def __init__(self, file: TextIO, streamed: Collection[str] = _KEY_LISTS) -> None:
        self._file, self._text, self._at = file, "", 0
        self._line, self._counted = 1, 0
        self._streamed = streamed
        self.name = self.source = ""
        self._decoder = json.JSONDecoder(
            parse_int=str,
            parse_float=str,
            parse_constant=str,
            object_pairs_hook=self._build_object,
        )

    def __iter__(self) -> Iterator[Member]:
        if self.peek() == "[":
            yield self.line, "kvs", self._iter_list()
            return
        for _ in self._items("{", "}"):
            if self.peek() != '"':
                raise self._unexpected('"')
            line, name = self.line, self._decode()
            self._expect(":")
            self.name = name
            is_streamed = name in self._streamed and self.peek() == "["
            yield line, name, self._iter_list() if is_streamed else self._decode()

    @property
    def line(self) -> int:
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._line

    def _iter_list(self) -> Iterator[Any]:
        return (self._decode() for _ in self._items("[", "]"))

    def _build_object(self, pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        if len(fields := dict(pairs)) < len(pairs):
            raise file_error(self.line, say("This entry has a field more than once."))
        return fields

    def _items(self, opening: str, closing: str) -> Iterator[None]:
        self._expect(opening)
        has_more = self.peek() != closing
        while has_more:
            yield
            if has_more := self.peek() == ",":
                self._at += 1
                if self.peek() == closing:
                    raise file_error(self.line, _LAST_COMMA)
        self._expect(closing)

    def _decode(self) -> Any:
        while True:
            self.peek()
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
                if error.msg.startswith("Illegal trailing comma"):
                    why = _LAST_COMMA
                raise file_error(self.line, why) from None
            # A number may go on, even after the "e+" at which this one has ended.
            if len(self._text) - end > len("e+") or not self._read_more():
                is_nested = isinstance(value, dict | list)
                self.source = self._text[self._at : end] if is_nested else ""
                self._at = end
                return (
                    value if is_nested or isinstance(value, str) else _CONSTANTS[value]
                )

    def peek(self) -> str:
        """Skip whitespace, and return the next character, or "" at the end."""
        while True:
            self._at = _SPACE.match(self._text, self._at).end()  # type: ignore[union-attr]
            if self._at < len(self._text) or not self._read_more():
                return self._text[self._at : self._at + 1]

    def _expect(self, character: str) -> None:
        if self.peek() != character:
            raise self._unexpected(character)
        self._at += 1

    def _unexpected(self, wanted: str) -> SpecError:
        why = say("This is not valid JSON: {text} is missing.", text=wanted)
        if self.peek() in {"/", "#"}:
            why = say("JSON does not allow comments. Remove this one.")
        return file_error(self.line, why)

    def _read_more(self) -> bool:
        """Double the unparsed text; False at the end of the file or at the limit."""
        size = len(self._text) - self._at
        wanted = max(size, _READ_CHARACTERS) if size < MAX_ENTRY_CHARACTERS else 0
        if more := self._file.read(wanted):
            self._line = self.line
            self._text, self._at, self._counted = self._text[self._at :] + more, 0, 0
        return bool(more)
