"""The connection to the members of an external cluster."""

from collections.abc import Callable

from clusters.core.errors import Unavailable
from clusters.core.etcd.access import MemberAccess
from clusters.core.observed import NOT_REACHABLE, MemberReport
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.etcd.connection import EtcdConnection


class ExternalConnection(EtcdConnection):
    """Calls to members at their confirmed endpoints; others are never dialed."""

    def __init__(
        self, spec: ClusterSpec, access_at: Callable[[str], MemberAccess]
    ) -> None:
        super().__init__(self._access)
        self._spec, self._access_at = spec, access_at

    def probe(self, member: str, timeout: float) -> MemberReport:
        if not self._spec.member(member).external_url:
            return MemberReport(endpoint="", reachable=False, error=NOT_REACHABLE)
        return super().probe(member, timeout)

    def _access(self, member: str) -> MemberAccess:
        if url := self._spec.member(member).external_url:
            return self._access_at(url)
        raise Unavailable(
            say("{name} is not reachable from here.", name=member),
            code="member_not_reachable",
            advice=say("Add an endpoint for this member."),
        )
