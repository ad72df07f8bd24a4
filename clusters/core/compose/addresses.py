"""Member URLs and aliases after an import, compared with those in the file."""

from collections.abc import Mapping, Sequence

from clusters.core.compose.bootstrap import BootstrapSettings
from clusters.core.compose.cluster_settings import Ports
from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer, read_peers, urls_of
from clusters.core.names import instance_name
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


def note_addresses(
    members: Sequence[Peer],
    bootstrap: BootstrapSettings,
    ports: Ports,
    notes: ImportNotes,
) -> None:
    """Note where the peer and client URLs will differ from the file's.

    Member IDs derive from peer URLs, and client URLs are advertised to clients.
    """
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
            _note_peer_url(service.name, [*old], url, notes)
        old = urls_of(service, "advertise_client_urls")
        url = _url(host, CLIENT_PORT, ports, _port_at(ports.client, index), notes)
        if old and old != [str(url)]:
            text = say(
                "Members advertise {url} to clients, not {old}.",
                url=url,
                old=quote_value(old),
            )
            notes.note_changed(service.name, "--advertise-client-urls", text)


def host_name(peer: Peer, bootstrap: BootstrapSettings) -> str:
    """Return the host name by which the other members reach this one."""
    if bootstrap.mode == BootstrapMode.DNS_SRV:
        return f"{peer.name}.{bootstrap.discovery.domain}"
    return peer.name


def read_aliases(
    members: Sequence[Peer],
    bootstrap: BootstrapSettings,
    cluster: str,
    bodies: Bodies,
    notes: ImportNotes,
) -> dict[str, tuple[str, ...]]:
    """Return each member's additional host names from the file."""
    if not notes.capabilities.networks:
        return {}
    found = {}
    for peer in members:
        service = peer.service
        own = {peer.name, host_name(peer, bootstrap), instance_name(cluster, peer.name)}
        written = {*service.names, *_link_aliases(service.name, bodies)}
        known = sorted(name for name in written if name.lower() not in own)
        others = get_default_names((p.name for p in members if p != peer), cluster)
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
    service: str, old: list[str], url: Text | str, notes: ImportNotes
) -> None:
    if not old or old == [str(url)]:
        return
    text = say(
        "Its peer URL is {url}, not {old}, so its member ID differs from the one in "
        "the file.",
        url=url,
        old=quote_value(old),
    )
    notes.note_changed(service, "--initial-advertise-peer-urls", text)


def _port_at(ports: Sequence[int], index: int) -> int:
    return ports[index] if ports else 0


def _url(
    host: str, inside: int, ports: Ports, published: int, notes: ImportNotes
) -> Text | str:
    """Return a member's URL: by name in a container, by address for a process."""
    if notes.capabilities.networks:
        return f"{notes.scheme}://{host}:{inside}"
    address = LOOPBACK if ports.bind_address == ANY_ADDRESS else ports.bind_address
    if published:
        return f"{notes.scheme}://{address}:{published}"
    return say("a port on {address}", address=address)
