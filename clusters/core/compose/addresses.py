"""Member URLs and aliases after an import, compared with those in the file."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from clusters.core.clients.advertising import listens_at
from clusters.core.compose.bootstrap import BootstrapSettings
from clusters.core.compose.cluster_settings import Ports
from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer, read_peers, urls_of
from clusters.core.etcd.access import Endpoint
from clusters.core.names import instance_name
from clusters.core.network.urls import is_loopback
from clusters.core.provisioning.aliases import MAX_ALIASES, get_default_names, is_alias
from clusters.core.spec import (
    ANY_ADDRESS,
    CLIENT_PORT,
    LOOPBACK,
    PEER_PORT,
    BootstrapMode,
)
from clusters.core.text import Text, say

Bodies = Mapping[str, Mapping[str, object]]
# The key of the notes about member IDs
PEER_URLS_KEY = "--initial-advertise-peer-urls"
_ADVERTISED = "advertise_client_urls"
_PORT = re.compile(r"[0-9]{1,5}")


def note_addresses(
    members: Sequence[Peer],
    bootstrap: BootstrapSettings,
    ports: Ports,
    notes: ImportNotes,
) -> None:
    """Note where the peer URLs, from which member IDs derive, will differ."""
    for index, peer in enumerate(members):
        service = peer.service
        host = host_name(peer, bootstrap)
        if notes.capabilities.networks:
            _note_names(peer, host, bootstrap, notes)
        if not peer.is_proxy:
            listed = read_peers(service.settings.get("initial_cluster"))
            old = listed.get(peer.written) or urls_of(
                service, "initial_advertise_peer_urls"
            )
            url = _url(host, PEER_PORT, ports, _port_at(ports.peer, index), notes)
            _note_peer_url(service.name, [*old], url, host, notes)


def read_advertised_hosts(
    members: Sequence[Peer],
    bootstrap: BootstrapSettings,
    ports: Ports,
    *,
    clusters: Sequence[str],
    aliases: Mapping[str, Sequence[str]],
    notes: ImportNotes,
) -> tuple[str, ...]:
    """Return the hosts of the file's client URLs if all still lead to their members.

    Otherwise return none, and the members advertise what those of a new cluster do.
    See `read_aliases` for `clusters`; an exported address is that cluster's too.
    """
    cluster, *exported = clusters
    kept: list[Endpoint] = []
    for index, peer in enumerate(members):
        own = peer.name, host_name(peer, bootstrap), instance_name(cluster, peer.name)
        names = {name.lower() for name in (*own, *aliases.get(peer.name, ()))}
        urls = [_split(url) for url in urls_of(peer.service, _ADVERTISED)]
        by_name = [
            replace(url, port=CLIENT_PORT)
            for url in urls
            if notes.capabilities.networks and url.host.lower() in names
        ]
        by_address = [
            url
            for url in urls
            if not exported
            and url.host not in {*names, *peer.service.names}
            and 0 < url.port == _port_at(ports.client, index)
            and listens_at(ports.bind_address, url.host)
        ]
        kept += [*by_name, *by_address][:1]
    is_kept = len(kept) == len(members)
    for index, peer in enumerate(members):
        new = (
            f"{notes.scheme}://{kept[index].address}"
            if is_kept
            else _default_url(peer, index, cluster, ports, notes)
        )
        old = urls_of(peer.service, _ADVERTISED)
        if old and old != [str(new)] and not exported:
            text = say(
                "Members advertise {url} to clients, not {old}.",
                url=new,
                old=quote_value(old),
            )
            notes.note_changed(peer.service.name, "--advertise-client-urls", text)
    return tuple(url.host for url in kept) if is_kept else ()


def _split(url: str) -> Endpoint:
    """Return the host and port of a URL in the file; the port is 0 if it has none."""
    host, _, port = url.rpartition("://")[2].partition(":")
    return Endpoint(host=host, port=int(port) if _PORT.fullmatch(port) else 0)


def _default_url(
    peer: Peer, index: int, cluster: str, ports: Ports, notes: ImportNotes
) -> Text | str:
    if ports.bind_address == ANY_ADDRESS:
        return say("the address of their machine")
    if notes.capabilities.networks and is_loopback(ports.bind_address):
        return f"{notes.scheme}://{instance_name(cluster, peer.name)}:{CLIENT_PORT}"
    return _published_url(ports, _port_at(ports.client, index), notes)


def host_name(peer: Peer, bootstrap: BootstrapSettings) -> str:
    """Return the host name by which the other members reach this one."""
    if bootstrap.mode == BootstrapMode.DNS_SRV:
        return f"{peer.name}.{bootstrap.discovery.domain}"
    return peer.name


def read_aliases(
    members: Sequence[Peer],
    bootstrap: BootstrapSettings,
    clusters: Sequence[str],
    bodies: Bodies,
    notes: ImportNotes,
) -> dict[str, tuple[str, ...]]:
    """Return each member's additional host names from the file.

    `clusters` are the new cluster and the one that was exported, if any. The names of
    that one's containers must not lead to its copy.
    """
    if not notes.capabilities.networks:
        return {}
    found = {}
    for peer in members:
        service = peer.service
        containers = (instance_name(cluster, peer.name) for cluster in clusters)
        own = {peer.name, host_name(peer, bootstrap), *containers}
        written = {*service.names, *_link_aliases(service.name, bodies)}
        known = sorted(name for name in written if name.lower() not in own)
        others = get_default_names((p.name for p in members if p != peer), clusters[0])
        taken = [name for name in known if name.lower() in others]
        free = (name for name in known if name.lower() not in others)
        aliases = [name for name in free if is_alias(name)][:MAX_ALIASES]
        for name in taken:
            text = say(
                "{name} is now the name of another member.", name=quote_value(name)
            )
            notes.note_changed(service.name, "", text)
        if aliases:
            text = say(
                "Other containers can also reach it as {names}.",
                names=", ".join(aliases),
            )
            notes.note_imported(service.name, "", text)
            found[peer.name] = tuple(aliases)
    return found


def _link_aliases(service: str, bodies: Bodies) -> set[str]:
    """Return the aliases that links such as `etcd:db` give to the service."""
    links = [body.get("links") for body in bodies.values()]
    written = [str(link) for each in links if isinstance(each, list) for link in each]
    pairs = [link.partition(":") for link in written]
    return {alias for linked, _, alias in pairs if linked == service and alias}


def _note_names(
    peer: Peer, host: str, bootstrap: BootstrapSettings, notes: ImportNotes
) -> None:
    service = peer.service
    if bootstrap.mode != BootstrapMode.DNS_SRV and service.name_servers:
        notes.ignore(service.name, "dns")
    if service.host_name not in {"", host}:
        text = say("Its hostname is {name}.", name=host)
        notes.note_changed(service.name, "hostname", text)


def _note_peer_url(
    service: str, old: list[str], url: Text | str, host: str, notes: ImportNotes
) -> None:
    if not old or old == [str(url)]:
        return
    if old == [f"{notes.scheme}://{host}:{PEER_PORT}"]:  # the URL of a container
        text = say(
            "The members get other IDs than in the file: IDs derive from the peer "
            "URLs, and processes cannot use the services' names in them. On a "
            "Docker host, they keep their IDs."
        )
        notes.note_changed(service, PEER_URLS_KEY, text)
        return
    text = say(
        "Its peer URL is {url}, not {old}, so its member ID differs from the one in "
        "the file.",
        url=url,
        old=quote_value(old),
    )
    notes.note_changed(service, PEER_URLS_KEY, text)


def _port_at(ports: Sequence[int], index: int) -> int:
    return ports[index] if ports else 0


def _url(
    host: str, inside: int, ports: Ports, published: int, notes: ImportNotes
) -> Text | str:
    """Return a member's URL: by name in a container, by address for a process."""
    if notes.capabilities.networks:
        return f"{notes.scheme}://{host}:{inside}"
    return _published_url(ports, published, notes)


def _published_url(ports: Ports, published: int, notes: ImportNotes) -> Text | str:
    address = LOOPBACK if ports.bind_address == ANY_ADDRESS else ports.bind_address
    if published:
        return f"{notes.scheme}://{address}:{published}"
    return say("a port on {address}", address=address)
