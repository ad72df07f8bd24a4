"""Resolution of `extends` between the services of one Compose file."""

from collections.abc import Iterator, Mapping
from typing import Any

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import read_peers
from clusters.core.compose.settings import SettingsReader, format_scalar
from clusters.core.compose.structure import check_structure, read_services
from clusters.core.text import say

Bodies = Mapping[str, Mapping[str, object]]

_MAX_DEPTH = 10
# Keys whose value replaces the inherited one instead of being merged.
_REPLACED_KEYS = frozenset({"command", "entrypoint"})


def resolve_services(
    document: Mapping[str, object], notes: ImportNotes
) -> dict[str, Mapping[str, object]]:
    """Return the services with `extends` within this file resolved.

    Extending another file is rejected later. The size limits are checked again, because
    a few lines can expand to millions of values.
    """
    bodies = read_services(document, notes)
    resolved = {name: _resolve(name, bodies, (), notes) for name in bodies}
    if not check_structure(resolved, notes):
        return {}
    templates = dict(_templates(bodies, resolved))
    for name, users in templates.items():
        text = say(
            "Ignored: a template for {services}, not a member.",
            services=", ".join(users),
        )
        notes.note_changed(name, "", text)
    return {name: body for name, body in resolved.items() if name not in templates}


def base_of(body: Mapping[str, object]) -> tuple[str, str]:
    """Return the extended service and its file; "" means this file."""
    written = body.get("extends")
    if isinstance(written, Mapping):
        return str(written.get("service") or ""), str(written.get("file") or "")
    return str(written or ""), ""


def _resolve(
    name: str, bodies: Bodies, seen: tuple[str, ...], notes: ImportNotes
) -> Mapping[str, object]:
    body = bodies[name]
    base, file = base_of(body)
    if not base or file:
        return body  # other files are rejected in keys.py
    if base not in bodies or base in (*seen, name) or len(seen) >= _MAX_DEPTH:
        text = say(
            "There is no service named {name} to extend.", name=quote_value(base)
        )
        notes.reject(name, "extends", "compose_extends", text)
        return {key: value for key, value in body.items() if key != "extends"}
    inherited = _resolve(base, bodies, (*seen, name), notes)
    own = {key: value for key, value in body.items() if key != "extends"}
    return _merged(inherited, own)


def _merged(
    inherited: Mapping[str, object], own: Mapping[str, object]
) -> dict[str, object]:
    """Merge as Compose does: mappings by key, lists by concatenation."""
    merged: dict[str, Any] = dict(inherited)
    for key, value in own.items():
        before = merged.get(key)
        if key in _REPLACED_KEYS or before is None:
            merged[key] = value
        elif isinstance(before, Mapping) and isinstance(value, Mapping):
            merged[key] = _merged(before, value)
        elif isinstance(before, list | Mapping) and isinstance(value, list | Mapping):
            merged[key] = [*_as_list(before), *_as_list(value)]
        else:
            merged[key] = value
    return merged


def _as_list(written: list[object] | Mapping[str, object]) -> list[object]:
    if isinstance(written, list):
        return written
    return [
        name if value is None else f"{name}={format_scalar(value)}"
        for name, value in written.items()
    ]


def _templates(bodies: Bodies, resolved: Bodies) -> Iterator[tuple[str, list[str]]]:
    """Yield base services that no member list names, with those extending them."""
    users: dict[str, list[str]] = {}
    for name, body in bodies.items():
        base, file = base_of(body)
        if base in bodies and not file:
            users.setdefault(base, []).append(name)
    for base, names in users.items():
        listed = {peer for name in names for peer in _peers(name, resolved[name])}
        if listed and not {base, _member(base, resolved[base])} & listed:
            yield base, names


def _peers(name: str, body: Mapping[str, object]) -> tuple[str, ...]:
    settings = SettingsReader(name, ImportNotes()).read(body)
    return tuple(read_peers(settings.get("initial_cluster")))


def _member(name: str, body: Mapping[str, object]) -> str:
    return SettingsReader(name, ImportNotes()).read(body).get("name", name)
