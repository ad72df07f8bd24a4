"""Write a member's TLS files and record it, for operations and for the delivery job.

Writers hold no lock while they call a host. One that was overtaken may have replaced
newer files, so it makes the member due again.
"""

from collections.abc import Mapping
from datetime import timedelta

from django.db import transaction
from django.db.models.functions import Coalesce, Now

from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.tls.files import CRL_FILE, SERVER_FILE
from clusters.core.tls_state import TlsState
from clusters.drivers.base import Driver
from clusters.engine.tls.revocation_lists import merge_before_write
from clusters.models import Cluster, Member, TlsDelivery
from clusters.models.guards.panel_state import get_panel_state
from clusters.models.tls.member_files import member_files

# How often a member whose files are current is checked for renewal.
CHECK_INTERVAL = timedelta(hours=12)
# If an operation's write is interrupted, the delivery job takes over after this time.
_WRITE_TIMEOUT = timedelta(seconds=30)


def write_member_files(
    spec: ClusterSpec,
    member: MemberSpec,
    driver: Driver,
    instance_id: str,
    *,
    is_new_cluster: bool = False,
) -> None:
    """Write all files for the member's TLS state in `spec`; it may be running.

    Until the operation ends, the delivery job keeps to this state.
    """
    state = spec.tls_of(member)
    if not state.has_certificates:
        return
    cluster = Cluster.objects.get(name=spec.name)
    member_id = cluster.members.get(name=member.name).pk
    if (own := driver.read_public_file(instance_id, CRL_FILE)) or not is_new_cluster:
        is_known = _knows_all_revocations(cluster, member_id, state)
        merge_before_write(
            cluster, spec, member.name, own, may_replace_damaged=is_known
        )
    with transaction.atomic():
        TlsDelivery.mark_pending(
            [member_id], state=state.as_json(), due_at=Now() + _WRITE_TIMEOUT
        )
        row = TlsDelivery.objects.get(member=member_id)
    files = member_files(spec, member)
    driver.put_files(instance_id, files)
    record_write(row, state, files)


def _knows_all_revocations(cluster: Cluster, member_id: int, state: TlsState) -> bool:
    """Return whether the member's list can have had nothing that the database lacks.

    That is so if it was merged since the panel last took over, or is of replaced CAs.
    """
    row = TlsDelivery.objects.filter(member=member_id).first()
    if row is None or row.delivered_at is None:
        return False
    trusted = cluster.authorities.filter(generation__in=state.trusted)
    return (
        row.confirmed_at is not None
        or not get_panel_state().epoch
        or not trusted.filter(created_at__lte=row.delivered_at).exists()
    )


def record_write(
    row: TlsDelivery, state: TlsState, files: Mapping[str, str | bytes]
) -> bool:
    """Record files that were built after `row.version`; False if it is outdated."""
    from clusters.pki.inspection import chain_expiry, describe

    server = str(files[SERVER_FILE])
    serial = describe(server).serial
    is_latest = TlsDelivery.objects.filter(pk=row.pk, version=row.version).update(
        pending_since=None,
        state=state.as_json(),
        serial=serial,
        expires_at=chain_expiry(server),
        delivered_at=Now(),
        confirmed_at=row.confirmed_at if serial == row.serial else None,
        # A delivery job that has claimed the member may yet write, or die.
        due_at=Coalesce("lease_until", Now() + CHECK_INTERVAL),
        failures=0,
        failure={},
    )
    if not is_latest:
        members = Member.objects.filter(pk=row.member_id)
        TlsDelivery.mark_pending(members.values_list("pk", flat=True))
    return bool(is_latest)
