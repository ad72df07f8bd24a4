"""Detect CAs that were rotated after the panel's database was backed up.

A rotation recreates no instance, so the labels on the hosts do not show it.
"""

from collections.abc import Collection, Iterator

from django.db.models import Q

from clusters.core.etcd.access import Credentials
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.health import unknown_cas
from clusters.core.health.status import MemberStatus
from clusters.core.observed import MemberReport
from clusters.core.outcome import Failed
from clusters.core.spec import ClusterSpec
from clusters.engine import wiring
from clusters.engine.health.results import CheckResult
from clusters.engine.health.threads import network_call
from clusters.models import Cluster, DroppedAuthority, Host

FAILURE = Failed(
    code=unknown_cas.CODE, why=unknown_cas.CAUSE, advice=unknown_cas.ADVICE
)

_HANDSHAKE_SECONDS = 2.0
_SYMPTOMS = {TlsFailure.UNKNOWN_AUTHORITY, TlsFailure.REFUSED}


def has_unknown_cas(
    cluster: Cluster, spec: ClusterSpec, running: Collection[str]
) -> bool:
    """Return whether all running members that answer have an unknown issuer.

    If only some do, their files are damaged, and a restart writes them again.
    """
    from clusters.pki.inspection import is_issued_by

    has_answer = False
    for served in _served_certificates(cluster, spec, running):
        if any(is_issued_by(served, ca) for ca in _known_issuers(cluster, spec)):
            return False
        has_answer = True
    return has_answer


def explain_refusals(
    result: CheckResult, spec: ClusterSpec, reports: Collection[MemberReport]
) -> CheckResult:
    """Report the cluster as unknown if the panel lacks the CAs of its members."""
    errors = {report.error for report in reports}
    if errors.isdisjoint(_SYMPTOMS) or any(report.reachable for report in reports):
        return result
    running = [
        str(member.member)
        for member in result.members
        if member.status == MemberStatus.UNREACHABLE
    ]
    if has_unknown_cas(result.cluster, spec, running):
        result.observation.status = unknown_cas.SUMMARY.state.value
        result.observation.facts |= unknown_cas.SUMMARY.as_json() | {"brief": None}
    return result


def _served_certificates(
    cluster: Cluster, spec: ClusterSpec, running: Collection[str]
) -> Iterator[str]:
    hosts = Host.objects.select_related("observation").filter(name__in=spec.hosts)
    etcd = wiring.connection_for(
        spec,
        {host.name: host for host in hosts},
        Credentials(),
        authorities=tuple(cluster.authorities.all()),
    )
    for member in spec.peers:
        if member.name not in running or not spec.tls_of(member).has_certificates:
            continue
        with network_call():
            served = etcd.served_certificate(member.name, "client", _HANDSHAKE_SECONDS)
        if served:
            yield served


def _known_issuers(cluster: Cluster, spec: ClusterSpec) -> Iterator[str]:
    """Yield the client CAs that this database has used for members' certificates."""
    has_signed = Q(member_certificates__isnull=False) | Q(generation=spec.tls.issuer)
    own = cluster.authorities.filter(has_signed).distinct()
    yield from own.values_list("client_certificate", flat=True)
    # A member whose host was unreachable has missed their replacement.
    yield from DroppedAuthority.objects.values_list("client_certificate", flat=True)
