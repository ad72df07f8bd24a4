"""Import of cluster-wide settings: image, ports, network and member names."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from clusters.core.compose.images import ImageVendor, ServiceImage
from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer, urls_of
from clusters.core.compose.services import Service
from clusters.core.compose.variables import interpolate
from clusters.core.etcd.topology import FIRST_PORT, LAST_PORT
from clusters.core.names import RESERVED, is_dns_label
from clusters.core.spec import ANY_ADDRESS, CLIENT_PORT, LOOPBACK, PEER_PORT
from clusters.core.text import Text, say

_MAX_NAME_LENGTH = 40
_PORT = re.compile(r":(\d{1,5})$")


@dataclass(frozen=True, kw_only=True, slots=True)
class Release:
    """The requested image and version; "" means the panel's default."""

    image: str = ""
    version: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Ports:
    """Published ports in member order; if empty, the panel chooses them."""

    client: tuple[int, ...] = ()
    peer: tuple[int, ...] = ()
    bind_address: str = LOOPBACK


def member_name(service: Service, notes: ImportNotes) -> str:
    """Return the member's name as a DNS label, since it becomes a host name."""
    written = service.settings.get("name", service.name)
    name = written if written != "default" else service.name
    if is_dns_label(name) and name not in RESERVED:
        notes.note_imported(
            service.name, "", say("It becomes the member {name}.", name=name)
        )
        return name
    label = re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")
    if not label or not label[0].isalpha() or label in RESERVED:
        label = f"etcd-{label}".rstrip("-")
    label = label[:_MAX_NAME_LENGTH].rstrip("-")
    text = say(
        "The member {old} is renamed to {name}, because its name is also its hostname.",
        old=quote_value(written),
        name=label,
    )
    notes.note_changed(service.name, "", text)
    return label


def read_release(members: Sequence[Peer], version: str, notes: ImportNotes) -> Release:
    """Choose one image and version for all members; an explicit `version` wins."""
    images = {peer.service.name: peer.service.image for peer in members}
    first = next(iter(images.values()))
    for service, image in images.items():
        if image.version != first.version and not version:
            text = say(
                "{service} runs {this}, but {other} runs {first}. Choose one version "
                "for the cluster.",
                service=service,
                this=quote_value(image.reference),
                other=next(iter(images)),
                first=quote_value(first.reference),
            )
            notes.reject(service, "image", "compose_versions_differ", text)
        if "$" in image.reference and not version:
            hint = say("Or choose a version for the cluster.")
            for variable in interpolate(image.reference).missing:
                notes.note_missing(service, "image", variable, hint)
    chosen = version or first.version
    for service, image in images.items():
        _note_image(service, image, chosen, notes)
    return Release(image=_image(first, version, notes), version=chosen)


def _image(image: ServiceImage, version: str, notes: ImportNotes) -> str:
    """Return the image reference to request, or "" for the panel's default."""
    if not notes.capabilities.images:
        return ""
    stays = not version or version.removeprefix("v") == image.version
    if image.vendor == ImageVendor.COPY:
        return image.reference if stays and image.version else image.name
    is_pinned = image.vendor == ImageVendor.OFFICIAL and image.digest and stays
    return image.reference if is_pinned else ""


def _note_image(
    service: str, service_image: ServiceImage, chosen: str, notes: ImportNotes
) -> None:
    if "$" in service_image.reference and not chosen:
        return  # see read_release
    image = quote_value(service_image.reference or say("a locally built image"))
    if not notes.capabilities.images:
        _note_installed(service, image, chosen, notes)
        return
    if service_image.vendor == ImageVendor.BITNAMI:
        text = say(
            "The official image is used instead of {image}, because the panel knows "
            "its paths and entrypoint.",
            image=image,
        )
        notes.note_changed(service, "image", text)
    elif (
        service_image.vendor == ImageVendor.OTHER and "$" not in service_image.reference
    ):
        text = say(
            "{image} is not a known etcd image. The official image is used instead.",
            image=image,
        )
        notes.note_changed(service, "image", text)
    if not chosen:
        text = say(
            "{image} has no version in its tag. The panel's default version is used.",
            image=image,
        )
        notes.note_changed(service, "image", text)
    elif (
        service_image.version == chosen.removeprefix("v")
        and not service_image.is_minor_tag
    ):
        text = say("etcd {version}, from {image}.", version=chosen, image=image)
        notes.note_imported(service, "image", text)
    else:
        text = say("{image}: etcd {version} is used.", image=image, version=chosen)
        notes.note_changed(service, "image", text)


def _note_installed(service: str, image: Text, chosen: str, notes: ImportNotes) -> None:
    text = say(
        "An etcd installed on this machine is used instead of {image}.", image=image
    )
    if chosen:
        text = say(
            "Processes do not use {image}. They need etcd {version} on this machine.",
            version=chosen,
            image=image,
        )
    notes.note_changed(service, "image", text)


def read_network(members: Sequence[Peer], notes: ImportNotes) -> str:
    """Return the external network that all members share, or "" for a new one."""
    if not notes.capabilities.networks:
        return ""
    shared = [
        name
        for name in members[0].service.networks.existing
        if all(name in peer.service.networks.existing for peer in members)
    ]
    chosen = shared[0] if shared else ""
    for peer in members:
        networks = peer.service.networks
        if networks.is_host:
            text = say(
                "The cluster gets its own network instead of the host's network."
            )
            notes.note_changed(peer.service.name, "network_mode", text)
        for name in networks.own:
            text = say(
                "The cluster gets its own network instead of {name}.",
                name=quote_value(name),
            )
            notes.note_changed(peer.service.name, "networks", text)
        for name in networks.existing:
            if name == chosen:
                text = say("It joins the network {name}.", name=quote_value(name))
                notes.note_imported(peer.service.name, "networks", text)
            else:
                text = say(
                    "It does not join the network {name}.", name=quote_value(name)
                )
                notes.note_changed(peer.service.name, "networks", text)
    return chosen


def read_ports(members: Sequence[Peer], notes: ImportNotes) -> Ports:
    """Return the published host ports and their bind address."""
    client = _read_ports_for(members, "listen_client_urls", CLIENT_PORT, notes)
    peer = _read_ports_for(members, "listen_peer_urls", PEER_PORT, notes)
    if {*client} & {*peer}:
        peer = ()
    for each in members:
        _note_other_ports(each.service, notes)
    return Ports(client=client, peer=peer, bind_address=_bind_address(members, notes))


def _note_other_ports(service: Service, notes: ImportNotes) -> None:
    """Note ports other than the client and peer port, such as that for metrics."""
    known = {
        _listen_port(service, "listen_client_urls", CLIENT_PORT),
        _listen_port(service, "listen_peer_urls", PEER_PORT),
    }
    for port in service.ports:
        if port.inside not in known:
            text = say("Port {port} will not be published.", port=port.inside)
            if not notes.capabilities.networks:
                text = say(
                    "Left out: port {port} is not one of etcd's.", port=port.inside
                )
            notes.note_changed(service.name, "ports", text)


def _read_ports_for(
    members: Sequence[Peer], setting: str, default_port: int, notes: ImportNotes
) -> tuple[int, ...]:
    found = [_published_port(peer.service, setting, default_port) for peer in members]
    is_usable = all(FIRST_PORT <= port <= LAST_PORT for port in found)
    if is_usable and len(set(found)) == len(found):
        for peer, port in zip(members, found, strict=True):
            text = say(
                "Port {inside} will be published as {port}.",
                inside=default_port,
                port=port,
            )
            if not notes.capabilities.networks:
                text = say("It listens on port {port}.", port=port)
            notes.note_imported(peer.service.name, "ports", text)
        return tuple(found)
    for peer, port in zip(members, found, strict=True):
        if port and not FIRST_PORT <= port <= LAST_PORT:
            text = say(
                "The panel will choose other ports: {port} is outside {low}-{high}.",
                port=port,
                low=FIRST_PORT,
                high=LAST_PORT,
            )
        elif notes.capabilities.networks:
            text = say(
                "The panel will choose the published ports for {inside}: the file "
                "does not set a different one for each member.",
                inside=default_port,
            )
        else:
            text = say(
                "The panel will choose other ports instead of {inside}: the file does "
                "not set a different one for each member.",
                inside=default_port,
            )
        notes.note_changed(peer.service.name, "ports", text)
    return ()


def published_client_port(service: Service) -> int:
    """Return the client port on the host, or 0 if the file sets none."""
    return _published_port(service, "listen_client_urls", CLIENT_PORT)


def _published_port(service: Service, setting: str, default_port: int) -> int:
    """Return the host port for a listen setting, or 0 if the file sets none."""
    inside = _listen_port(service, setting, default_port)
    if service.networks.is_host:
        return inside
    outside = [port.outside for port in service.ports if port.inside == inside]
    return outside[0] if outside else 0


def _listen_port(service: Service, setting: str, default_port: int) -> int:
    for url in urls_of(service, setting):
        found = _PORT.search(url)
        if found:
            return int(found[1])
    return default_port


def _bind_address(members: Sequence[Peer], notes: ImportNotes) -> str:
    """Return the user's choice, or else the IPv4 address that all ports share.

    Otherwise return all addresses if the file asks for them and has TLS, or loopback.
    """
    found = {address for peer in members for address in _addresses(peer.service)}
    if chosen := notes.bind_address:
        is_same = {address or ANY_ADDRESS for address in found} == {chosen}
        note = notes.note_imported if is_same else notes.note_changed
        for peer in members:
            note(peer.service.name, "ports", _address_note(chosen, notes))
        return chosen
    if not found:
        return LOOPBACK
    only = next(iter(found)) if len(found) == 1 else ""
    if notes.has_tls and found <= {"", ANY_ADDRESS, "::", "[::]"}:
        only = ANY_ADDRESS
    if only and ":" not in only:
        for peer in members:
            notes.note_imported(peer.service.name, "ports", _address_note(only, notes))
        return only
    for peer in members:
        notes.note_changed(peer.service.name, "ports", _loopback_note(notes))
    return LOOPBACK


def _address_note(address: str, notes: ImportNotes) -> Text:
    if notes.capabilities.networks:
        return say("Ports will be published on {address}.", address=address)
    return say("Members listen on {address}.", address=address)


def _loopback_note(notes: ImportNotes) -> Text:
    if notes.has_tls:
        return say(
            "Ports will be published only on {address}: the file does not give all of "
            "them the same IPv4 address.",
            address=LOOPBACK,
        )
    if notes.capabilities.networks:
        return say(
            "Ports will be published only on {address}, not on every address of the "
            "host, because there is no TLS.",
            address=LOOPBACK,
        )
    return say(
        "Members listen only on {address}, not on every address of the host, because "
        "there is no TLS.",
        address=LOOPBACK,
    )


def _addresses(service: Service) -> set[str]:
    if not service.networks.is_host:
        return {port.address for port in service.ports}
    urls = [
        *urls_of(service, "listen_client_urls"),
        *urls_of(service, "listen_peer_urls"),
    ]
    return {_PORT.sub("", url.partition("://")[2]) for url in urls}
