"""Detect CAs that were rotated after the panel's database was backed up.

A rotation recreates no instance, so the labels on the hosts do not show it.
"""

from collections.abc import Collection, Iterator
from contextlib import suppress

from django.db.models import Q

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Credentials
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.health import unknown_cas
from clusters.core.health.status import FROZEN, MemberStatus
from clusters.core.observed import MemberReport, RunState
from clusters.core.outcome import Failed
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.tls.files import CLIENT_CA_FILE, SERVER_FILE
from clusters.engine import wiring
from clusters.engine.health.results import CheckResult
from clusters.engine.health.threads import network_call
from clusters.engine.hosts.inventory import Inventory
from clusters.models import Cluster, DroppedAuthority, Host, Observation

FAILURE = Failed(
    code=unknown_cas.CODE, why=unknown_cas.CAUSE, advice=unknown_cas.ADVICE
)

_HANDSHAKE_SECONDS = 2.0
_SYMPTOMS = {TlsFailure.UNKNOWN_AUTHORITY, TlsFailure.REFUSED}
_STOPPED = {MemberStatus.UNSTARTED, MemberStatus.CRASH_LOOP}


def has_unknown_cas(
    cluster: Cluster,
    spec: ClusterSpec,
    running: Collection[str],
    on_hosts: Collection[str],
) -> bool | None:
    """Return whether most members have a certificate of an unknown issuer.

    It is read from the ports of those `running`, or else from the files of those
    `on_hosts`. None if no certificate is found. If only a minority has an unknown one,
    their files are damaged, and a restart writes them again.
    """
    known = unknown = 0
    for certificate in _read_certificates(cluster, spec, running, on_hosts):
        if is_issuer_known(cluster, spec, certificate):
            known += 1
        else:
            unknown += 1
        if 2 * known >= len(spec.peers):
            return False
    return unknown > known if known or unknown else None


def has_unknown_cas_on_hosts(inventory: Inventory) -> bool | None:
    """Return `has_unknown_cas` for the defined members that the hosts list."""
    spec = inventory.spec
    found = {
        observed.member: observed
        for host, observed in inventory.instances
        if any(member.name == observed.member for member in spec.on(host))
    }
    running = [name for name, one in found.items() if one.state == RunState.RUNNING]
    return has_unknown_cas(inventory.cluster, spec, running, found)


def is_issuer_known(cluster: Cluster, spec: ClusterSpec, certificate: str) -> bool:
    from clusters.pki.inspection import is_issued_by

    return any(is_issued_by(certificate, ca) for ca in _known_issuers(cluster, spec))


def also_trusts_unknown_ca(cluster: Cluster, host: Host, instance_id: str) -> bool:
    """Return whether a member's files show the first stage of an unknown rotation."""
    from clusters.pki.chains import split_certificates

    driver = wiring.driver_for(host)
    with network_call():
        bundle = driver.read_public_file(instance_id, CLIENT_CA_FILE)
    trusted = set(split_certificates(bundle.decode(errors="replace")))
    if len(trusted) <= 1:
        return False
    stored = (
        *cluster.authorities.values_list("client_certificate", flat=True),
        *DroppedAuthority.objects.values_list("client_certificate", flat=True),
    )
    return bool(trusted.difference(*map(split_certificates, stored)))


def read_stored_certificate(
    cluster: Cluster, spec: ClusterSpec, member: MemberSpec, host: Host
) -> str:
    """Return the server certificate in a member's files; "" if missing or damaged."""
    from clusters.pki.inspection import describe

    driver, installation = wiring.driver_for(host), cluster.owner_label
    with network_call():
        instance = driver.find_instance(spec.instance(member))
        if instance is None or not instance.belongs_to(installation, spec.name):
            return ""
        stored = driver.read_certificate(instance.id, SERVER_FILE)
    try:
        return describe(stored).pem
    except ValueError:
        return ""


def explain_refusals(
    result: CheckResult, spec: ClusterSpec, reports: Collection[MemberReport]
) -> CheckResult:
    """Report the cluster as unknown if the panel lacks the CAs of its members."""
    is_refused = any(report.error in _SYMPTOMS for report in reports)
    stopped = [
        str(one.member)
        for one in result.members
        if one.status in _STOPPED or one.member_facts.get("cause") == FROZEN
    ]
    if not (is_refused or stopped) or any(report.reachable for report in reports):
        return result
    running = [
        str(member.member)
        for member in result.members
        if is_refused and member.status == MemberStatus.UNREACHABLE
    ]
    is_unknown = has_unknown_cas(result.cluster, spec, running, stopped)
    if is_unknown is None:  # the files were removed with the instances
        is_unknown = bool(stopped) and Observation.has_unknown_cas(result.cluster)
    if is_unknown:
        facts = result.observation.cluster_facts
        summary = unknown_cas.summarize(is_outdated=bool(facts.get("outdated")))
        result.observation.status = summary.state.value
        facts |= summary.as_json() | {"brief": None}
    return result


def _read_certificates(
    cluster: Cluster,
    spec: ClusterSpec,
    running: Collection[str],
    on_hosts: Collection[str],
) -> Iterator[str]:
    rows = Host.objects.select_related("observation").filter(name__in=spec.hosts)
    hosts = {host.name: host for host in rows}
    etcd = wiring.connection_for(
        spec, hosts, Credentials(), authorities=tuple(cluster.authorities.all())
    )
    for member in spec.peers:
        if not spec.tls_of(member).has_certificates:
            continue
        name, found = member.name, ""
        if name in running:
            with network_call():
                found = etcd.served_certificate(name, "client", _HANDSHAKE_SECONDS)
        if not found and name in on_hosts:
            with suppress(BackendError):
                found = read_stored_certificate(
                    cluster, spec, member, hosts[member.host]
                )
        if found:
            yield found


def _known_issuers(cluster: Cluster, spec: ClusterSpec) -> Iterator[str]:
    """Yield the client CAs that this database has used for members' certificates."""
    has_signed = Q(member_certificates__isnull=False) | Q(generation=spec.tls.issuer)
    own = cluster.authorities.filter(has_signed).distinct()
    yield from own.values_list("client_certificate", flat=True)
    # A member whose host was unreachable has missed their replacement.
    yield from DroppedAuthority.objects.values_list("client_certificate", flat=True)
