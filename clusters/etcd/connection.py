"""The connection to the members of one etcd cluster, independent of their hosts."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Literal

from clusters.core.errors import BackendError
from clusters.core.etcd.access import MemberAccess, Trust, Tunnel
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.members.stalled_join import JoinState
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.observed import NO_FORWARDING, NO_TUNNEL, ListedMember, MemberReport
from clusters.etcd import joining, peers
from clusters.etcd.auth_detection import probe_auth_enabled
from clusters.etcd.auth_store import AuthStore, EtcdAuthStore
from clusters.etcd.certificates import read_served_certificate
from clusters.etcd.channels import ChannelPool
from clusters.etcd.maintenance import EtcdMaintenance, Maintenance
from clusters.etcd.membership import EtcdMembership, Membership
from clusters.etcd.metrics_page import MetricsPage, read_metrics
from clusters.etcd.probe_failures import are_silent
from clusters.etcd.snapshots import EtcdSnapshots, Snapshots
from clusters.etcd.status import probe
from clusters.etcd.trust import trust_for
from clusters.etcd.unauthenticated import query_peer_port

_LOGIN_SECONDS = 5.0
_PEER_SECONDS = 0.5
_TUNNEL_SECONDS = 0.5
_ROUTE_SECONDS = 10.0

Port = Literal["client", "peer"]


class Connection(ABC):
    """Calls to the members of one cluster, each addressed by its name.

    `access` returns a member's endpoints and credentials. It is called on each use,
    because a worker in a container dials members by name once it is on their network.
    """

    def __init__(self, access: Callable[[str], MemberAccess]) -> None:
        self.access = access

    def probe_all(
        self, members: Sequence[str], timeout: float
    ) -> dict[str, MemberReport]:
        """Probe the members concurrently, each with its own timeout."""
        if len(members) <= 1:
            return {member: self.probe(member, timeout) for member in members}
        with ThreadPoolExecutor(max_workers=len(members)) as threads:
            reports = threads.map(lambda member: self.probe(member, timeout), members)
            return dict(zip(members, reports, strict=True))

    def confirm(
        self,
        member: str,
        timeout: float,
        expected: MemberReport,  # noqa: ARG002
    ) -> MemberReport:
        """Return `expected` if the member still matches it, or else another report."""
        return self.probe(member, timeout)

    def are_frozen(self, members: Sequence[str], seconds: float) -> bool:  # noqa: ARG002
        """Return True if no port of these members responds, and False if unsure."""
        return False

    def list_local_members(
        self,
        member: str,  # noqa: ARG002
        seconds: float,  # noqa: ARG002
    ) -> tuple[ListedMember, ...]:
        """Return the list on a member's peer port, which needs no quorum; or none."""
        return ()

    def probe_join(self, member: str, member_id: int) -> JoinState:
        """Return how far a new member has come; never raise."""
        return joining.probe_join(
            self.access(member),
            member_id,
            lambda: self.list_local_members(member, _PEER_SECONDS),
        )

    def check_route(self, member: str) -> None:
        """Raise BackendError if the member needs a tunnel that its host refuses.

        The member need not exist yet.
        """
        if (tunnel := self.access(member).client.tunnel) is None:
            return
        try:
            tunnel.check(_ROUTE_SECONDS)
        except BackendError as error:
            if error.code != "forward_failed":
                raise

    def scrape(
        self,
        member: str,
        seconds: float,
        member_id: int = 0,  # noqa: ARG002
    ) -> MetricsPage:
        """Return what `metrics` does, with the reason for a failure.

        A metrics URL must serve the page of `member_id`.
        """
        text = self.metrics(member, seconds)
        return MetricsPage(text, None if text else ScrapeProblem.NO_RESPONSE)

    @abstractmethod
    def probe(self, member: str, timeout: float) -> MemberReport:
        """Return the member's status and member list; never raise."""

    @abstractmethod
    def probe_proxy(self, member: str, timeout: float) -> bool | None:
        """Return True for a v2 proxy, False for a member and None for no response."""

    @abstractmethod
    def await_peer_answer(self, member: str, seconds: float) -> bool:
        """Return whether the member's peer port responds in time; never raise."""

    @abstractmethod
    def served_certificate(self, member: str, port: Port, seconds: float) -> str:
        """Return the PEM leaf that the port presents, even if expired or untrusted.

        Any CAs that it sends follow. Returns "" if it presents none or cannot be
        reached; never raises.
        """

    @abstractmethod
    def metrics(self, member: str, seconds: float) -> str:
        """Return the member's Prometheus metrics, or "" on any failure."""

    @abstractmethod
    def try_login(self, member: str, login: EtcdLogin) -> None:
        """Raise BackendError unless etcd accepts the user and it has the root role."""

    @abstractmethod
    def auth_store(self, member: str) -> AuthStore:
        """Return a client that reads and changes users and roles."""

    @abstractmethod
    def membership(self, member: str) -> Membership:
        """Return a client that changes the member list through this member."""

    @abstractmethod
    def maintenance(self, member: str) -> Maintenance:
        """Return a client for compaction, defragmentation, alarms and downgrades."""

    @abstractmethod
    def snapshots(self, member: str) -> Snapshots:
        """Return a client that streams and hashes the member's database."""


class EtcdConnection(Connection):
    """A connection to real members, over gRPC and HTTP.

    With `channels`, it serves one round of probes, by one of two methods. `probe`
    reuses open channels, and asks only the first serving member for the member list.
    `probe_all` asks each member over a new channel, which replaces the open one.
    Without `channels`, each call dials.
    """

    def __init__(
        self, access: Callable[[str], MemberAccess], channels: ChannelPool | None = None
    ) -> None:
        super().__init__(access)
        self._channels = channels
        self._previous: MemberReport | None = None
        self._redials = False

    def probe_all(
        self, members: Sequence[str], timeout: float
    ) -> dict[str, MemberReport]:
        self._redials = True
        return super().probe_all(members, timeout)

    def probe(self, member: str, timeout: float) -> MemberReport:
        return self.confirm(member, timeout, None)

    def confirm(
        self, member: str, timeout: float, expected: MemberReport | None
    ) -> MemberReport:
        access = self.access(member)
        address, login, trust = client_arguments(access)
        if self._channels is None:
            report = probe(address, timeout, login, trust)
        elif self._redials:
            report = self._channels.probe(address, timeout, login, trust, redials=True)
        else:
            report = self._channels.probe(
                address, timeout, login, trust, self._previous, expected=expected
            )
            self._previous = report if report.serves else None
        if report is expected:
            return report
        if access.client.tunnel is not None:
            report = replace(report, endpoint=access.client.address)
            if not report.reachable:
                return _with_tunnel_failure(report, access.client.tunnel)
        if report.wants_login and not report.cluster_id:
            return _with_member_list(report, access)
        is_admitted = report.reachable and not report.wants_login
        if trust and trust.cert and is_admitted:
            is_on = probe_auth_enabled(report, address, timeout, trust)
            return replace(report, wants_login=is_on, is_authenticated=is_on)
        return report

    def are_frozen(self, members: Sequence[str], seconds: float) -> bool:
        ports = [p for one in map(self.access, members) for p in (one.client, one.peer)]
        direct = [(p.host, p.port) for p in ports if p and p.tunnel is None]
        # A tunnel accepts connections even if the machine does not.
        return len(direct) == len(ports) and are_silent(direct, seconds)

    def probe_proxy(self, member: str, timeout: float) -> bool | None:
        address, _, trust = client_arguments(self.access(member))
        return peers.probe_proxy(address, timeout, trust)

    def list_local_members(
        self, member: str, seconds: float
    ) -> tuple[ListedMember, ...]:
        access = self.access(member)
        if access.peer is None:
            return ()
        trust = trust_for(access, access.peer)
        return query_peer_port(access.peer.dial_address, seconds, trust)[1]

    def await_peer_answer(self, member: str, seconds: float) -> bool:
        access = self.access(member)
        return access.peer is not None and peers.await_peer_answer(
            access.peer.dial_address, seconds, trust_for(access, access.peer)
        )

    def served_certificate(self, member: str, port: Port, seconds: float) -> str:
        access = self.access(member)
        endpoint = access.client if port == "client" else access.peer
        if endpoint is None:
            return ""
        host = endpoint.dial_address.rpartition(":")[0]
        trust = trust_for(access, endpoint)
        return read_served_certificate(host, endpoint.port, seconds, trust)

    def metrics(self, member: str, seconds: float) -> str:
        return self.scrape(member, seconds).text

    def scrape(self, member: str, seconds: float, member_id: int = 0) -> MetricsPage:
        return read_metrics(self.access(member), seconds, member_id)

    def try_login(self, member: str, login: EtcdLogin) -> None:
        from clusters.etcd.auth import try_login

        address, _, trust = client_arguments(self.access(member))
        try_login(address, login, _LOGIN_SECONDS, trust)

    def auth_store(self, member: str) -> AuthStore:
        return EtcdAuthStore(*client_arguments(self.access(member)))

    def membership(self, member: str) -> Membership:
        return EtcdMembership(*client_arguments(self.access(member)))

    def maintenance(self, member: str) -> Maintenance:
        return EtcdMaintenance(*client_arguments(self.access(member)))

    def snapshots(self, member: str) -> Snapshots:
        return EtcdSnapshots(*client_arguments(self.access(member)))


def client_arguments(
    access: MemberAccess,
) -> tuple[str, EtcdLogin | None, Trust | None]:
    """Return the address to dial, the login and the TLS settings of the client port."""
    client = access.client
    return client.dial_address, access.credentials.login, trust_for(access, client)


def _with_tunnel_failure(report: MemberReport, tunnel: Tunnel) -> MemberReport:
    """Replace the error of a failed probe if the probe never reached the member."""
    try:
        tunnel.check(_TUNNEL_SECONDS)
    except BackendError as error:
        if error.code != "forward_failed":
            is_disabled = error.code == "forwarding_disabled"
            return replace(report, error=NO_FORWARDING if is_disabled else NO_TUNNEL)
        is_refused = "refused" in str(error).lower()
        failure = "connection refused" if is_refused else "unavailable"
        return replace(report, error=failure)
    return report


def _with_member_list(report: MemberReport, access: MemberAccess) -> MemberReport:
    """Add the cluster ID and member list from the unauthenticated peer port."""
    if access.peer is None:
        return report
    trust = trust_for(access, access.peer)
    cluster_id, members = query_peer_port(
        access.peer.dial_address, _PEER_SECONDS, trust
    )
    if report.member_id not in {listed.id for listed in members}:
        return report  # the peer port belongs to another cluster
    return replace(report, cluster_id=cluster_id, members=members)
