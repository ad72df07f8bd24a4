"""Advice on how a Compose file's other services reach the imported cluster."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from clusters.core.clients.locations import ENABLE_HOST_NETWORK
from clusters.core.compose.networks import (
    DEFAULT,
    external_network_name,
    service_network_keys,
)
from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer
from clusters.core.compose.references import MemberReference, ReferenceFinder
from clusters.core.names import instance_name, network_name
from clusters.core.request import ClusterRequest
from clusters.core.spec import ANY_ADDRESS, CLIENT_PORT, LOOPBACK
from clusters.core.text import Text, join_sentences, say

_LEFT_OUT = say("Not imported: it is not a member of the cluster.")
_DEPENDENCY_KEYS = ("depends_on", "links")


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientService:
    """A client service that must join the cluster's network.

    `networks` are the keys of the networks it is already on.
    """

    name: str
    networks: tuple[str, ...]


def note_left_out(others: Iterable[str], notes: ImportNotes) -> None:
    for name in others:
        notes.note_changed(name, "", _LEFT_OUT)


class ClientServices:
    """The non-etcd services of a file, related to the imported cluster."""

    def __init__(
        self,
        document: Mapping[str, object],
        members: Sequence[Peer],
        request: ClusterRequest,
        notes: ImportNotes,
    ) -> None:
        self.document = document
        self.members = members
        self.request = request
        self.notes = notes
        self.network = request.network or network_name(request.name)
        self.finder = ReferenceFinder(members, request.member_aliases)

    def read(
        self, others: Mapping[str, Mapping[str, object]]
    ) -> tuple[ClientService, ...]:
        """Add a note for each service; return those that must join the network."""
        return tuple(
            ClientService(name=name, networks=service_network_keys(body))
            for name, body in others.items()
            if self._must_join(name, body)
        )

    def _must_join(self, name: str, body: Mapping[str, object]) -> bool:
        sharing = self._shared_network_advice(body)
        reference = self.finder.find(body)
        if reference is None and self._shares_network(body):
            reference = self.finder.guess(body)
        if sharing is not None:
            advice, must_join = sharing, False
        elif reference is not None:
            advice, must_join = self._connection_advice(body, reference)
        else:
            note_left_out([name], self.notes)
            return False
        text = say("{left_out} {way}", left_out=_LEFT_OUT, way=advice)
        self.notes.note_changed(name, "", text)
        if must_join and body.get("network_mode"):
            text = say("Remove it: a service has either a mode or networks.")
            self.notes.note_changed(name, "network_mode", text)
        if self.notes.has_tls:
            text = say("It needs a new client certificate from the Security tab.")
            self.notes.note_changed(name, "", text)
        self._note_dependencies(name, body)
        if reference is not None and sharing is None:
            self._note_port(name, reference)
        return must_join

    def _shares_network(self, body: Mapping[str, object]) -> bool:
        """Return whether the service shares a network with a member."""
        if body.get("network_mode"):
            return False
        own = {
            external_network_name(key, self.document) or key
            for key in service_network_keys(body)
        }
        member_networks = [peer.service.networks for peer in self.members]
        return any(own & {*(n.existing + n.own or (DEFAULT,))} for n in member_networks)

    def _shared_network_advice(self, body: Mapping[str, object]) -> Text | None:
        """Return advice for a service that used a member's network namespace."""
        kind, _, name = str(body.get("network_mode") or "").partition(":")
        peer = self.finder.owner(name) if kind in {"service", "container"} else None
        if peer is None or not self.notes.capabilities.containers:
            return None
        return say(
            "It shared the network of {service}: replace this with network_mode: "
            "container:{name}.",
            service=name,
            name=instance_name(self.request.name, peer.name),
        )

    def _connection_advice(
        self, body: Mapping[str, object], reference: MemberReference
    ) -> tuple[Text, bool]:
        """Return how the service connects, and whether it must join the network."""
        advice, must_join = self._direct_advice(body, reference)
        if reference.is_certain:
            return advice, must_join
        caveat = say("The file does not show whether it uses etcd.")
        return say("{unsaid} {way}", unsaid=caveat, way=advice), must_join

    def _direct_advice(
        self, body: Mapping[str, object], reference: MemberReference
    ) -> tuple[Text, bool]:
        if not self.notes.capabilities.networks or body.get("network_mode") == "host":
            text = say(
                "With network_mode: host it reaches the cluster at {url}.",
                url=self._published_url(reference.peer),
            )
            return join_sentences(text, ENABLE_HOST_NETWORK), False
        url = f"{self.notes.scheme}://{self._reachable_name(reference)}:{CLIENT_PORT}"
        known = {
            external_network_name(key, self.document)
            for key in service_network_keys(body)
        }
        if self.request.network and self.request.network in known:
            text = say(
                "It reaches the cluster at {url}, on the network {network}.",
                url=url,
                network=self.network,
            )
            return text, False
        text = say(
            "It reaches the cluster at {url} after it joins the network {network}.",
            url=url,
            network=self.network,
        )
        return text, True

    def _reachable_name(self, reference: MemberReference) -> str:
        """Return the name that the client uses if that stays, else the container's."""
        member = reference.peer.name
        names = member, *self.request.member_aliases.get(member, ())
        stays = reference.name.lower() in {name.lower() for name in names}
        return reference.name if stays else instance_name(self.request.name, member)

    def _published_url(self, peer: Peer) -> Text | str:
        """Return the URL at which the host reaches the member."""
        address = self.request.bind_address
        address = LOOPBACK if address == ANY_ADDRESS else address
        ports = self.request.client_ports
        if not ports:
            return say("a port on {address}", address=address)
        return f"{self.notes.scheme}://{address}:{ports[self.members.index(peer)]}"

    def _note_port(self, name: str, reference: MemberReference) -> None:
        if (
            reference.port in {"", str(CLIENT_PORT)}
            or not self.notes.capabilities.networks
        ):
            return
        text = say(
            "It connects to port {port}, but members serve clients on {inside}.",
            port=reference.port,
            inside=CLIENT_PORT,
        )
        self.notes.note_changed(name, "", text)

    def _note_dependencies(self, name: str, body: Mapping[str, object]) -> None:
        """Note dependencies on members: Compose fails on a missing service."""
        members = {peer.service.name for peer in self.members}
        for key in _DEPENDENCY_KEYS:
            written = body.get(key)
            listed = written if isinstance(written, list | Mapping) else ()
            named = [str(each).partition(":")[0] for each in listed]
            if gone := [each for each in named if each in members]:
                text = say(
                    "Remove {names} from it: the cluster is not a service of this "
                    "file.",
                    names=quote_value(gone),
                )
                self.notes.note_changed(name, key, text)
