"""Parser for the `.env` file next to a Compose file, following Docker Compose.

The file may hold other programs' passwords, so no message quotes its content.
"""

import re
from collections.abc import Mapping
from typing import NoReturn

from clusters.core.compose.decoding import UNREADABLE, normalize_text
from clusters.core.compose.variables import BoundedLookup, interpolate, substitute_known
from clusters.core.errors import Problem, SpecError
from clusters.core.text import Text, say

FIELD = "env_file"

_BLANKS_AND_COMMENTS = re.compile(r"(?:\s|#[^\n]*)*")
_EXPORT = re.compile(r"export[^\S\n]+")
_NAME = re.compile(r"([^=:\n]*)([=:]?)[^\S\n]*")
_VALID_NAME = re.compile(r"[\w.\-\[\]]+")
_QUOTED = {
    "'": re.compile(r"'((?:[^'\\]|\\.)*)'", re.DOTALL),
    '"': re.compile(r'"((?:[^"\\]|\\.)*)"', re.DOTALL),
}
_PLAIN = re.compile(r"[\w.:/@%+,=-]*")
_TO_ESCAPE = re.compile(r'[\\"$]')
_ESCAPE = re.compile(r"\\([abfnrtv$\"\\]|0[0-7]{0,3})")
# Variables may refer to others repeatedly, so a few lines can expand without limit.
_MAX_CHARACTERS = 1024 * 1024
_BYTE_LIMIT = 256
_OCTAL = 4  # as in \0101
_CONTROLS = dict(zip("abfnrtv", "\a\b\f\n\r\t\v", strict=True))


def read_env_file(text: str) -> dict[str, str]:
    """Parse the variables; raise SpecError with the number of an invalid line."""
    return _Reader(normalize_text(text)).read()


def write_env_file(values: Mapping[str, str]) -> str:
    """Format variables so that `read_env_file` returns them unchanged."""
    return "".join(f"{name}={_quote_value(value)}\n" for name, value in values.items())


def _quote_value(value: str) -> str:
    if _PLAIN.fullmatch(value):
        return value
    return '"' + _TO_ESCAPE.sub(r"\\\g<0>", value).replace("\n", "\\n") + '"'


class _Reader:
    """Single-pass parser in which later lines can use earlier variables."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.known: dict[str, str] = {}
        self.look_up = BoundedLookup(self.known, _MAX_CHARACTERS)

    def read(self) -> dict[str, str]:
        while self._take(_BLANKS_AND_COMMENTS) is not None and self.position < len(
            self.text
        ):
            start = self.position
            name, has_value = self._name(start)
            # A name without a value would come from the shell, which is unavailable.
            if has_value:
                self.known[name] = self._value(start)
        return self.known

    def _take(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        found = pattern.match(self.text, self.position)
        self.position = found.end() if found else self.position
        return found

    def _name(self, start: int) -> tuple[str, bool]:
        self._take(_EXPORT)
        found = self._take(_NAME)
        name = found[1].strip() if found else ""
        if not _VALID_NAME.fullmatch(name):
            message = say(
                "It does not have the form NAME=value that Docker Compose expects."
            )
            self._fail(start, message)
        return name, bool(found and found[2])

    def _value(self, start: int) -> str:
        mark = self.text[self.position : self.position + 1]
        if mark not in _QUOTED:
            end = self.text.find("\n", self.position)
            end = len(self.text) if end < 0 else end
            line = self.text[self.position : end]
            self.position = end
            value = self._expanded(start, line.partition(" #")[0].rstrip())
        elif (found := self._take(_QUOTED[mark])) is None:
            self._fail(start, say("A quotation mark is not closed."))
        else:
            value = found[1].replace(f"\\{mark}", mark)
            if mark == '"':
                value = self._expanded(start, _ESCAPE.sub(_unescape, value))
        if UNREADABLE in value:
            self._fail(start, say("It is not valid UTF-8."))
        return value

    def _expanded(self, start: int, value: str) -> str:
        """Expand variables. Unset ones are empty; invalid syntax is left unchanged."""
        if "$" not in value:
            return value
        try:
            unset = dict.fromkeys(
                interpolate(substitute_known(value, self.look_up)).missing, ""
            )
            known = substitute_known(
                value, lambda name: unset.get(name, self.look_up(name))
            )
        except OverflowError:
            self._fail(start, say("Its variables expand to too much text."))
        filled = interpolate(known)
        return value if filled.is_invalid or filled.missing else filled.text

    def _fail(self, start: int, reason: Text) -> NoReturn:
        line = self.text.count("\n", 0, start) + 1
        text = say("Line {line} of the .env file: {reason}", line=line, reason=reason)
        raise SpecError([Problem(field=FIELD, code="env_file_invalid", text=text)])


def _unescape(escape: re.Match[str]) -> str:
    """Resolve an escape sequence. A dollar becomes `$$` for later interpolation."""
    written = escape[1]
    if written == "$":
        return "$$"
    if written.startswith("0"):
        code = int(written, 8) if len(written) == _OCTAL else _BYTE_LIMIT
        return chr(code) if code < _BYTE_LIMIT else escape[0]
    return _CONTROLS.get(written, written)
