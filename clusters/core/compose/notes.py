"""Notes and problems that are collected while a Compose file is imported."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from clusters.core.capabilities import DOCKER_HOST, HostCapabilities
from clusters.core.compose.missing_variables import (
    INDEPENDENT_PROBLEMS,
    MissingVariable,
)
from clusters.core.errors import Problem
from clusters.core.text import NOTHING, Text, quote, say

FIELD = "compose"
_MAX_VALUE_LENGTH = 80
_MAX_KEY_LENGTH = 120
# Nobody reads more than this, and a hostile file could produce any number.
_MAX_NOTES = 300
_MAX_PROBLEMS = 50


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportNote:
    """A note on one key of some services, or of the file if there are none."""

    services: tuple[str, ...]
    key: str
    text: Text

    @property
    def place(self) -> str:
        """Return the location in the file, such as `etcd1, etcd2: ports`."""
        return ": ".join(part for part in (", ".join(self.services), self.key) if part)

    def as_json(self) -> dict[str, Any]:
        return {
            "services": list(self.services),
            "key": self.key,
            "text": self.text.as_json(),
        }


class NoteList:
    """Notes in insertion order; identical notes for several services are merged."""

    def __init__(self) -> None:
        self._lines: dict[tuple[str, str], ImportNote] = {}

    def add(self, service: str, key: str, text: Text) -> None:
        key = printable(key)[:_MAX_KEY_LENGTH]
        same = (key, str(text))
        if same not in self._lines and len(self._lines) >= _MAX_NOTES:
            return
        before = self._lines[same].services if same in self._lines else ()
        services = (*before, service) if service and service not in before else before
        self._lines[same] = ImportNote(services=services, key=key, text=text)

    def lines(self) -> tuple[ImportNote, ...]:
        return tuple(self._lines.values())


class ImportNotes:
    """Everything noted while a file is read.

    `capabilities` are those of the target hosts; they decide which notes apply.
    `has_tls` is set once the members are known to use TLS. `keeps_other_flags` is set
    if the user has accepted them, and `offers_other_flags` if that would import more.
    `bind_address` is the user's choice, which replaces the file's.
    """

    def __init__(self, *, capabilities: HostCapabilities = DOCKER_HOST) -> None:
        self.capabilities = capabilities
        self.has_tls = False
        self.bind_address = ""
        self.keeps_other_flags = self.offers_other_flags = False
        self._understood = NoteList()
        self._changed = NoteList()
        self._not_understood = NoteList()
        self._problems: dict[str, Problem] = {}
        self._missing: dict[str, MissingVariable] = {}

    @property
    def scheme(self) -> str:
        """Return the scheme of the imported cluster's URLs."""
        return "https" if self.has_tls else "http"

    def note_imported(self, service: str, key: str, text: Text) -> None:
        self._understood.add(service, key, text)

    def note_changed(self, service: str, key: str, text: Text) -> None:
        """Note that the cluster will differ from the file, and why."""
        self._changed.add(service, key, text)

    def ignore(self, service: str, key: str) -> None:
        """Note that a key is not recognized and is left out."""
        self.ignore_value(service, key, key.rpartition(": ")[2])

    def ignore_value(self, service: str, key: str, value: object) -> None:
        """Note that the value of a known key is not recognized."""
        text = say("Ignored: “{value}” is not recognized.", value=quote_value(value))
        self._not_understood.add(service, key, text)

    def warn(self, service: str, key: str, text: Text) -> None:
        """Note something that was not understood, and its consequence."""
        self._not_understood.add(service, key, text)

    def reject(self, service: str, key: str, code: str, text: Text) -> None:
        """Record a problem that stops the import."""
        if len(self._problems) >= _MAX_PROBLEMS:
            return
        location = ImportNote(
            services=(service,) if service else (), key=key, text=text
        ).place
        located = say("{place}: {reason}", place=quote(location, 200), reason=text)
        message = located if location else text
        problem = Problem(field=FIELD, code=code, text=message)
        self._problems.setdefault(str(message), problem)

    def note_missing(
        self, service: str, key: str, variable: str, hint: Text = NOTHING
    ) -> None:
        """Record an unset variable; it stops the import and is reported only once."""
        if variable in self._missing or len(self._missing) < _MAX_PROBLEMS:
            self._missing.setdefault(variable, MissingVariable(variable)).add(
                service, key, hint
            )

    @property
    def understood(self) -> tuple[ImportNote, ...]:
        return self._reliable_notes(self._understood)

    @property
    def changed(self) -> tuple[ImportNote, ...]:
        return self._reliable_notes(self._changed)

    @property
    def not_understood(self) -> tuple[ImportNote, ...]:
        return self._reliable_notes(self._not_understood)

    @property
    def problems(self) -> tuple[Problem, ...]:
        problems = tuple(self._problems.values())
        if self._missing:
            problems = tuple(p for p in problems if self._is_certain(p.code, p.text))
        return (
            *(missing.problem(FIELD) for missing in self._missing.values()),
            *problems,
        )

    def _reliable_notes(self, note_list: NoteList) -> tuple[ImportNote, ...]:
        """Return the notes that cannot have been caused by an unset variable."""
        lines = note_list.lines()
        for missing in self._missing.values():
            lines = tuple(
                line
                for line in lines
                if not missing.is_missing_at(line.services, line.key)
                and not missing.is_mentioned_in(str(line.text))
            )
        return lines

    def _is_certain(self, code: str, text: Text) -> bool:
        return code in INDEPENDENT_PROBLEMS and not self._mentions_missing(text)

    def _mentions_missing(self, text: Text) -> bool:
        return any(
            missing.is_mentioned_in(str(text)) for missing in self._missing.values()
        )


def printable(text: str) -> str:
    return "".join(c if c.isprintable() else " " for c in text)


def quote_value(value: object) -> Text:
    """Quote a value from the file, shortened to fit in a note."""
    if isinstance(value, Mapping):
        return quote(", ".join(str(key) for key in value), _MAX_VALUE_LENGTH)
    if isinstance(value, list | tuple):
        return quote(", ".join(_first_value(item) for item in value), _MAX_VALUE_LENGTH)
    return quote(str(value), _MAX_VALUE_LENGTH)


def _first_value(item: object) -> str:
    """Return the first value of a long-syntax entry, which identifies it."""
    values = [*item.values()] if isinstance(item, Mapping) else [item]
    return str(values[0]) if values else ""
