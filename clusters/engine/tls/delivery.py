"""The background job that renews certificates and delivers revocation lists.

It is not an operation: it restarts nothing, and must go on while an operation runs or
automatic repair is paused, or a revoked certificate would stay valid. Each member is
claimed by a lease, so any worker takes over from one that died.
"""

import logging
import time
from contextlib import closing
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Any

from django.db import connection
from django.db.models import F, Q, QuerySet
from django.db.models.functions import Coalesce, Now
from django.utils import timezone

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Credentials
from clusters.core.health.unknown_cas import INCOMPLETE
from clusters.core.members import outdated
from clusters.core.observed import ObservedInstance, RunState
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.core.tls.files import CLIENT_CA_FILE, CRL_FILE, PEER_CA_FILE, SERVER_FILE
from clusters.core.tls_state import TlsState
from clusters.engine import epochs, routing, wiring
from clusters.engine.cluster_network import ClusterNetwork
from clusters.engine.error_isolation import isolate_errors
from clusters.engine.health import unknown_cas
from clusters.engine.health.threads import logged_errors, network_call
from clusters.engine.hosts.inventory import Inventory
from clusters.engine.hosts.takeover_records import note_takeover
from clusters.engine.periodic import repeat_in_background
from clusters.engine.tls.files import CHECK_INTERVAL, record_write
from clusters.engine.tls.revocation_lists import merge_before_write
from clusters.models import Observation, Operation, TlsDelivery
from clusters.models.db.lease import new_owner
from clusters.models.operation import ACTIVE_STATES, READ_ONLY_KINDS
from clusters.models.tls.member_files import member_files

log = logging.getLogger(__name__)

LEASE = timedelta(seconds=30)
MAX_RETRY_SECONDS = 30
# The time that the health monitors get to claim a due member before a task checks it.
MONITOR_GRACE = timedelta(seconds=3)
# Other work waits for a task or `reconcile`, so they leave the rest to their next run.
_BATCH_SECONDS = 10.0
_HANDSHAKE_SECONDS = 3.0


@dataclass(frozen=True, kw_only=True, slots=True)
class _Target:
    """A member with the TLS state that its files must have."""

    spec: ClusterSpec
    member: MemberSpec
    operation: Operation | None

    @property
    def state(self) -> TlsState:
        return self.spec.tls_of(self.member)

    def build_files(self) -> dict[str, str | bytes]:
        is_changing = self.operation is not None
        return member_files(self.spec, self.member, keep_names=is_changing)


def due_deliveries(overdue_by: timedelta = timedelta()) -> QuerySet[TlsDelivery]:
    """Return the unclaimed members that this worker should check now.

    A time later than any check could have set is due too: the clock was set back.
    """
    is_due = Q(due_at__lte=Now() - overdue_by) | Q(
        due_at__gt=Now() + 2 * CHECK_INTERVAL
    )
    own = TlsDelivery.objects.exclude(routing.on_foreign_host("member__cluster"))
    managed = own.filter(member__cluster__taken_over_by="")
    return managed.filter(is_due, TlsDelivery.where_free(LEASE))


def deliver_due(overdue_by: timedelta = timedelta()) -> None:
    """Check the due members one by one, where no health monitor does it."""
    due = due_deliveries(overdue_by).order_by("failures", "due_at")
    deadline = time.monotonic() + _BATCH_SECONDS
    for pk in list(due.values_list("pk", flat=True)):
        if time.monotonic() < deadline:
            deliver(pk)


def deliver(delivery_id: int) -> None:
    """Bring one member's files up to date, unless another worker has claimed it."""
    row = _claim(delivery_id)
    if row is None:
        return
    renewal = repeat_in_background(LEASE.total_seconds() / 3, partial(_renew, row))
    with renewal, isolate_errors(row):
        try:
            is_settled = _update(row)
        except BackendError as error:
            _release(row, **_retry(row), failure=_describe(row, error))
            return
        settled = {"due_at": Now() + CHECK_INTERVAL, "failures": 0}
        kept = row.failure if row.trusts_unknown_ca else {}
        _release(row, **(settled if is_settled else _retry(row)), failure=kept)


def _claim(delivery_id: int) -> TlsDelivery | None:
    due = due_deliveries().filter(pk=delivery_id)
    row = due.select_related("member__cluster", "member__host").first()
    if row is None:
        return None
    rows, owner = _unchanged(row).filter(pk__in=due), new_owner()
    if not TlsDelivery.acquire(rows, owner, LEASE, due_at=Now() + LEASE):
        return None
    row.owner = owner
    if row.lease_until is not None:  # its worker died, perhaps after a write
        _mark_pending(row)
    return row


def _renew(row: TlsDelivery) -> bool:
    """Keep the claim while a slow host is called, and no connection in between."""
    with closing(connection), logged_errors("The renewal of a lease"):
        TlsDelivery.renew(TlsDelivery.objects.filter(pk=row.pk), row.owner, LEASE)
    return True


def _release(row: TlsDelivery, **fields: Any) -> None:
    """End the claim. A request or write that came meanwhile is checked at once."""
    if not TlsDelivery.release(_unchanged(row), row.owner, **fields):
        rows = TlsDelivery.objects.filter(pk=row.pk)
        # Also after a takeover: this worker may have overwritten the new owner's files.
        rows.update(due_at=Now())
        TlsDelivery.release(rows, row.owner)


def _unchanged(row: TlsDelivery) -> QuerySet[TlsDelivery]:
    """Select the row, unless a request, a write or another claim came meanwhile."""
    return TlsDelivery.objects.filter(pk=row.pk, version=row.version, owner=row.owner)


def _mark_pending(row: TlsDelivery) -> None:
    row.pending_since = row.pending_since or timezone.now()
    _unchanged(row).update(pending_since=Coalesce("pending_since", Now()))


def _retry(row: TlsDelivery) -> dict[str, Any]:
    seconds = min(2 ** min(row.failures, 10), MAX_RETRY_SECONDS)
    return {"due_at": Now() + timedelta(seconds=seconds), "failures": row.failures + 1}


def _describe(row: TlsDelivery, error: BackendError) -> dict[str, Any]:
    if error.code != row.failure.get("code"):
        log.warning(
            "The TLS files of %s in %s were not updated: %s",
            row.member,
            row.member.cluster,
            error,
        )
    why, advice = error.text.as_json(), error.advice.as_json()
    return {"code": error.code, "why": why, "advice": advice}


def _update(row: TlsDelivery) -> bool:
    """Write the files if they differ, and confirm them; False to check again soon."""
    from clusters.pki.inspection import describe

    target = _find_target(row)
    if not target.state.has_certificates:
        _unchanged(row).delete()
        return True
    if target.operation is not None and target.operation.rules.removes:
        return False
    split = Observation.split(row.member.cluster)
    # The CAs may be outdated as well.
    if Observation.outdated(row.member.cluster) or (split and split.definition):
        raise BackendError(outdated.CAUSE, code=outdated.CODE, advice=outdated.ADVICE)
    files = target.build_files()
    serial = describe(str(files[SERVER_FILE])).serial
    if serial != row.serial or target.state.as_json() != row.state:
        _mark_pending(row)
    if row.pending_since is None and not row.failure and _is_confirmed(row):
        return True
    return _update_instance(row, target, files, serial)


def _update_instance(
    row: TlsDelivery, target: _Target, files: dict[str, str | bytes], serial: str
) -> bool:
    instance = _find_instance(row, target)
    if instance is None:  # it gets all files when it is started
        _unchanged(row).update(pending_since=None, serial="", expires_at=None)
        row.failure = {}
        return True
    is_running = instance.state == RunState.RUNNING
    if _merge_revocations(row, target, instance):
        _mark_pending(row)
        files = target.build_files()
    if row.pending_since is not None:
        _require_known_issuer(row, target, instance)
        if not _write(row, target, instance, files):
            return False
    _check_trusted_cas(row, instance)
    return not is_running or _confirm(row, target, serial)


def _merge_revocations(
    row: TlsDelivery, target: _Target, instance: ObservedInstance
) -> bool:
    """Return whether the member's list had revocations that the database lacked."""
    driver = wiring.driver_for(row.member.host)
    with network_call():
        own = driver.read_public_file(instance.id, CRL_FILE)
    return merge_before_write(row.member.cluster, target.spec, row.member.name, own)


def _check_trusted_cas(row: TlsDelivery, instance: ObservedInstance) -> None:
    """Record a CA that the member will stop trusting when it next gets all files."""
    cluster, host = row.member.cluster, row.member.host
    row.failure = {} if row.trusts_unknown_ca else row.failure
    if unknown_cas.also_trusts_unknown_ca(cluster, host, instance.id):
        row.failure = {"code": INCOMPLETE}
        _unchanged(row).update(failure=row.failure)


def _require_known_issuer(
    row: TlsDelivery, target: _Target, instance: ObservedInstance
) -> None:
    """Raise BackendError if the CAs were rotated after the database was backed up.

    The member's peers and clients would refuse a certificate of the old CAs.
    """
    if target.operation is None and _has_unknown_issuer(row, target, instance):
        raise BackendError(
            say(
                "It serves a certificate of another CA, so its files are left as they "
                "are. The panel's database may be older than the last CA rotation."
            ),
            code=unknown_cas.FAILURE.code,
            advice=unknown_cas.FAILURE.advice,
        )


def _has_unknown_issuer(
    row: TlsDelivery, target: _Target, instance: ObservedInstance
) -> bool:
    cluster = row.member.cluster
    is_running = instance.state == RunState.RUNNING
    found = _served_certificate(row, target) if is_running else ""
    found = found or unknown_cas.read_stored_certificate(
        cluster, target.spec, target.member, row.member.host
    )
    if not found or unknown_cas.is_issuer_known(cluster, target.spec, found):
        return False
    if row.state == target.state.as_json():
        return True
    # Either it was adopted, or it has missed the replacement of the unknown CAs.
    return bool(unknown_cas.has_unknown_cas_on_hosts(Inventory(cluster)))


def _find_target(row: TlsDelivery) -> _Target:
    """Follow the definition, or during an operation the state that was last written.

    An operation writes a member's files before it stores the member's new state. It is
    read first, so that the definition is current if it has just ended.
    """
    cluster = row.member.cluster
    active = Operation.objects.filter(cluster=cluster, state__in=ACTIVE_STATES)
    operation = active.exclude(kind__in=READ_ONLY_KINDS).first()
    cluster.refresh_from_db()
    spec = cluster.to_spec()
    member, written = spec.member(row.member.name), TlsState.from_json(row.state)
    if operation and cluster.authorities.filter(generation=written.issuer).exists():
        member = replace(member, tls=written)
        members = tuple(member if m.name == member.name else m for m in spec.members)
        spec = replace(spec, members=members)
    return _Target(spec=spec, member=member, operation=operation)


def _is_confirmed(row: TlsDelivery) -> bool:
    recent = timezone.now() - CHECK_INTERVAL / 2
    return row.confirmed_at is not None and row.confirmed_at > recent


def _find_instance(row: TlsDelivery, target: _Target) -> ObservedInstance | None:
    """Find the member, and join its network to read the certificate that it serves."""
    driver = wiring.driver_for(row.member.host)
    installation = row.member.cluster.owner_label
    with network_call():
        found = driver.find_instance(target.spec.instance(target.member))
        ClusterNetwork.from_spec(target.spec, installation).join(driver)
    return found if found and found.belongs_to(installation, target.spec.name) else None


def _write(
    row: TlsDelivery,
    target: _Target,
    instance: ObservedInstance,
    files: dict[str, str | bytes],
) -> bool:
    """Write the files; False if a request or another writer has outdated them."""
    state = target.state
    if target.operation or TlsState.from_json(row.state).trusted == state.trusted:
        # An operation may start the member with other CAs at any moment.
        del files[CLIENT_CA_FILE], files[PEER_CA_FILE]
    driver = wiring.driver_for(row.member.host)
    epochs.confirm_host(row.member.host.name, driver, network_call)
    cluster = row.member.cluster
    installation = cluster.owner_label
    with network_call():  # after a long outage, this may precede the host's check
        volumes = driver.find_volumes(installation)
    note_takeover(cluster, volumes)
    if cluster.taken_over_by or not _unchanged(row).update(version=F("version") + 1):
        return False
    row.version += 1
    with network_call():
        driver.put_files(instance.id, files)
    return record_write(row, state, files)


def _confirm(row: TlsDelivery, target: _Target, serial: str) -> bool:
    """Check the certificate that the member serves; False if it does not answer."""
    from clusters.pki.inspection import describe

    served = _served_certificate(row, target)
    if not served:
        return False
    if describe(served).serial != serial:
        _mark_pending(row)
        raise BackendError(
            say("Its port serves another certificate than the one that was delivered."),
            code="certificate_not_served",
            advice=say(
                "Check that no other program has the port, then restart the member."
            ),
        )
    _unchanged(row).update(confirmed_at=Now())
    return True


def _served_certificate(row: TlsDelivery, target: _Target) -> str:
    host, authorities = row.member.host, tuple(row.member.cluster.authorities.all())
    etcd = wiring.connection_for(
        target.spec, {host.name: host}, Credentials(), authorities=authorities
    )
    with network_call():
        return etcd.served_certificate(row.member.name, "client", _HANDSHAKE_SECONDS)
