"""Check that the members' ports are free on their addresses, and within reach."""

from collections.abc import Iterable, Iterator, Sequence

from clusters.core.errors import BackendError
from clusters.core.hosts.access import Authentication
from clusters.core.network.engine_address import is_local_url
from clusters.core.network.urls import is_loopback
from clusters.core.observed import ObservedHost, RunState
from clusters.core.preflight import PreflightLevel, PreflightResult
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.drivers.base import Driver
from clusters.engine.job import Backends
from clusters.models import Host


def find_busy_ports(
    spec: ClusterSpec, members: Iterable[MemberSpec], driver: Driver
) -> dict[int, str]:
    """Map the members' ports that cannot be bound on their host to their owners."""
    by_address: dict[str, list[int]] = {}
    for member in members:
        ports = by_address.setdefault(spec.bind_address_of(member), [])
        ports += [member.client_port, member.peer_port]
    return {
        port: owner
        for address, ports in by_address.items()
        for port, owner in driver.busy_ports(address, ports).items()
    }


def require_own_addresses(spec: ClusterSpec, backends: Backends) -> None:
    """Raise BackendError if a host says that it lacks the address of a member."""
    for member in (m for m in spec.peers if not is_loopback(spec.address_of(m))):
        try:
            find_busy_ports(spec, [member], backends.drivers[member.host])
        except BackendError as error:
            if error.code != "address_not_here":
                raise
            advice = say(
                "Make sure that the advertise address of {host} is current. Then "
                "replace {name}, or recover the cluster if it has no quorum.",
                host=member.host,
                name=member.name,
            )
            raise BackendError(error.text, code=error.code, advice=advice) from error


def check_ports(
    spec: ClusterSpec,
    observed_host: ObservedHost,
    backends: Backends,
    members: Sequence[MemberSpec],
) -> Iterator[PreflightResult]:
    """Check the ports of those of the host's `members` that do not run yet."""
    host = observed_host.name
    waiting = [
        member
        for member in members
        if (observed := observed_host.instances.get(spec.instance(member))) is None
        or not observed.belongs_to(backends.installation, spec.name)
        or observed.state != RunState.RUNNING
    ]
    busy = find_busy_ports(spec, waiting, backends.drivers[host])
    for port, holder in sorted(busy.items()):
        yield port_in_use_finding(host, port, holder)
    if waiting and not busy:
        ports = [port for m in waiting for port in (m.client_port, m.peer_port)]
        text = say(
            "Ports {first}-{last} ({count}) are free on {host}.",
            count=len(ports),
            first=min(ports),
            last=max(ports),
            host=host,
        )
        yield PreflightResult(
            code="ports_free", level=PreflightLevel.PASS, text=text, host=host
        )


def port_in_use_finding(host: str, port: int, holder: str) -> PreflightResult:
    return PreflightResult(
        code="port_in_use",
        level=PreflightLevel.BLOCK,
        text=say(
            "Port {port} on {host} is in use: {who}.",
            port=port,
            host=host,
            who=holder or say("another program"),
        ),
        advice=say(
            "Stop that program, or choose other ports. For an import, change them in "
            "the Compose file."
        ),
        host=host,
    )


def check_member_addresses(
    spec: ClusterSpec, observed_host: ObservedHost
) -> Iterator[PreflightResult]:
    """List the published members' addresses, or warn of a loopback out of reach."""
    host = observed_host.name
    for member in spec.on(host):
        if member.published_address:
            text = say(
                "{member} will listen on {client} and {peer} of {host}. The paths to "
                "these ports are checked when the create starts.",
                member=member.name,
                client=spec.endpoint(member),
                peer=spec.peer_endpoint(member),
                host=host,
            )
            yield PreflightResult(
                code="member_address",
                level=PreflightLevel.PASS,
                text=text,
                host=host,
                data={"member": member.name, "address": member.published_address},
            )
    dials_loopback = not spec.is_published and is_loopback(spec.dial_address)
    is_outside = dials_loopback and not observed_host.panel_inside
    if is_outside and (row := _find_remote_tcp_host(host)):
        # Creates on hosts without credentials have never had to accept this.
        is_note = row.authentication == Authentication.ENVIRONMENT
        yield PreflightResult(
            code="loopback_unreachable",
            level=PreflightLevel.NOTE if is_note else PreflightLevel.WARN,
            text=say(
                "The panel connects to {host} over TCP, so it cannot reach members at "
                "{address} of that machine, unless you forward their ports.",
                host=host,
                address=spec.dial_address,
            ),
            advice=say(
                "Set the bind address to an address of that machine, or add the engine "
                "over SSH."
            ),
            host=host,
        )


def _find_remote_tcp_host(name: str) -> Host | None:
    rows = Host.objects.filter(name=name, address__istartswith="tcp://")
    return next((row for row in rows if not is_local_url(row.address)), None)
