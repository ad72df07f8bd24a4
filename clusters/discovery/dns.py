"""DNS client that queries each name server for a cluster's SRV and A records."""

import ipaddress
import time
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

import dns.exception
import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.rdata
import dns.rdatatype
import dns.resolver
from dns.rdtypes.IN.A import A
from dns.rdtypes.IN.SRV import SRV

from clusters.core.discovery.dns import DNS_PORT, ObservedZone, Zone
from clusters.core.discovery_config import SrvRecord
from clusters.core.errors import Unavailable
from clusters.core.text import quote, say

# The UDP payload size that etcd's resolver advertises; longer answers use TCP.
_UDP_SIZE = 1232
# Limits per server: total seconds, records per name, aliases per name.
_MAX_SECONDS = 20.0
_MAX_RECORDS = 64
_MAX_ALIASES = 8
_VALID_RCODES = frozenset({dns.rcode.NOERROR, dns.rcode.NXDOMAIN})
_NO_EDNS_RCODES = frozenset({dns.rcode.FORMERR, dns.rcode.NOTIMP})

_UNREACHABLE_ADVICE = say("Check its address and that port 53 is open for UDP and TCP.")
_FAILED_ADVICE = say("Check that it serves this domain or forwards queries for it.")


class Resolver:
    """Queries the given name servers, or the system's if none are given.

    Nothing is cached. A server is "ADDRESS" or "ADDRESS:PORT".
    """

    def __init__(
        self, name_servers: tuple[str, ...] = (), timeout: float = 2.0
    ) -> None:
        self._name_servers = name_servers
        self._timeout = timeout

    def inspect(self, zone: Zone) -> dict[str, ObservedZone]:
        """Query all servers in parallel and return each one's view of the zone.

        The result of a server that failed has an error code. Raises Unavailable if all
        of them fail.
        """
        servers = self._name_servers or _get_system_name_servers()
        with ThreadPoolExecutor(max_workers=len(servers)) as pool:
            results = list(
                pool.map(lambda server: self._query_server(server, zone), servers)
            )
        failed = [result for result in results if result.code]
        if len(failed) == len(results):
            first = failed[0]
            raise Unavailable(first.why, code=first.code, advice=first.advice)
        return dict(zip(servers, results, strict=True))

    def _query_server(self, server: str, zone: Zone) -> ObservedZone:
        lookup = _ServerLookup(server, self._timeout)
        try:
            return lookup.query_zone(zone)
        except dns.exception.Timeout:
            return _timeout_result(server, lookup.seconds)
        except (dns.exception.DNSException, OSError, EOFError) as error:
            return _error_result(server, error)


@dataclass
class _ServerLookup:
    """The queries to one name server during one check, and the names it refused."""

    server: str
    timeout: float
    refused: dict[str, str] = field(default_factory=dict)
    started: float = field(default_factory=time.monotonic)

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.started

    def query_zone(self, zone: Zone) -> ObservedZone:
        peers = self.srv_records(zone.server_name)
        if zone.server_name in self.refused:
            return _refused_result(self.server, zone.server_name, self.refused)
        srv = {
            zone.server_name: peers,
            zone.other_scheme_name: self.srv_records(zone.other_scheme_name),
            zone.client_name: self.srv_records(zone.client_name),
        }
        targets = (*peers, *srv[zone.other_scheme_name])
        names = [
            *(m.fqdn for m in zone.members),
            *(record.target for record in targets),
        ]
        addresses = {name: self.addresses(name) for name in dict.fromkeys(names)}
        return ObservedZone(srv=srv, addresses=addresses, refused=self.refused)

    def srv_records(self, name: str) -> tuple[SrvRecord, ...]:
        """Return a name's SRV records, sorted so that answer order is irrelevant."""
        found = (
            SrvRecord(
                name=name,
                target=_normalize_name(data.target),
                port=data.port,
                priority=data.priority,
                weight=data.weight,
            )
            for data in self._records(name, dns.rdatatype.SRV)
            if isinstance(data, SRV)
        )
        ordered = sorted(found, key=lambda r: (r.target, r.port, r.priority, r.weight))
        return tuple(ordered[:_MAX_RECORDS])

    def addresses(self, name: str) -> tuple[str, ...]:
        found = (
            data.address
            for data in self._records(name, dns.rdatatype.A)
            if isinstance(data, A)
        )
        return tuple(sorted(found, key=ipaddress.IPv4Address)[:_MAX_RECORDS])

    def _records(
        self, name: str, kind: dns.rdatatype.RdataType
    ) -> Iterable[dns.rdata.Rdata]:
        """Return a name's records, following CNAMEs.

        A non-recursive server returns only the next alias in the chain.
        """
        query_name = dns.name.from_text(name)
        for _ in range(_MAX_ALIASES):
            response = self._exchange(query_name, kind)
            if response.rcode() not in _VALID_RCODES:
                self.refused[name] = dns.rcode.to_text(response.rcode())
                return ()
            chain = response.resolve_chaining()
            if chain.answer is not None:
                return chain.answer
            if not chain.cnames:
                return ()
            query_name = chain.canonical_name
        return ()

    def _exchange(
        self, name: dns.name.Name, kind: dns.rdatatype.RdataType
    ) -> dns.message.QueryMessage:
        query = dns.message.make_query(name, kind, use_edns=0, payload=_UDP_SIZE)
        response = self._send(query)
        if response.rcode() in _NO_EDNS_RCODES:  # no EDNS
            response = self._send(dns.message.make_query(name, kind))
        return response

    def _send(self, query: dns.message.QueryMessage) -> dns.message.QueryMessage:
        try:
            return self._send_once(query)
        except dns.exception.Timeout:  # UDP packets can be lost
            return self._send_once(query)

    def _send_once(self, query: dns.message.QueryMessage) -> dns.message.QueryMessage:
        address, port = _split_host_port(self.server)
        remaining = max(_MAX_SECONDS - self.seconds, 0.0)
        response, _ = dns.query.udp_with_fallback(
            query, address, min(self.timeout, remaining), port, ignore_unexpected=True
        )
        if not isinstance(response, dns.message.QueryMessage):
            raise dns.exception.FormError
        return response


def _get_system_name_servers() -> tuple[str, ...]:
    """Return the name servers currently configured on this machine."""
    try:
        found = dns.resolver.Resolver().nameservers
    except (dns.exception.DNSException, OSError) as error:
        raise Unavailable(
            say(
                "No name server is configured on this machine: {words}",
                words=quote(str(error)),
            ),
            code="dns_unreachable",
            advice=say("Enter one, or add one to /etc/resolv.conf."),
        ) from error
    return tuple(dict.fromkeys(str(server) for server in found))


def _split_host_port(server: str) -> tuple[str, int]:
    """Split "ADDRESS[:PORT]"; an IPv6 address with a port is in brackets."""
    address, colon, port = server.rpartition(":")
    if not colon or (":" in address and not address.endswith("]")):
        return server.strip("[]"), DNS_PORT
    return address.strip("[]"), int(port)


def _normalize_name(name: dns.name.Name) -> str:
    return name.to_text(omit_final_dot=True).lower()


def _timeout_result(server: str, seconds: float) -> ObservedZone:
    return ObservedZone(
        code="dns_unreachable",
        why=say(
            "The name server {server} does not answer within {seconds} s.",
            server=server,
            seconds=round(seconds, 1),
        ),
        advice=_UNREACHABLE_ADVICE,
    )


def _error_result(server: str, error: Exception) -> ObservedZone:
    """Describe a network error or invalid answer; etcd would try the next server."""
    is_network = isinstance(error, OSError)
    return ObservedZone(
        code="dns_unreachable" if is_network else "dns_failed",
        why=say(
            "The name server {server} sent an invalid answer: {words}",
            server=server,
            words=quote(str(error) or type(error).__name__, 200),
        ),
        advice=_UNREACHABLE_ADVICE if is_network else _FAILED_ADVICE,
    )


def _refused_result(server: str, name: str, refused: Mapping[str, str]) -> ObservedZone:
    return ObservedZone(
        code="dns_failed",
        why=say(
            "The name server {server} answered {word} for {name}.",
            server=server,
            word=refused[name],
            name=name,
        ),
        advice=_FAILED_ADVICE,
    )
