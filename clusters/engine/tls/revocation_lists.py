"""Read the members' revocation lists before one is replaced or removed.

The database may be older than they are, as after a restore of the panel. Whatever they
revoke is therefore revoked in the database first, so that no list becomes shorter.
"""

from collections.abc import Iterator
from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.core.tls.files import CRL_FILE
from clusters.drivers.base import Driver
from clusters.engine import wiring
from clusters.engine.health.threads import network_call
from clusters.models import Cluster, DroppedAuthority, Member
from clusters.models.tls.revocations import merge_revocations


class DamagedListError(BackendError):
    """A member's list cannot be parsed, and no other list can stand in for it."""

    def __init__(self, member: str) -> None:
        super().__init__(
            say(
                "The revocation list of {member} is damaged, and no other member's can "
                "be read. It is left as it is, because it may revoke certificates that "
                "the panel does not know of.",
                member=member,
            ),
            code="revocation_list_unreadable",
            advice=say(
                "Restart the member. If that is refused too, the panel was restored: "
                "replace the CAs at once, or delete the member's file {file} and "
                "revoke again what you revoked after the panel's backup.",
                file=CRL_FILE,
            ),
        )


def merge_before_write(
    cluster: Cluster,
    spec: ClusterSpec,
    member: str,
    own: bytes,
    *,
    may_replace_damaged: bool = False,
) -> bool:
    """Merge a member's list, or else those of the others; return whether it had news.

    The caller must then build the member's files again.
    """
    from clusters.pki.inspection import is_revocation_list

    if is_revocation_list(own):
        return merge_list(cluster, own, besides=member)
    others = list(filter(is_revocation_list, _read_others(cluster, spec, member)))
    if own and not others and not may_replace_damaged:
        raise DamagedListError(member)
    merged = [merge_list(cluster, crl, besides=member) for crl in others]
    return any(merged)


def merge_before_removal(cluster_name: str, driver: Driver, instance_id: str) -> None:
    """Keep the revocations of an instance whose files may be removed with it."""
    with_cas = Cluster.objects.filter(name=cluster_name, authorities__isnull=False)
    if cluster := with_cas.first():
        merge_list(cluster, driver.read_public_file(instance_id, CRL_FILE))


def merge_list(cluster: Cluster, crl: bytes, besides: str = "") -> bool:
    """Store a list's revocations, unless the cluster has dropped the CA that signed it.

    Only a member that has missed the replacement of the CAs has such a list.
    """
    from clusters.pki.inspection import has_signed_list, list_revocations

    if not (revoked := list_revocations(crl)):
        return False
    own = cluster.authorities.values_list("client_certificate", flat=True)
    retired = DroppedAuthority.objects.filter(is_retired=True)
    dropped = retired.values_list("client_certificate", flat=True)
    is_own = any(has_signed_list(ca, crl) for ca in own)
    if not is_own and any(has_signed_list(ca, crl) for ca in dropped):
        return False
    return merge_revocations(cluster, revoked, besides)


def _read_others(cluster: Cluster, spec: ClusterSpec, member: str) -> Iterator[bytes]:
    """Yield the lists that can be read now. The delivery job merges the rest later."""
    rows = Member.objects.filter(cluster=cluster).exclude(name=member)
    instances = {each.name: spec.instance(each) for each in spec.members}
    installation = cluster.owner_label
    for row in rows.filter(name__in=instances).select_related("host__observation"):
        observation = getattr(row.host, "observation", None)
        if observation and not observation.facts.get("usable", True):
            continue
        with suppress(BackendError):
            driver = wiring.driver_for(row.host)
            yield _read(driver, instances[row.name], installation, spec.name)


def _read(driver: Driver, instance: str, installation: str, cluster: str) -> bytes:
    with network_call():
        found = driver.find_instance(instance)
        if found is None or not found.belongs_to(installation, cluster):
            return b""
        return driver.read_public_file(found.id, CRL_FILE)
