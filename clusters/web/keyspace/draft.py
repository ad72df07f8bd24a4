"""Convert between a value and the content of a textarea without altering a byte.

A browser submits every line break as CRLF, so the form states the line ending. A value
that no text can represent exactly is edited as hexadecimal.
"""

import re
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Self

from clusters.core.errors import Problem, SpecError
from clusters.core.keyspace.formats import MAX_HEX_BYTES, as_text
from clusters.core.text import say

_LINE_BREAK = re.compile(r"\r\n?|\n")
_BYTES_PER_LINE = 16


class Encoding(StrEnum):
    """How the text of a draft becomes a value. A FILE draft has no text."""

    LF = "lf"
    CRLF = "crlf"
    HEX = "hex"
    FILE = "file"


_LINE_ENDINGS = {Encoding.LF: "\n", Encoding.CRLF: "\r\n"}


@dataclass(frozen=True, slots=True)
class Draft:
    """The content of the editor."""

    text: str = field(default="", repr=False)
    encoding: Encoding = Encoding.LF

    @classmethod
    def from_value(cls, value: bytes) -> Self:
        text = as_text(value)
        for encoding, ending in _LINE_ENDINGS.items():
            if text is not None and _LINE_BREAK.sub(ending, text) == text:
                return cls(text, encoding)
        if len(value) > MAX_HEX_BYTES:
            return cls("", Encoding.FILE)
        offsets = range(0, len(value), _BYTES_PER_LINE)
        lines = (value[start : start + _BYTES_PER_LINE].hex(" ") for start in offsets)
        return cls("\n".join(lines), Encoding.HEX)

    @property
    def needs_file(self) -> bool:
        return self.encoding == Encoding.FILE

    def to_value(self) -> bytes:
        """Raise SpecError if the draft describes no value."""
        if self.needs_file:
            text = say("Choose the file that holds the value.")
            raise SpecError([Problem(field="file", code="required", text=text)])
        if self.encoding != Encoding.HEX:
            return _LINE_BREAK.sub(_LINE_ENDINGS[self.encoding], self.text).encode()
        try:
            return bytes.fromhex(self.text)
        except ValueError:
            text = say("Enter each byte as two hexadecimal digits, such as 0a ff.")
            problem = Problem(field="value", code="invalid", text=text)
            raise SpecError([problem]) from None
