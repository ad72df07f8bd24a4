"""Consistency checks for static bootstrap (--initial-cluster) in a Compose file."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from ipaddress import ip_address

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.services import Service
from clusters.core.network.urls import is_ip_address
from clusters.core.text import say

# etcd's defaults.
DEFAULT_TOKEN = "etcd-cluster"  # noqa: S105 (not a password)
DEFAULT_PEER_URL = "http://localhost:2380"

KEY = "initial-cluster"

_EVERY_ADDRESS = "0.0.0.0"  # noqa: S104 (compared, not bound)
# etcd resolves every name except this one, which never leads to another machine.
_LOCAL = "localhost"
# Bounds the pairwise comparison; no real member has more.
_MAX_URLS = 16


@dataclass(frozen=True, kw_only=True, slots=True)
class Peer:
    """A member in the file. `written` is its name there, `name` after the import."""

    service: Service
    written: str
    name: str
    is_proxy: bool = False


def read_peers(written: str) -> dict[str, tuple[str, ...]]:
    """Parse `a=http://a:2380,b=http://b:2380` into each name's URLs, in order."""
    peers: dict[str, tuple[str, ...]] = {}
    for entry in written.split(","):
        name, given, url = entry.strip().partition("=")
        if given:
            peers[name] = (*peers.get(name, ()), url)
    return peers


def shared_token(members: Sequence[Peer], notes: ImportNotes) -> str:
    """Return the members' common cluster token, or etcd's default."""
    tokens = {
        peer.service.name: peer.service.settings.get(
            "initial_cluster_token", DEFAULT_TOKEN
        )
        for peer in members
        if not peer.is_proxy
    }
    first = next(iter(tokens.values()), DEFAULT_TOKEN)
    for service, token in tokens.items():
        if token != first:
            text = say(
                "{service} has the token {token}, but {other} has {first}: they would "
                "not form one cluster.",
                service=service,
                token=quote_value(token),
                other=next(iter(tokens)),
                first=quote_value(first),
            )
            notes.reject(service, "initial-cluster-token", "compose_token", text)
    text = say("The cluster token is {token}.", token=quote_value(first))
    for service in tokens:
        notes.note_imported(service, "initial-cluster-token", text)
    return first


def check_peers(members: Sequence[Peer], notes: ImportNotes) -> None:
    """Report every contradiction between the members' initial clusters."""
    voters = [peer for peer in members if not peer.is_proxy]
    listed = {
        peer.written: read_peers(peer.service.settings.get("initial_cluster"))
        for peer in voters
    }
    if len(voters) > 1 and not all(listed.values()):
        _reject_standalone([p for p in voters if not listed[p.written]], notes)
        return
    if absent := _members_not_in_file(listed):
        text = say(
            "This file has {count} of {all} members; {others} are probably in the "
            "files of other hosts. Put all services into one file and choose the "
            "hosts here.",
            count=len(listed),
            all=len(listed) + len(absent),
            others=quote_value(absent),
        )
        notes.reject("", KEY, "compose_member_unknown", text)
        return
    for peer in voters:
        peers = listed[peer.written]
        if peers:
            _check_member(peer, peers, voters, notes)
    if listed and any(listed.values()):
        _check_lists_agree(listed, voters, notes)


def _members_not_in_file(
    listed: Mapping[str, Mapping[str, tuple[str, ...]]],
) -> list[str]:
    """Return members that all services list but the file lacks, if the lists agree."""
    named = [{*peers} for peers in listed.values()]
    are_agreed = all(names == named[0] for names in named)
    if not are_agreed or not named or not {*listed} < named[0]:
        return []
    return sorted(named[0] - {*listed})


def _reject_standalone(peers: Sequence[Peer], notes: ImportNotes) -> None:
    for peer in peers:
        text = say(
            "{service} has neither --initial-cluster nor a discovery setting, so it "
            "would form its own cluster.",
            service=peer.service.name,
        )
        notes.reject(peer.service.name, KEY, "compose_not_one_cluster", text)


def _check_member(
    peer: Peer,
    peers: Mapping[str, tuple[str, ...]],
    voters: Sequence[Peer],
    notes: ImportNotes,
) -> None:
    service = peer.service.name
    known = {other.written: other.service.name for other in voters}
    for name in known.keys() - peers.keys():
        text = say(
            "{name} is missing from the initial cluster.", name=quote_value(name)
        )
        notes.reject(service, KEY, "compose_member_missing", text)
    for name in peers.keys() - known.keys():
        text = say(
            "The file has no service for the member {name}.", name=quote_value(name)
        )
        notes.reject(service, KEY, "compose_member_unknown", text)
    advertised = _advertised(peer.service)
    listed = peers.get(peer.written, ())
    if listed and not _urls_match(listed, advertised, peer.service):
        text = say(
            "It is listed as {listed} but advertises {advertised}: etcd would not "
            "start.",
            listed=quote_value(listed),
            advertised=quote_value(advertised),
        )
        notes.reject(service, KEY, "compose_peer_url", text)


def _advertised(service: Service) -> tuple[str, ...]:
    """Return the peer URLs that a service advertises.

    If none is set and it listens on all addresses, etcd uses the container's address,
    which the service name resolves to.
    """
    advertised = tuple(urls_of(service, "initial_advertise_peer_urls"))
    if advertised and advertised != (DEFAULT_PEER_URL,):
        return advertised
    scheme, host, port = _parts(next(iter(urls_of(service, "listen_peer_urls")), ""))
    if host != _EVERY_ADDRESS:
        return (DEFAULT_PEER_URL,)
    return (f"{scheme}://{service.name}:{port}",)


def _urls_match(
    listed: Sequence[str], advertised: Sequence[str], service: Service
) -> bool:
    """Return whether etcd, which resolves host names, considers the URLs equal."""
    if sorted(listed) == sorted(advertised):
        return True
    return len(listed) == len(advertised) <= _MAX_URLS and all(
        any(_url_matches(one, other, service) for other in advertised) for one in listed
    )


def _url_matches(one: str, other: str, service: Service) -> bool:
    *scheme_and_port, host = _by_host(one)
    *other_scheme_and_port, other_host = _by_host(other)
    if scheme_and_port != other_scheme_and_port:
        return False
    if host == other_host:
        return True
    hosts = {host, other_host}
    if _LOCAL in hosts or any(_is_loopback(each) for each in hosts):
        return False
    names = {each for each in hosts if not is_ip_address(each)}
    if len(names) == len(hosts):
        return names <= {name.lower() for name in service.names}
    # A name and an address: compare with the service's fixed addresses, if any.
    fixed = {*service.networks.addresses}
    return len(names) == 1 and (not fixed or bool(hosts & fixed))


def _by_host(url: str) -> tuple[str, str, str]:
    scheme, host, port = _parts(url)
    return scheme, port, host.lower()


def _parts(url: str) -> tuple[str, str, str]:
    scheme, _, netloc = url.partition("://")
    host, _, port = netloc.rpartition(":")
    return scheme, host.strip("[]"), port


def _is_loopback(host: str) -> bool:
    return is_ip_address(host) and ip_address(host).is_loopback


def _check_lists_agree(
    listed: Mapping[str, Mapping[str, tuple[str, ...]]],
    voters: Sequence[Peer],
    notes: ImportNotes,
) -> None:
    first = voters[0]
    for peer in voters[1:]:
        for name, urls in listed[peer.written].items():
            other = listed[first.written].get(name, urls)
            if sorted(other) != sorted(urls):
                text = say(
                    "{name} has the URL {url} here but {other} in {service}.",
                    name=quote_value(name),
                    url=quote_value(urls),
                    other=quote_value(other),
                    service=first.service.name,
                )
                service = peer.service.name
                notes.reject(service, KEY, "compose_peer_url", text)


def urls_of(service: Service, setting: str) -> list[str]:
    written = service.settings.get(setting)
    return [url.strip().rstrip("/") for url in written.split(",") if url.strip()]
