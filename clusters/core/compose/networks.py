"""Import of a service's networks: external ones are reused, others replaced."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.settings import note_variables
from clusters.core.text import say

# The network of services that specify none.
DEFAULT = "default"


@dataclass(frozen=True, kw_only=True, slots=True)
class Networks:
    """The networks of a service.

    `existing` has the names of external networks and `own` the keys of those that
    Compose creates. `addresses` are the fixed addresses on any of them.
    """

    existing: tuple[str, ...] = ()
    own: tuple[str, ...] = ()
    aliases: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    is_host: bool = False


def read_networks(
    service: str,
    body: Mapping[str, object],
    document: Mapping[str, object],
    notes: ImportNotes,
) -> Networks:
    """Return the networks a service is on, with its aliases and addresses."""
    mode = body.get("network_mode")
    if mode == "host":
        return Networks(is_host=True)
    if mode is not None:
        text = say(
            "The cluster gets its own network instead of {name}.",
            name=quote_value(mode),
        )
        if notes.capabilities.networks:
            notes.note_changed(service, "network_mode", text)
        return Networks()
    top = _top_level_networks(document)
    written = body.get("networks")
    if not written and DEFAULT in top:
        written = [DEFAULT]
    listed = dict(_network_entries(service, written, notes))
    existing, own, aliases = [], [], []
    addresses: list[str] = []
    for key, settings in listed.items():
        location = (service, "networks")
        name = note_variables(notes, location, external_network_name(key, document))
        existing += [name] if name else []
        own += [] if name else [key]
        aliases += _aliases(settings)
        addresses += _addresses(service, settings, notes)
    return Networks(
        existing=tuple(existing),
        own=tuple(own),
        aliases=tuple(aliases),
        addresses=tuple(addresses),
    )


def service_network_keys(body: Mapping[str, object]) -> tuple[str, ...]:
    """Return the keys of the networks that a service is on."""
    written = body.get("networks")
    if isinstance(written, list | Mapping) and written:
        return tuple(str(key) for key in written)
    return (DEFAULT,)


def network_keys(document: Mapping[str, object]) -> tuple[str, ...]:
    """Return the keys of the file's top-level networks."""
    return tuple(_top_level_networks(document))


def external_network_name(key: str, document: Mapping[str, object]) -> str:
    """Return an external network's real name, or "" if Compose creates it."""
    written = _top_level_networks(document).get(key)
    settings = written if isinstance(written, Mapping) else {}
    external = settings.get("external")
    if not external or str(external).lower() == "false":
        return ""
    inner = external.get("name") if isinstance(external, Mapping) else None
    return str(settings.get("name") or inner or key)


def _top_level_networks(document: Mapping[str, object]) -> Mapping[str, object]:
    known = document.get("networks")
    return known if isinstance(known, Mapping) else {}


def _network_entries(
    service: str, written: object, notes: ImportNotes
) -> Iterator[tuple[str, Mapping[str, object]]]:
    match written:
        case None:
            return
        case list():
            yield from ((str(key), {}) for key in written)
        case Mapping():
            for key, settings in written.items():
                yield str(key), settings if isinstance(settings, Mapping) else {}
        case _:
            text = say("“{value}” is not valid here.", value=quote_value(written))
            notes.reject(service, "networks", "compose_invalid", text)


def _addresses(
    service: str, settings: Mapping[str, object], notes: ImportNotes
) -> Iterator[str]:
    for key in ("ipv4_address", "ipv6_address"):
        if settings.get(key):
            yield str(settings[key])
            text = say(
                "The fixed address {address} is not imported: members reach one "
                "another by name.",
                address=quote_value(settings[key]),
            )
            if notes.capabilities.networks:
                notes.note_changed(service, "networks", text)


def _aliases(settings: Mapping[str, object]) -> list[str]:
    aliases = settings.get("aliases")
    return [str(alias) for alias in aliases] if isinstance(aliases, list) else []
