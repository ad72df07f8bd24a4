"""The connection to the members of an external cluster."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from clusters.core.errors import Unavailable
from clusters.core.etcd.access import MemberAccess
from clusters.core.external import endpoint_errors as errors
from clusters.core.external.survey import PROXY_ID
from clusters.core.observed import NOT_REACHABLE, MemberReport, PortHolder
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.etcd.connection import EtcdConnection
from clusters.etcd.external import clients
from clusters.etcd.external.survey import DIALS_PER_MEMBER
from clusters.etcd.maintenance import Maintenance
from clusters.etcd.membership import Membership
from clusters.etcd.metrics_page import MetricsPage
from clusters.etcd.snapshots import Snapshots

OTHER_CLUSTER = "another cluster answers"


class ExternalConnection(EtcdConnection):
    """Calls to members at their confirmed endpoints; others are never dialed.

    Each call is made on a connection that has just proved to lead to the intended
    member of the cluster `cluster_id`. Behind a load balancer, new connections are
    opened until one reaches that member.
    """

    def __init__(
        self,
        spec: ClusterSpec,
        access_at: Callable[[str], MemberAccess],
        cluster_id: int = 0,
    ) -> None:
        super().__init__(self._access)
        self._spec, self._access_at, self._cluster_id = spec, access_at, cluster_id
        self._dials = DIALS_PER_MEMBER * len(spec.members)

    def probe(self, member: str, timeout: float) -> MemberReport:
        from clusters.etcd.external.probe import probe_endpoint

        if not self._spec.member(member).external_url:
            return MemberReport(endpoint="", reachable=False, error=NOT_REACHABLE)
        access, member_id = self._access(member), self._member_id(member)
        missing = MemberReport(endpoint=access.client.address, reachable=False)
        failures_left = self._tolerated_failures(member)
        failure = replace(missing, error=NOT_REACHABLE)
        for dial in range(self._dials):
            skips = self._skips_diagnosis(dial, failures_left)
            answer = probe_endpoint(
                access, timeout, self._cluster_id, skip_diagnosis=skips
            )
            if answer.problem and answer.problem.code == errors.OTHER_CLUSTER:
                holder = PortHolder.ETCD
                return replace(missing, error=OTHER_CLUSTER, port_holder=holder)
            if not answer.report.reachable and failures_left:
                failures_left -= 1
                if not skips:
                    failure = answer.report
            elif not member_id or answer.report.member_id in {0, member_id}:
                return answer.report
        return failure

    def scrape(self, member: str, seconds: float, member_id: int = 0) -> MetricsPage:
        return super().scrape(member, seconds, member_id or self._member_id(member))

    def snapshots(self, member: str) -> Snapshots:
        return clients.VerifiedSnapshots(
            self._access(member), partial(self._open, member)
        )

    def maintenance(self, member: str) -> Maintenance:
        is_proxy = self._is_proxy(member)
        kind = clients.ProxyMaintenance if is_proxy else clients.VerifiedMaintenance
        return kind(self._access(member), partial(self._open, member))

    def membership(self, member: str) -> Membership:
        access = self._access(member)
        if self._is_proxy(member):
            raise errors.needs_member_error(access.client.url)
        return clients.VerifiedMembership(access, partial(self._open, member))

    def _open(self, member: str) -> Any:
        from clusters.etcd.external.verification import open_verified

        access = self._access(member)
        failures_left, client = self._tolerated_failures(member), None
        failure = errors.wrong_member_error(access.client.url, member)
        for dial in range(self._dials):
            skips = self._skips_diagnosis(dial, failures_left)
            try:
                client = open_verified(
                    access,
                    self._cluster_id,
                    self._member_id(member),
                    skip_diagnosis=skips,
                )
            except Unavailable as error:
                if (failures_left := failures_left - 1) < 0:
                    raise
                if not skips:
                    failure = error
            if client is not None:
                return client
        raise failure

    def _skips_diagnosis(self, dial: int, failures_left: int) -> bool:
        """After half of the dials, the failing member is probably the intended one."""
        return failures_left > 0 and dial < self._dials // 2

    def _tolerated_failures(self, member: str) -> int:
        """Return how many dials may fail because a balancer chose a dead member."""
        url = self._spec.member(member).external_url
        return 2 * (sum(other.external_url == url for other in self._spec.members) - 1)

    def _member_id(self, member: str) -> int:
        return int(self._spec.member(member).etcd_id, 16)

    def _is_proxy(self, member: str) -> bool:
        return self._spec.member(member).etcd_id == PROXY_ID

    def _access(self, member: str) -> MemberAccess:
        if url := self._spec.member(member).external_url:
            return self._access_at(url)
        raise Unavailable(
            say("{name} is not reachable from here.", name=member),
            code="member_not_reachable",
            advice=say("Add an endpoint for this member."),
        )
