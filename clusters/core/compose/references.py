"""Detection of the member that another Compose service connects to."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from clusters.core.compose.cluster_settings import published_client_port
from clusters.core.compose.peers import Peer
from clusters.core.compose.variables import interpolate
from clusters.core.compose.volumes import is_file, parse_mount

# Keys in which a service may name a member.
_REFERENCE_KEYS = (
    "environment",
    "command",
    "entrypoint",
    "healthcheck",
    "depends_on",
    "links",
)
_EXTERNAL_CONFIG_KEYS = ("build", "env_file", "configs")
# A full name and its port: `etcd` matches neither `my-etcd` nor `etcd.example.test`.
_NAME = re.compile(
    r"(?<![\w.-])(?P<name>[\w.-]*\w)(?![\w-])(?::(?P<port>\d{1,5})(?!\d))?"
)
_LOCAL = re.compile(r"(?:127\.0\.0\.1|localhost):(?P<port>\d{1,5})(?!\d)")
_DOCKER_HOST = re.compile(r"host\.docker\.internal:(?P<port>\d{1,5})(?!\d)")


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberReference:
    """A reference to a member, with the host name and port used.

    `is_certain` is false if the reference is only a guess.
    """

    peer: Peer
    name: str
    port: str = ""
    is_certain: bool = True


class ReferenceFinder:
    """Index of a file's members by all their names and published ports."""

    def __init__(
        self, members: Sequence[Peer], aliases: Mapping[str, Sequence[str]]
    ) -> None:
        self._first = members[0]
        # DNS names are case-insensitive.
        self._owners = {
            name.lower(): peer
            for peer in reversed(members)
            for name in (*peer.service.names, *aliases.get(peer.name, ()))
        }
        self._published = {
            str(published_client_port(peer.service)): peer for peer in members
        }

    def owner(self, name: str) -> Peer | None:
        return self._owners.get(name.lower())

    def find(self, body: Mapping[str, object]) -> MemberReference | None:
        """Return the first member the service names, preferring one with a port."""
        strings = [
            interpolate(word).text
            for key in _REFERENCE_KEYS
            for word in _strings(body.get(key))
        ]
        found = [
            match
            for word in strings
            for match in _NAME.finditer(word)
            if match["name"].lower() in self._owners
        ]
        if found:
            match = min(found, key=lambda match: not match["port"])
            peer, port = self._owners[match["name"].lower()], match["port"] or ""
            return MemberReference(peer=peer, name=match["name"], port=port)
        pattern = _LOCAL if body.get("network_mode") == "host" else _DOCKER_HOST
        for endpoint in (found for word in strings for found in pattern.finditer(word)):
            if owner := self._published.get(endpoint["port"]):
                return MemberReference(peer=owner, name=owner.service.name)
        if "etcd" in str(body.get("image")):  # a key browser is configured in its UI
            return MemberReference(peer=self._first, name=self._first.service.name)
        return None

    def guess(self, body: Mapping[str, object]) -> MemberReference | None:
        """Guess a member for a service configured in its own code or in a file."""
        volumes = body.get("volumes")
        mounted = volumes if isinstance(volumes, list) else ()
        files = [entry for entry in mounted if is_file(parse_mount(entry)[1])]
        if not files and not any(body.get(key) for key in _EXTERNAL_CONFIG_KEYS):
            return None
        first = self._first
        return MemberReference(peer=first, name=first.service.name, is_certain=False)


def _strings(written: object) -> Iterator[str]:
    """Yield every string in a value, including mapping keys."""
    match written:
        case None:
            return
        case Mapping():
            for key, value in written.items():
                yield str(key)
                yield from _strings(value)
        case list():
            for value in written:
                yield from _strings(value)
        case _:
            yield str(written)
