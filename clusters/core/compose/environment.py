"""Substitution of `.env` values into the etcd services of a Compose file only."""

from collections.abc import Mapping
from dataclasses import dataclass
from posixpath import normpath
from typing import Any

from clusters.core.compose.dotenv import FIELD as ENV_FILE
from clusters.core.compose.keys import ENV_FILE_PATHS
from clusters.core.compose.notes import ImportNotes
from clusters.core.compose.services import ServiceKind, classify_service
from clusters.core.compose.settings import HIDDEN, PREFIX, ROOT_PASSWORD, SECRET
from clusters.core.compose.structure import MAX_TOTAL_LENGTH, read_services
from clusters.core.compose.variables import BoundedLookup, substitute_known
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say

# Keys that are interpolated besides `environment`; labels and the like keep their
# variables.
_INTERPOLATED_KEYS = frozenset(
    {
        "command",
        "container_name",
        "cpus",
        "deploy",
        "dns",
        "entrypoint",
        "hostname",
        "image",
        "mem_limit",
        "network_mode",
        "networks",
        "ports",
        "scale",
        "volumes",
    }
)


@dataclass(frozen=True, kw_only=True, slots=True)
class ResolvedDocument:
    """A document with variables substituted, and the variables that were used."""

    document: Mapping[str, object]
    used: Mapping[str, str]


def apply_env_values(
    document: Mapping[str, object],
    values: Mapping[str, str],
    repository: str = "",
    path: str = ".env",
) -> ResolvedDocument:
    """Substitute the variables of etcd services; no other value is returned.

    `path` is that of the file with the values, relative to the Compose file.
    """
    services = read_services(document, ImportNotes()) if values else {}
    if not services:  # invalid documents are reported by the importer
        return ResolvedDocument(document=document, used={})
    lookup = BoundedLookup(values, MAX_TOTAL_LENGTH)
    try:
        return _resolve_document(document, services, lookup, repository, path)
    except OverflowError:
        text = say("The values of its variables are too long.")
        problem = Problem(field=ENV_FILE, code="env_file_too_large", text=text)
        raise SpecError([problem]) from None


def _resolve_document(
    document: Mapping[str, object],
    services: Mapping[str, Mapping[str, object]],
    lookup: BoundedLookup,
    repository: str,
    path: str,
) -> ResolvedDocument:
    interpolators = {name: _Interpolator(lookup) for name in services}
    bodies = {
        name: interpolators[name].interpolate_service(body)
        for name, body in services.items()
    }
    etcd_names = _with_extends_relatives(
        {
            n
            for n, b in bodies.items()
            if classify_service(n, b, repository) != ServiceKind.OTHER
        },
        bodies,
    )
    resolved = {
        name: interpolators[name].with_env_file(bodies[name], path)
        for name in etcd_names
    }
    used = {
        key: value
        for name in etcd_names
        for key, value in interpolators[name].used.items()
    }
    written = document["services"]
    others = written if isinstance(written, Mapping) else {}
    filled = {**others, **resolved}
    networks = _Interpolator(lookup)
    found = {**document, "services": filled}
    if etcd_names and "networks" in document:
        found["networks"] = networks.value(document["networks"])
        used |= networks.used
    return ResolvedDocument(document=found, used=used)


def _with_extends_relatives(
    etcd_names: set[str], bodies: Mapping[str, Mapping[str, object]]
) -> set[str]:
    """Add the services that are linked to these by `extends`."""
    pairs = [
        {name, base}
        for name, body in bodies.items()
        if (base := _base(body)) in bodies and base != name
    ]
    found = set(etcd_names)
    for _ in pairs:
        found |= {name for pair in pairs if pair & found for name in pair}
    return found


def _base(body: Mapping[str, object]) -> str:
    written = body.get("extends")
    inner = written.get("service") if isinstance(written, Mapping) else written
    return str(inner or "")


class _Interpolator:
    """Interpolates one part of a document and records the variables it used."""

    def __init__(self, lookup: BoundedLookup) -> None:
        self._all = lookup
        self.used: dict[str, str] = {}

    def interpolate_service(self, body: Mapping[str, object]) -> Mapping[str, object]:
        """Interpolate the service's own keys, without its `env_file`.

        Only these identify an etcd service, since all services often share one `.env`.
        """
        filled: dict[str, object] = {
            key: self.value(written) if key in _INTERPOLATED_KEYS else written
            for key, written in body.items()
        }
        if "environment" in body:
            filled["environment"] = self._environment(body["environment"])
        return filled

    def with_env_file(
        self, body: Mapping[str, object], path: str
    ) -> Mapping[str, object]:
        """Add the etcd settings from `.env` if the service lists it in `env_file`."""
        filled = dict(body)
        listed = body.get("env_file")
        files = listed if isinstance(listed, list) else [listed]
        others = [file for file in files if _path(file) not in {*ENV_FILE_PATHS, path}]
        if len(others) < len(files):
            filled["env_file"] = others
            filled["environment"] = self._with_settings(body.get("environment"))
        empty_keys = [key for key in ("environment", "env_file") if not filled.get(key)]
        return {key: raw for key, raw in filled.items() if key not in empty_keys}

    def _environment(self, written: object) -> Any:
        """Interpolate only etcd settings, leaving other programs' variables unread."""
        if isinstance(written, Mapping):
            return {name: self._setting(name, raw) for name, raw in written.items()}
        if isinstance(written, list):
            return [self._line(item) for item in written]
        return written

    def _line(self, item: object) -> object:
        name, given, raw = str(item).partition("=")
        if not isinstance(item, str) or ":" in name:
            return item
        value = self._setting(name, raw if given else None)
        return item if value is None else f"{name}={value}"

    def _setting(self, name: str, raw: object) -> object:
        if not name.startswith(PREFIX) or SECRET.search(name):
            return raw
        if raw is not None:
            return self.value(raw)
        value = self.value(f"${{{name}}}")  # from the shell or .env
        return value if name in self.used else None

    def _with_settings(self, environment: Any) -> Any:
        """Add the `ETCD_*` variables from `.env`; the service's own values win."""
        given = {
            name: HIDDEN if SECRET.search(name) else self._setting(name, None)
            for name in self._all.values
            if name.startswith(PREFIX)
        }
        if ROOT_PASSWORD in given:  # the importer looks it up, outside the document
            given[ROOT_PASSWORD] = f"${{{ROOT_PASSWORD}}}"
        if isinstance(environment, list):
            return [*(f"{name}={value}" for name, value in given.items()), *environment]
        if environment and not isinstance(environment, Mapping):
            return environment  # the importer reports the invalid value
        return {**given, **(environment or {})}

    def value(self, written: object) -> Any:
        if isinstance(written, str):
            return substitute_known(written, self._look_up)
        if isinstance(written, Mapping):
            return {key: self.value(inner) for key, inner in written.items()}
        if isinstance(written, list):
            return [self.value(inner) for inner in written]
        return written

    def _look_up(self, name: str) -> str | None:
        value = self._all(name)
        if value is not None:
            self.used[name] = value
        return value


def _path(file: object) -> str:
    return normpath(str(file.get("path") if isinstance(file, Mapping) else file))
