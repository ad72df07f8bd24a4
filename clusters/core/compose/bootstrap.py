"""Import of the bootstrap mode and its settings from a Compose file."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer, check_peers, shared_token
from clusters.core.compose.services import Service
from clusters.core.discovery_config import V2_KEYS, DnsKind
from clusters.core.etcd.releases import Version
from clusters.core.request import NO_DISCOVERY, DiscoveryRequest
from clusters.core.spec import BootstrapMode
from clusters.core.text import Text, say

_MODE_OF = {
    "discovery": BootstrapMode.DISCOVERY_V2,
    "discovery_srv": BootstrapMode.DNS_SRV,
    "discovery_endpoints": BootstrapMode.DISCOVERY_V3,
    "discovery_token": BootstrapMode.DISCOVERY_V3,
    "initial_cluster": BootstrapMode.STATIC,
}
_V3_SINCE = Version(3, 6, 0)
_PUBLIC_HOST = "discovery.etcd.io"
_PUBLIC_TOKEN = re.compile(r"/[0-9a-f]{32}")
# Placeholders that documentation uses instead of a token.
_PLACEHOLDER_CHARACTERS = re.compile(r"[{}<>$%\s\[\]]")
_PLACEHOLDER_WORDS = re.compile(
    r"((your|the|some)[-_]?)?(discovery[-_]?)?(token|uuid)([-_]?here)?|x{3,}"
    r"|change[-_]?me|\.{2,}|…",
    re.IGNORECASE,
)
_NAME_SERVERS = ("coredns", "dnsmasq", "bind9", "knot", "nsd", "powerdns", "pdns")


@dataclass(frozen=True, kw_only=True, slots=True)
class BootstrapSettings:
    """The bootstrap mode and the settings that a request needs for it.

    `url` and `endpoints` are those in the file, whether usable or not.
    """

    mode: BootstrapMode = BootstrapMode.STATIC
    token: str = ""
    discovery: DiscoveryRequest = NO_DISCOVERY
    url: str = ""
    endpoints: tuple[str, ...] = ()
    appears_unused: bool = False


def exclude_stores(
    services: Sequence[Service], notes: ImportNotes
) -> tuple[Service, ...]:
    """Return the services that are members, leaving out a discovery store."""
    discovery_hosts = {
        host for service in services for host in _discovery_hosts(service)
    }
    members = []
    for service in services:
        if not _own_modes(service) and discovery_hosts & service.names:
            text = say(
                "Ignored: it is the discovery store of the other services. Create a "
                "store with this name first, or let the import use a new token from "
                "another store."
            )
            notes.note_changed(service.name, "", text)
        else:
            members.append(service)
    return tuple(members)


def read_bootstrap(
    members: Sequence[Peer],
    others: Sequence[str],
    version: str,
    notes: ImportNotes,
) -> BootstrapSettings:
    """Return the members' common mode. `others` are the other services' images."""
    modes = {peer.service.name: _own_modes(peer.service) for peer in members}
    found = {mode for own in modes.values() for mode in own}
    for name, own in modes.items():
        if len(own) > 1:
            text = say(
                "etcd accepts only one bootstrap mode. Keep one of these settings."
            )
            notes.reject(name, "", "compose_modes_differ", text)
    if len(found) > 1 and all(len(own) < 2 for own in modes.values()):  # noqa: PLR2004
        names = ", ".join(sorted(mode.value for mode in found))
        text = say("The members use different bootstrap modes: {names}.", names=names)
        notes.reject("", "", "compose_modes_differ", text)
    if len(found) > 1:
        return BootstrapSettings()
    match next(iter(found), BootstrapMode.STATIC):
        case BootstrapMode.DISCOVERY_V2:
            return _read_url_discovery(members, notes)
        case BootstrapMode.DISCOVERY_V3:
            return _read_v3_discovery(members, version, notes)
        case BootstrapMode.DNS_SRV:
            return _read_srv_discovery(members, others, notes)
        case _:
            check_peers(members, notes)
            token = shared_token(members, notes)
            return BootstrapSettings(token=token)


def has_real_token(url: str) -> bool:
    """Return whether a discovery URL has a token rather than a placeholder."""
    try:
        parts = urlsplit(url)
        host = parts.hostname
    except ValueError:
        return False
    path = parts.path.rstrip("/")
    if not host or path == V2_KEYS or not _is_token(path.rpartition("/")[2]):
        return False
    if _PLACEHOLDER_CHARACTERS.search(url):
        return False
    return host != _PUBLIC_HOST or _PUBLIC_TOKEN.fullmatch(parts.path) is not None


def _is_token(written: str) -> bool:
    return bool(written) and not (
        _PLACEHOLDER_CHARACTERS.search(written) or _PLACEHOLDER_WORDS.fullmatch(written)
    )


def _own_modes(service: Service) -> set[BootstrapMode]:
    if service.settings.get("proxy", "off") != "off" and not _has_discovery(service):
        return set()
    return {mode for name, mode in _MODE_OF.items() if service.settings.get(name)}


def _has_discovery(service: Service) -> bool:
    return any(service.settings.get(name) for name in _MODE_OF if "disc" in name)


def _discovery_hosts(service: Service) -> set[str]:
    settings = service.settings
    written = [settings.get("discovery"), *_endpoints(service)]
    return {_host(url) for url in written if url}


def _host(url: str) -> str:
    rest = url.partition("://")[2] or url
    return rest.partition("/")[0].partition(":")[0]


def _endpoints(service: Service) -> tuple[str, ...]:
    written = service.settings.get("discovery_endpoints")
    return tuple(url.strip() for url in written.split(",") if url.strip())


def _shared_setting(members: Sequence[Peer], setting: str, notes: ImportNotes) -> str:
    """Return a setting that must be identical for all members."""
    first = members[0]
    value = first.service.settings.get(setting)
    for peer in members[1:]:
        other = peer.service.settings.get(setting)
        if other != value:
            text = say(
                "{value} here but {other} in {service}: the members would not form "
                "one cluster.",
                value=quote_value(other or "-"),
                other=quote_value(value or "-"),
                service=first.service.name,
            )
            key = setting.replace("_", "-")
            notes.reject(peer.service.name, key, "compose_discovery_differs", text)
    return value


def _read_url_discovery(
    members: Sequence[Peer], notes: ImportNotes
) -> BootstrapSettings:
    url = _shared_setting(members, "discovery", notes)
    is_public = V2_KEYS not in url and "://" in url
    mode = BootstrapMode.DISCOVERY_PUBLIC if is_public else BootstrapMode.DISCOVERY_V2
    fresh = has_real_token(url)
    if fresh:
        text = say("Members use the discovery URL {url}.", url=quote_value(url))
        _note_for_all(members, "discovery", notes.note_imported, text)
    else:
        text = say(
            "{url} does not contain a token. A new one will be used.",
            url=quote_value(url),
        )
        _note_for_all(members, "discovery", notes.note_changed, text)
    discovery = DiscoveryRequest(url=url) if fresh else NO_DISCOVERY
    return BootstrapSettings(
        mode=mode, discovery=discovery, url=url, appears_unused=fresh
    )


def _read_v3_discovery(
    members: Sequence[Peer], version: str, notes: ImportNotes
) -> BootstrapSettings:
    token = _shared_setting(members, "discovery_token", notes)
    for peer in members:
        _check_v3(peer.service, version, notes)
    endpoints = tuple(dict.fromkeys(e for p in members for e in _endpoints(p.service)))
    fresh = _is_token(token)
    if fresh:
        text = say(
            "Members use the discovery token {token} at {endpoints}.",
            token=quote_value(token),
            endpoints=quote_value(endpoints),
        )
        _note_for_all(members, "discovery-token", notes.note_imported, text)
    else:
        text = say(
            "“{token}” is a placeholder, not a token. A new one will be used.",
            token=token[:80],
        )
        _note_for_all(members, "discovery-token", notes.note_changed, text)
    return BootstrapSettings(
        mode=BootstrapMode.DISCOVERY_V3,
        discovery=DiscoveryRequest(token=token) if fresh else NO_DISCOVERY,
        url=endpoints[0] if endpoints else "",
        endpoints=endpoints,
        appears_unused=fresh,
    )


def _check_v3(service: Service, version: str, notes: ImportNotes) -> None:
    for name in ("discovery_token", "discovery_endpoints"):
        if not service.settings.get(name):
            text = say("etcd needs both a discovery token and discovery endpoints.")
            notes.reject(service.name, name, "compose_discovery_half", text)
    old = Version.parse(version)
    by_variable = {"discovery_token", "discovery_endpoints"}
    if old and old < _V3_SINCE and by_variable & service.settings.by_environment:
        text = say(
            "etcd {version} silently ignores these variables, so each member would "
            "have formed its own cluster. They work in etcd 3.6.0 and newer.",
            version=version,
        )
        notes.warn(service.name, "environment", text)


def _read_srv_discovery(
    members: Sequence[Peer], others: Sequence[str], notes: ImportNotes
) -> BootstrapSettings:
    domain = _shared_setting(members, "discovery_srv", notes)
    service_name = _shared_setting(members, "discovery_srv_name", notes)
    token = shared_token(members, notes)
    text = say("Members use the SRV records of {domain}.", domain=quote_value(domain))
    _note_for_all(members, "discovery-srv", notes.note_imported, text)
    has_server = any(name in image for image in others for name in _NAME_SERVERS)
    if has_server:
        text = say(
            "The panel runs its own name server for the members instead of the one in "
            "the file."
        )
        notes.note_changed("", "services", text)
    servers = dict.fromkeys(a for p in members for a in p.service.name_servers)
    discovery = DiscoveryRequest(
        domain=domain,
        service_name=service_name,
        dns=(DnsKind.MANAGED if has_server else DnsKind.EXTERNAL).value,
        name_servers=() if has_server else tuple(servers),
    )
    return BootstrapSettings(
        mode=BootstrapMode.DNS_SRV, token=token, discovery=discovery
    )


def _note_for_all(
    members: Sequence[Peer],
    key: str,
    note: Callable[[str, str, Text], None],
    text: Text,
) -> None:
    for peer in members:
        note(peer.service.name, key, text)
