"""Fake discovery store and DNS resolver for tests."""

from clusters.core.discovery.dns import ObservedZone, Zone
from clusters.core.discovery_config import (
    ObservedStore,
    ObservedToken,
    Registration,
    SrvRecord,
)
from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import say
from clusters.etcd.fake_client import call_fake


class MemoryRegistry:
    """Fake store that acts as a v2 store, a v3 store and the public service.

    `service` is the URL prefix of new tokens. A path may also be a full URL or a bare
    token.
    """

    def __init__(self, socket_path: str, service: str = "http://pretended") -> None:
        self._socket_path = socket_path
        self._service = service.rstrip("/")

    def probe(self) -> ObservedStore:
        return ObservedStore(**call_fake(self._socket_path, "registry_probe"))

    def inspect(self, path: str) -> ObservedToken | None:
        """Return the token's current state, or None if it does not exist."""
        result = call_fake(self._socket_path, "registry_look", path)
        if result is None:
            return None
        registrations = tuple(
            Registration(**{**entry, "peer_urls": tuple(entry["peer_urls"])})
            for entry in result["registrations"]
        )
        return ObservedToken(size=result["size"], registrations=registrations)

    def write_size(self, path: str, size: int) -> None:
        """Set the token's cluster size; never overwrite a different one."""
        call_fake(self._socket_path, "registry_write_size", path, str(size))

    def delete_token(self, path: str) -> None:
        call_fake(self._socket_path, "registry_forget", path)

    def create_token(self, size: int) -> str:
        """Return the URL of a new token, as the public service does."""
        return f"{self._service}{call_fake(self._socket_path, 'registry_new', size)}"


class MemoryResolver:
    """Fake name servers with the interface of `Resolver`."""

    def __init__(self, socket_path: str, name_servers: tuple[str, ...] = ()) -> None:
        self._socket_path = socket_path
        self._name_servers = name_servers

    def inspect(self, zone: Zone) -> dict[str, ObservedZone]:
        """Return each server's view of the zone; raise Unavailable if all fail."""
        results = {
            server: self._query_server(server, zone)
            for server in self._name_servers or ("own",)
        }
        failed = [result for result in results.values() if result.code]
        if len(failed) == len(results):
            raise Unavailable(failed[0].why, code=failed[0].code)
        return results

    def _query_server(self, server: str, zone: Zone) -> ObservedZone:
        try:
            lines = call_fake(self._socket_path, "dns_look", server)
        except BackendError:
            reason = say("The name server {server} does not answer.", server=server)
            return ObservedZone(code="dns_unreachable", why=reason)
        return parse_zone(zone, lines)


def parse_zone(zone: Zone, lines: list[str]) -> ObservedZone:
    """Extract the zone's SRV and A records from zone file lines."""
    records = [line.split() for line in lines]
    names = (zone.server_name, zone.other_scheme_name, zone.client_name)
    srv = {name: _parse_srv_records(name, records) for name in names}
    targets = [record.target for record in srv[zone.server_name]]
    hosts = dict.fromkeys([*(member.fqdn for member in zone.members), *targets])
    return ObservedZone(
        srv=srv,
        addresses={
            host: tuple(
                r[-1] for r in records if r[3] == "A" and _normalize_name(r[0]) == host
            )
            for host in hosts
        },
    )


def _parse_srv_records(name: str, records: list[list[str]]) -> tuple[SrvRecord, ...]:
    """Parse records of the form NAME TTL IN SRV PRIORITY WEIGHT PORT TARGET."""
    return tuple(
        SrvRecord(
            name=name,
            target=_normalize_name(record[7]),
            port=int(record[6]),
            priority=int(record[4]),
            weight=int(record[5]),
        )
        for record in records
        if record[3] == "SRV" and _normalize_name(record[0]) == name
    )


def _normalize_name(name: str) -> str:
    return name.lower().removesuffix(".")
