"""Tracking of Compose variables that have no value."""

from collections.abc import Iterable

from clusters.core.errors import Problem
from clusters.core.text import NOTHING, Text, quote, say

_MAX_LOCATIONS_LENGTH = 200
# Problem codes that cannot be caused by a missing value.
INDEPENDENT_PROBLEMS = frozenset(
    {
        "compose_config_file",
        "compose_extends",
        "compose_replicas",
        "compose_shell",
    }
)


class MissingVariable:
    """An unset variable and every location that uses it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._services: dict[str, list[str]] = {}
        self._hint = NOTHING

    def add(self, service: str, key: str, hint: Text) -> None:
        services = self._services.setdefault(key, [])
        if service not in services:
            services.append(service)
        self._hint = self._hint or hint

    def is_mentioned_in(self, text: str) -> bool:
        """Return whether the text contains the variable as `$NAME` or `${NAME}`."""
        return f"${{{self.name}" in text or f"${self.name}" in text

    def is_missing_at(self, services: Iterable[str], key: str) -> bool:
        """Return whether the variable is missing in this key of any of the services."""
        return not {*services}.isdisjoint(self._services.get(key, ()))

    def problem(self, field: str) -> Problem:
        locations = "; ".join(
            f"{', '.join(services)}: {key}" for key, services in self._services.items()
        )
        text = say(
            "{place}: The variable {name} has no value. Set it in the Compose file or "
            "in the .env file that you upload with it.",
            place=quote(locations, _MAX_LOCATIONS_LENGTH),
            name=self.name,
        )
        if self._hint:
            text = say("{sentence} {more}", sentence=text, more=self._hint)
        return Problem(field=field, code="compose_variable_missing", text=text)
