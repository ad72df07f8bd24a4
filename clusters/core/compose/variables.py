"""Compose variable interpolation: `$NAME`, `${NAME:-default}` and `$$`."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

_OPENING = re.compile(
    r"\$(?:(?P<dollar>\$)|(?P<bare>[A-Za-z_][A-Za-z0-9_]*)"
    r"|\{(?P<braced>[A-Za-z_][A-Za-z0-9_]*)(?P<operator>:?[-?+])?)"
)
_MAX_DEPTH = 5

# Returns a variable's value, or None if it is unset.
Lookup = Callable[[str], str | None]


@dataclass(frozen=True, kw_only=True, slots=True)
class Interpolated:
    """The result of interpolating a value.

    `defaults` are the default values that were used. `missing` variables have none and
    stay in the text, except that the message of `${NAME:?message}` moves to
    `error_messages`.
    """

    text: str
    defaults: tuple[tuple[str, str], ...] = ()
    missing: tuple[str, ...] = ()
    error_messages: tuple[tuple[str, str], ...] = ()
    is_invalid: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class _Part:
    """Literal text, or a variable with its operator and operand."""

    written: str
    name: str = ""
    operator: str = ""
    rest: str = ""


class BoundedLookup:
    """Variable lookup that raises OverflowError beyond a total length.

    A short text can reference a long value many times.
    """

    def __init__(self, values: Mapping[str, str], limit: int) -> None:
        self.values = values
        self.left = limit

    def __call__(self, name: str) -> str | None:
        value = self.values.get(name)
        self.left -= len(value or "")
        if self.left < 0:
            raise OverflowError
        return value


def interpolate(text: str, depth: int = 0) -> Interpolated:
    """Replace variables with the file's defaults; no environment is read."""
    parts = _parts(text) if depth <= _MAX_DEPTH else None
    if parts is None:
        return Interpolated(text=text, is_invalid=True)
    filled = [_interpolate_part(part, depth) for part in parts]
    is_invalid = any(part.is_invalid for part in filled)
    return Interpolated(
        text=text if is_invalid else "".join(part.text for part in filled),
        defaults=tuple(pair for part in filled for pair in part.defaults),
        missing=tuple(name for part in filled for name in part.missing),
        error_messages=tuple(pair for part in filled for pair in part.error_messages),
        is_invalid=is_invalid,
    )


def substitute_known(text: str, lookup: Lookup, depth: int = 0) -> str:
    """Substitute the known variables and leave the rest to `interpolate`.

    A `$` in a substituted value is escaped.
    """
    parts = _parts(text) if depth <= _MAX_DEPTH else None
    if parts is None:
        return text
    return "".join(_substitute_part(part, lookup, depth) for part in parts)


def _substitute_part(part: _Part, lookup: Lookup, depth: int) -> str:
    value = lookup(part.name) if part.name else None
    # With a colon, an empty value counts as unset.
    is_set = value is not None and bool(value or part.operator[:1] != ":")
    if part.operator.endswith("+") and value is not None:
        return substitute_known(part.rest, lookup, depth + 1) if is_set else ""
    if is_set and value is not None:
        return value.replace("$", "$$")
    if not part.operator.endswith("-"):
        return part.written
    rest = substitute_known(part.rest, lookup, depth + 1)
    if rest == part.rest:
        return part.written
    # A brace in the value would close the variable too early.
    return rest if "}" in rest else f"${{{part.name}{part.operator}{rest}}}"


def _interpolate_part(part: _Part, depth: int) -> Interpolated:
    if not part.name:
        return Interpolated(text="$" if part.written == "$$" else part.written)
    if part.operator.endswith("+"):  # applies only if the variable is set
        return Interpolated(text="")
    if not part.operator.endswith("-"):
        bare = f"${{{part.name}}}" if part.rest else part.written
        error_messages = ((part.name, part.rest),) if part.rest else ()
        return Interpolated(
            text=bare, missing=(part.name,), error_messages=error_messages
        )
    inner = interpolate(part.rest, depth + 1)
    return Interpolated(
        text=inner.text,
        defaults=((part.name, inner.text), *inner.defaults),
        missing=inner.missing,
        error_messages=inner.error_messages,
        is_invalid=inner.is_invalid,
    )


def _parts(text: str) -> list[_Part] | None:
    """Split text into literals and variables; None if Compose would reject it."""
    parts: list[_Part] = []
    position = 0
    while (start := text.find("$", position)) >= 0:
        if start > position:
            parts.append(_Part(written=text[position:start]))
        part = _variable(text, start)
        if part is None:
            return None
        parts.append(part)
        position = start + len(part.written)
    return [*parts, _Part(written=text[position:])]


def _variable(text: str, start: int) -> _Part | None:
    """Parse the variable or `$$` escape that begins at `start`."""
    found = _OPENING.match(text, start)
    if found is None:
        return None
    if not found["braced"]:
        return _Part(written=found[0], name=found["bare"] or "")
    end = _closing_brace(text, found.end())
    operator = found["operator"] or ""
    if end < 0 or (not operator and end != found.end()):
        return None
    return _Part(
        written=text[start : end + 1],
        name=found["braced"],
        operator=operator,
        rest=text[found.end() : end],
    )


def _closing_brace(text: str, start: int) -> int:
    """Return the index of the matching closing brace, or -1."""
    depth = 0
    for position in range(start, len(text)):
        if text[position] == "{":
            depth += 1
        elif text[position] == "}":
            if depth == 0:
                return position
            depth -= 1
    return -1
