"""Import of container limits and labels, which all members share."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.settings import format_scalar, note_variables
from clusters.core.compose.variables import interpolate
from clusters.core.hosts.container_settings import (
    MIN_CPUS,
    MIN_MEMORY,
    is_reserved,
    memory_bytes,
    normalize_cpus,
    normalize_memory,
)
from clusters.core.text import say

_NO_LIMIT = re.compile(r"0+(\.0+)?[a-z]*", re.IGNORECASE)


@dataclass(frozen=True, kw_only=True, slots=True)
class Limits:
    """Limits and labels of one service or of all members; "" means no limit."""

    memory: str = ""
    cpus: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


def read_limits(service: str, body: Mapping[str, object], notes: ImportNotes) -> Limits:
    """Read `mem_limit` and `cpus`, or their `deploy` forms; processes have none."""
    if not notes.capabilities.resource_limits:
        return Limits()
    deployed = _deploy_limits(body)
    memory = body.get("mem_limit", deployed.get("memory"))
    cpus = body.get("cpus", deployed.get("cpus"))
    return Limits(
        memory=_limit(service, "mem_limit", memory, notes),
        cpus=_limit(service, "cpus", cpus, notes),
        labels=dict(_labels(service, body.get("labels"), notes)),
    )


def _limit(service: str, key: str, value: object, notes: ImportNotes) -> str:
    """Return the normalized limit, or "" if it is unset or too low for etcd."""
    written = "" if value is None else format_scalar(value)
    filled = note_variables(notes, (service, key), written)
    if _NO_LIMIT.fullmatch(filled):
        return ""
    found = (normalize_memory if key == "mem_limit" else normalize_cpus)(filled)
    if filled and not found and not interpolate(written).missing:
        text = say("“{value}” is not valid here.", value=quote_value(written))
        notes.reject(service, key, "compose_invalid", text)
    if found and not _meets_minimum(key, found):
        text = say("The limit is left out: etcd needs more.")
        notes.note_changed(service, key, text)
        return ""
    return found


def _meets_minimum(key: str, limit: str) -> bool:
    if key == "mem_limit":
        return memory_bytes(limit) >= MIN_MEMORY
    return float(limit) >= MIN_CPUS


def shared_limits(services: Mapping[str, Limits], notes: ImportNotes) -> Limits:
    """Return the first service's limits and the labels common to all services."""
    first, *others = services.values()
    labels = {
        name: value
        for name, value in first.labels.items()
        if all(other.labels.get(name) == value for other in others)
    }
    for service, limits in services.items():
        _note_limit(service, "mem_limit", (limits.memory, first.memory), notes)
        _note_limit(service, "cpus", (limits.cpus, first.cpus), notes)
        _note_labels(service, limits.labels, labels, notes)
    return Limits(memory=first.memory, cpus=first.cpus, labels=labels)


def _deploy_limits(body: Mapping[str, object]) -> Mapping[str, object]:
    found: object = body
    for key in ("deploy", "resources", "limits"):
        found = found.get(key) if isinstance(found, Mapping) else None
    return found if isinstance(found, Mapping) else {}


def _labels(
    service: str, written: object, notes: ImportNotes
) -> Iterator[tuple[str, str]]:
    """Yield the labels, except reserved ones and those with unset variables."""
    pairs: Mapping[str, object] = written if isinstance(written, Mapping) else {}
    if isinstance(written, list):
        split = (str(item).partition("=") for item in written)
        pairs = {name: value for name, _equals, value in split}
    for name, value in pairs.items():
        filled = interpolate(format_scalar("" if value is None else value))
        if filled.missing or interpolate(name).missing or is_reserved(name):
            text = say("The label {name} is left out.", name=quote_value(name))
            notes.note_changed(service, "labels", text)
        else:
            yield name, filled.text


def _note_limit(
    service: str, key: str, found: tuple[str, str], notes: ImportNotes
) -> None:
    here, taken = found
    if here == taken:
        if here:
            text = say("{flag} is {value}.", flag=key, value=here)
            notes.note_imported(service, key, text)
        return
    text = say("All members get the limit of the first one.")
    notes.note_changed(service, key, text)


def _note_labels(
    service: str, found: Mapping[str, str], taken: Mapping[str, str], notes: ImportNotes
) -> None:
    for name in found:
        if name in taken:
            text = say("The containers get the label {name}.", name=quote_value(name))
            notes.note_imported(service, "labels", text)
        else:
            text = say(
                "The label {name} is left out: it is not the same for all members.",
                name=quote_value(name),
            )
            notes.note_changed(service, "labels", text)
