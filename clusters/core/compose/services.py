"""Classification and parsing of a single Compose service."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum

from clusters.core.compose.images import (
    ServiceImage,
    looks_like_etcd,
    parse_service_image,
)
from clusters.core.compose.keys import note_keys
from clusters.core.compose.limits import Limits, read_limits
from clusters.core.compose.networks import Networks, read_networks
from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.ports import PublishedPort, read_port
from clusters.core.compose.settings import (
    EtcdSettings,
    SettingsReader,
    note_variables,
)
from clusters.core.compose.shell import starts_etcd
from clusters.core.compose.variables import interpolate
from clusters.core.compose.volumes import note_volume
from clusters.core.text import say

# Clients may have etcd settings too; only a server has the following ones.
_SERVER_HINTS = frozenset(
    {
        "name",
        "initial_cluster",
        "initial_advertise_peer_urls",
        "listen_peer_urls",
        "listen_client_urls",
        "discovery",
        "discovery_srv",
        "discovery_endpoints",
    }
)
# Only a server has these settings, so they identify etcd whatever the image.
_SERVER_ONLY_SETTINGS = frozenset(
    {
        "advertise_client_urls",
        "initial_advertise_peer_urls",
        "initial_cluster",
        "listen_client_urls",
        "listen_peer_urls",
    }
)
_MAX_ENTRIES = 64
# Client tools that ship in the etcd image.
_CLIENTS = frozenset({"etcdctl", "etcdutl"})
# Patterns with which a script starts etcd.
_STARTS = re.compile(r"etcd --|bin/etcd |exec etcd\b")
_SCRIPT_FILE = re.compile(r"\.(ba)?sh\b")


@dataclass(frozen=True, kw_only=True, slots=True)
class Service:
    """A parsed etcd service. `names` are all host names of its container."""

    name: str
    image: ServiceImage
    settings: EtcdSettings
    ports: tuple[PublishedPort, ...] = ()
    networks: Networks = field(default_factory=Networks)
    names: frozenset[str] = frozenset()
    host_name: str = ""
    name_servers: tuple[str, ...] = ()
    limits: Limits = field(default_factory=Limits)


class ServiceKind(StrEnum):
    """The kind of a service. SCRIPT appears to start etcd in an unreadable way."""

    ETCD = "etcd"
    SCRIPT = "script"
    OTHER = "other"


def classify_service(
    name: str, body: Mapping[str, object], repository: str = ""
) -> ServiceKind:
    """Determine whether a service runs etcd rather than a client of it."""
    settings = SettingsReader(name, ImportNotes()).read(body)
    image = _service_image(body, repository)
    program = settings.program
    has_server_settings = bool(_SERVER_HINTS & {*settings.values})
    if program == "etcd":
        return ServiceKind.ETCD
    if not program:
        named = looks_like_etcd(image) or ("etcd" in image.name and has_server_settings)
        serves = bool(_SERVER_ONLY_SETTINGS & {*settings.values})
        return ServiceKind.ETCD if named or serves else ServiceKind.OTHER
    if program in _CLIENTS:
        return ServiceKind.OTHER
    line = _command_line(body)
    if looks_like_etcd(image):
        starts = (
            has_server_settings or starts_etcd(line) or _STARTS.search(line) is not None
        )
    else:
        starts = program == "sh" and starts_etcd(line)
    return ServiceKind.SCRIPT if starts else ServiceKind.OTHER


def may_start_etcd(body: Mapping[str, object], repository: str = "") -> bool:
    """Return whether an etcd image runs a script file with unknown content."""
    runs_file = _SCRIPT_FILE.search(_command_line(body)) is not None
    return runs_file and looks_like_etcd(_service_image(body, repository))


def embeds_etcd(name: str, body: Mapping[str, object]) -> bool:
    """Return whether the service runs etcd inside its own process, as Milvus can."""
    settings = SettingsReader(name, ImportNotes()).read(body)
    return settings.values.get("use_embed", "").lower() in {"true", "1"}


def _command_line(body: Mapping[str, object]) -> str:
    parts = (body.get(key) or "" for key in ("entrypoint", "command"))
    lists = (part if isinstance(part, list) else [part] for part in parts)
    return " ".join(str(word) for words in lists for word in words)


def read_service(
    name: str,
    body: Mapping[str, object],
    document: Mapping[str, object],
    notes: ImportNotes,
    repository: str = "",
) -> Service:
    """Parse an etcd service, adding notes for whatever is not imported."""
    note_keys(name, body, notes)
    written = str(body.get("image") or "")
    note_variables(notes, (name, "image"), written, may_be_unset=True)
    names = dict(_names(name, body, notes))
    settings = SettingsReader(name, notes).read(body)
    networks = read_networks(name, body, document, notes)
    for entry in _entries(name, "volumes", body.get("volumes"), notes):
        note_volume(name, entry, settings.get("data_dir"), notes)
    return Service(
        name=name,
        image=_service_image(body, repository),
        settings=settings,
        ports=tuple(_ports(name, body.get("ports"), notes)),
        networks=networks,
        names=frozenset({name, *names.values(), *networks.aliases}),
        host_name=names.get("hostname", ""),
        name_servers=tuple(_name_servers(body.get("dns"))),
        limits=read_limits(name, body, notes),
    )


def _service_image(body: Mapping[str, object], repository: str) -> ServiceImage:
    """Parse the service's image; its tag may be an unset variable."""
    filled = interpolate(str(body.get("image") or ""))
    if not filled.missing:
        return parse_service_image(filled.text, repository)
    named = parse_service_image(filled.text.partition("$")[0].rstrip(":"), repository)
    return replace(named, reference=filled.text)


def _names(
    name: str, body: Mapping[str, object], notes: ImportNotes
) -> Iterator[tuple[str, str]]:
    for key in ("container_name", "hostname"):
        if body.get(key):
            yield key, note_variables(notes, (name, key), str(body[key]))
    if body.get("container_name") and notes.capabilities.containers:
        text = say("The panel names the container after the cluster and the member.")
        notes.note_changed(name, "container_name", text)


def _ports(name: str, written: object, notes: ImportNotes) -> Iterator[PublishedPort]:
    for entry in _entries(name, "ports", written, notes):
        value: object = entry
        if isinstance(entry, str):
            value = note_variables(notes, (name, "ports"), entry)
        elif isinstance(entry, Mapping):
            value = {
                key: note_variables(notes, (name, "ports"), str(part))
                for key, part in entry.items()
            }
        read = read_port(value)
        if read is None and not _has_unset_variable(value):
            text = say("“{value}” is not a valid port.", value=quote_value(entry))
            notes.reject(name, "ports", "compose_invalid", text)
        yield from read or ()


def _has_unset_variable(written: object) -> bool:
    """Return whether a value has an unset variable, which is reported elsewhere."""
    return bool(interpolate(str(written)).missing)


def _entries(
    name: str, key: str, written: object, notes: ImportNotes
) -> Iterator[Mapping[str, object] | str | int]:
    if written is None:
        return
    if not isinstance(written, list) or len(written) > _MAX_ENTRIES:
        text = say(
            "“{value}” is not a list with at most {most} entries.",
            value=quote_value(written),
            most=_MAX_ENTRIES,
        )
        notes.reject(name, key, "compose_invalid", text)
        return
    yield from written


def _name_servers(written: object) -> Iterator[str]:
    if isinstance(written, str):
        yield written
    elif isinstance(written, list):
        yield from (str(address) for address in written)


def note_ignored_variables(service: Service, notes: ImportNotes) -> None:
    """Add notes for environment variables that are not etcd settings."""
    for name in service.settings.other_variables:
        key = f"environment: {name}"
        if name == "ALLOW_NONE_AUTHENTICATION":
            text = say("Only the Bitnami image uses it, not the official one.")
            notes.note_changed(service.name, key, text)
        elif name.startswith("ETCDCTL_"):
            text = say("It is for etcdctl and does not affect the member.")
            notes.note_changed(service.name, key, text)
        else:
            notes.ignore(service.name, key)
