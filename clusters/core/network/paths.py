"""Network paths between machines, and the explanation of a blocked one."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from ipaddress import IPv4Address, IPv4Network

from clusters.core.etcd.access import Endpoint
from clusters.core.preflight import PreflightLevel, PreflightResult
from clusters.core.text import Text, say


class Blockage(StrEnum):
    """The way in which a TCP connection failed."""

    REFUSED = "refused"
    NO_ROUTE = "no_route"
    TIMEOUT = "timeout"

    @property
    def text(self) -> Text:
        match self:
            case Blockage.REFUSED:
                return say("the connection is refused")
            case Blockage.NO_ROUTE:
                return say("there is no route to it, or a firewall rejects it")
            case Blockage.TIMEOUT:
                return say("the connection timed out")


@dataclass(frozen=True, kw_only=True, slots=True)
class NetworkPath:
    """A connection from the host `source`, or from the panel if that is empty.

    `target` is the host or discovery store that has the `endpoint`.
    """

    source: str
    target: str
    endpoint: Endpoint


def blocked_path_finding(
    path: NetworkPath, blockage: Blockage, source_address: str, *, in_containers: bool
) -> PreflightResult:
    """Name a blocked path and the firewall rule that would open it."""
    advice = say(
        "Allow TCP port {port} on {target} from {source} in every firewall between "
        "them, and check that {address} is the right address for {target}.",
        port=path.endpoint.port,
        target=path.target,
        source=source_address or say("the panel's machine"),
        address=path.endpoint.host,
    )
    if in_containers:
        advice = say(
            "{advice} With iptables, rules for published ports are in the chain "
            "DOCKER-USER, which sees them as 2379 and 2380; members on one machine "
            "also pass through INPUT.",
            advice=advice,
        )
    else:
        rule = (
            f"rule family=ipv4 source address={source_address or 'PANEL_ADDRESS'} "
            f"port port={path.endpoint.port} protocol=tcp accept"
        )
        advice = say(
            "{advice} With firewalld, run this there, and again with --permanent: "
            "{command}",
            advice=advice,
            command=f"sudo firewall-cmd --add-rich-rule='{rule}'",
        )
    return PreflightResult(
        code="path_blocked",
        level=PreflightLevel.BLOCK,
        text=_cannot_reach(path, blockage.text),
        advice=advice,
        host=path.source,
    )


def covered_address_finding(
    path: NetworkPath, host: str, subnet: str, address: str
) -> PreflightResult:
    """Explain a path that is blocked because a subnet on `host` covers one end."""
    reason = say(
        "a Docker network on {host} uses the subnet {subnet}, which covers {address}",
        host=host,
        subnet=subnet,
        address=address,
    )
    return PreflightResult(
        code="subnet_covers_machine",
        level=PreflightLevel.BLOCK,
        text=_cannot_reach(path, reason),
        advice=say(
            "Remove that network on {host} (docker network ls), and set "
            "default-address-pools and bip in its daemon.json to ranges that no "
            "machine uses.",
            host=host,
        ),
        host=host,
    )


def covering_subnet(subnets: Iterable[str], addresses: Iterable[str]) -> str:
    """Return the first IPv4 subnet that contains one of the addresses, or ""."""
    wanted = [IPv4Address(address) for address in addresses if address]
    networks = (IPv4Network(s, strict=False) for s in subnets if s and ":" not in s)
    return next((str(n) for n in networks if any(a in n for a in wanted)), "")


def _cannot_reach(path: NetworkPath, reason: Text) -> Text:
    return say(
        "{source} cannot reach {target} at {endpoint}: {reason}.",
        source=path.source or say("The panel"),
        target=path.target,
        endpoint=path.endpoint.address,
        reason=reason,
    )
