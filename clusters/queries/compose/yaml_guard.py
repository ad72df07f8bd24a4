"""Validate YAML events before any values are built from them.

An alias stands for a whole subtree, so a few lines can expand to billions of values.
"""

import re
from dataclasses import dataclass, field
from typing import Any, NoReturn

import yaml

from clusters.core.compose.decoding import UNREADABLE
from clusters.core.compose.notes import FIELD
from clusters.core.compose.structure import MAX_DEPTH, MAX_VALUES
from clusters.core.errors import Problem, SpecError
from clusters.core.text import Text, quote, say

TAGS = "tag:yaml.org,2002:"
_KNOWN_TAGS = frozenset(
    TAGS + name
    for name in ("str", "bool", "int", "float", "timestamp", "null", "map", "seq")
)
_MAX_ANCHORS = 1000
CURLY_QUOTES = "“”„‟«»\u2018\u2019"
_TAB = re.compile(r"\n *\t")


@dataclass(slots=True)
class _OpenCollection:
    """A collection being parsed, with its size and depth so far."""

    is_mapping: bool
    anchor: str | None
    size: int = 1
    depth: int = 0
    count: int = 0
    keys: set[str] = field(default_factory=set)


@dataclass(frozen=True, slots=True)
class CurlyQuotedValue:
    """A value that starts with a curly quote, and the error message to report."""

    value: str
    reason: Text


class YamlGuard:
    """Rejects YAML that is too large, too deep, or clearly a mistake."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.open: list[_OpenCollection] = []
        self.anchors: dict[str, tuple[int, int]] = {}
        self.mark: Any = None
        self.curly_quoted: list[CurlyQuotedValue] = []
        self._has_unreadable = UNREADABLE in text

    def check_event(self, event: yaml.Event) -> None:
        """Check one parser event. Call this for every event, in order."""
        self.mark = event.start_mark
        self._check_tag(event)
        match event:
            case yaml.MappingStartEvent() | yaml.SequenceStartEvent():
                self._check_key(None)
                is_mapping = isinstance(event, yaml.MappingStartEvent)
                self.open.append(
                    _OpenCollection(is_mapping=is_mapping, anchor=event.anchor)
                )
                if event.anchor:
                    self.anchors.pop(event.anchor, None)
                self._check_depth(len(self.open))
            case yaml.CollectionEndEvent():
                ended = self.open.pop()
                self._add(ended.size, ended.depth + 1, ended.anchor)
            case yaml.ScalarEvent():
                self._check_characters(event)
                self._check_key(event.value)
                self._add(1, 0, event.anchor)
            case yaml.AliasEvent():
                self._check_key(None)
                if event.anchor not in self.anchors:
                    self._fail(_undefined_alias(str(event.anchor)))
                self._add(*self.anchors[event.anchor], None)
            case _:
                return

    def _check_characters(self, event: yaml.ScalarEvent) -> None:
        """Catch invalid UTF-8, curly quotes and tab indentation inside a value."""
        start: Any = event.start_mark
        end: Any = event.end_mark
        if self._has_unreadable:
            found = self.text.find(UNREADABLE, start.index, end.index)
            if found >= 0:
                raise_line_error(self.text.count("\n", 0, found), _NOT_UTF8)
        if event.style is not None:
            return
        if event.value[:1] in CURLY_QUOTES and event.value:
            message = say(
                "YAML does not treat {mark} as a quotation mark. Use \" or '.",
                mark=event.value[0],
            )
            self.curly_quoted.append(
                CurlyQuotedValue(event.value, with_position(self.mark, message))
            )
        if start.line != end.line:
            tab = _TAB.search(self.text, start.index, end.index)
            if tab is not None:
                raise_line_error(
                    self.text.count("\n", 0, tab.start()) + 1, TAB_INDENT_ERROR
                )

    def _check_key(self, value: str | None) -> None:
        """Require mapping keys to be scalars and unique."""
        if not self.open:
            return
        parent = self.open[-1]
        parent.count += 1
        if not parent.is_mapping or parent.count % 2 == 0:
            return
        if value is None:
            self._fail(say("A key must be a string."))
        elif value in parent.keys:
            self._fail(say("Duplicate key {key}.", key=quote(value, 80)))
        else:
            parent.keys.add(value)

    def _add(self, size: int, depth: int, anchor: str | None) -> None:
        if anchor:
            self.anchors[anchor] = (size, depth)
            if len(self.anchors) > _MAX_ANCHORS:
                self._fail(say("More than {most} anchors.", most=_MAX_ANCHORS))
        if self.open:
            self.open[-1].size += size
            self.open[-1].depth = max(self.open[-1].depth, depth)
            self._check_depth(len(self.open) + depth)
        if size > MAX_VALUES or any(part.size > MAX_VALUES for part in self.open[-1:]):
            self._fail(say("More than {most} values.", most=MAX_VALUES))

    def _check_depth(self, depth: int) -> None:
        if depth > MAX_DEPTH:
            self._fail(say("More than {most} levels.", most=MAX_DEPTH))

    def _check_tag(self, event: yaml.Event) -> None:
        """Reject unknown tags, but allow those starting with `!`, as Compose does."""
        tag = getattr(event, "tag", None)
        if tag and tag not in _KNOWN_TAGS and not tag.startswith("!"):
            self._fail(say("The tag {tag} is not supported.", tag=quote(tag, 80)))

    def _fail(self, reason: Text) -> NoReturn:
        raise_compose_error("compose_not_yaml", with_position(self.mark, reason))


TAB_INDENT_ERROR = say("Indented with a tab. YAML allows spaces only.")
_NOT_UTF8 = say("Not valid UTF-8. Save the file as UTF-8.")


def raise_compose_error(code: str, text: Text) -> NoReturn:
    raise SpecError([Problem(field=FIELD, code=code, text=text)])


def raise_line_error(number: int, reason: Text) -> NoReturn:
    """Raise an error for a line; `number` is zero-based, like PyYAML's marks."""
    message = say("Line {line}: {reason}", line=number + 1, reason=reason)
    raise_compose_error("compose_not_yaml", message)


def with_position(mark: Any, reason: Text) -> Text:
    return say(
        "Line {line}, column {column}: {reason}",
        line=mark.line + 1 if mark else 1,
        column=mark.column + 1 if mark else 1,
        reason=reason,
    )


def _undefined_alias(anchor: str) -> Text:
    return say("The alias *{anchor} has no anchor before it.", anchor=quote(anchor, 80))
