"""Backup destinations and their status."""

import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

from django.db.models import Count, Max, Q, Sum

from clusters.core.backups.key_file import KEY_FILE, describe_other_key
from clusters.core.backups.sas_tokens import sas_expiry
from clusters.core.errors import (
    NotFoundError,
    Problem,
    advisory_problem,
    warning_problem,
)
from clusters.core.text import say
from clusters.core.tls_state import TlsMode
from clusters.models import (
    Cluster,
    Destination,
    Host,
    KeptKey,
    KeyCopy,
    Snapshot,
    SnapshotCopy,
)
from clusters.models.audit import AuditEntry, Outcome
from clusters.models.backups.damaged_copies import load_damaged_copies
from clusters.models.backups.key_files import find_key_file_loss
from clusters.models.change_log import load_window
from clusters.models.clusters.machines import machine_key
from clusters.queries.texts import translate, translate_stored


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationRow:
    """One backup destination.

    `usable` is None until the first sync; `waiting` counts snapshots not yet copied,
    and files not yet repaired. `copies` leaves out the `faulty_files`. `key_copies`
    counts the clusters whose CA keys it stores, and `archives` this panel's archives.
    """

    name: str
    address: str
    endpoint: str
    region: str
    is_bucket: bool
    is_encrypted: bool
    usable: bool | None
    code: str
    reason: str
    cure: str
    copies: int
    size: int
    waiting: int
    looked_at: datetime | None
    created_at: datetime
    on_panel_disk: bool = False
    approved_for_keys: bool = False
    key_copies: int = 0
    created_by: str = ""
    approved_for_archives: bool = False
    archives: int = 0
    archived_at: datetime | None = None
    is_versioned: bool = False
    weekly_drill: bool = False
    account: str = ""
    machine_identity: bool = False
    sas_expires_at: datetime | None = None
    faulty_files: tuple[str, ...] = ()
    has_other_key: bool = False
    key_file_lost_at: datetime | None = None

    @property
    def other_key_warning(self) -> str:
        text = describe_other_key(is_encrypted=self.is_encrypted)
        return translate(text) if self.has_other_key else ""

    @property
    def lost_key_file_warning(self) -> str:
        if self.key_file_lost_at is None:
            return ""
        text = say(
            "The key file {name} had disappeared, and the panel wrote it again at "
            "{time} UTC. Check for an expiry rule or a cleanup job that deletes old "
            "files there: without this file, a new panel cannot read the copies.",
            name=KEY_FILE,
            time=f"{self.key_file_lost_at:%Y-%m-%d %H:%M}",
        )
        return translate(text)

    @property
    def credentials_note(self) -> str:
        """Describe credentials other than a permanent key."""
        if self.machine_identity:
            return translate(say("Uses the machine's identity."))
        if self.sas_expires_at is None:
            return ""
        time = f"{self.sas_expires_at:%Y-%m-%d %H:%M}"
        return translate(say("Expiry of the SAS token: {time} UTC.", time=time))


def destination_list() -> tuple[DestinationRow, ...]:
    return tuple(
        map(_row, Destination.objects.select_related("created_by").order_by("name"))
    )


def destination_row(name: str) -> DestinationRow:
    return _row(find_destination(name))


def passphrase_entered_by(name: str) -> str:
    """Name who added a destination, also if that was a local or a deleted user."""
    destination = find_destination(name)
    if destination.created_by:
        return destination.created_by.get_username()
    entries = AuditEntry.objects.filter(
        action="destination.add", target=destination.name, outcome=Outcome.SUCCEEDED
    )
    return entries.values_list("user_name", flat=True).first() or ""


def is_on_one_machine(cluster: str) -> bool:
    """Return whether one machine has all members and snapshots of a cluster."""
    if Destination.objects.filter(on_panel_disk=False).exists():
        return False
    hosts = Host.objects.filter(members__cluster__name=cluster)
    return bool(hosts) and not any(map(machine_key, hosts))


def clusters_without_key_copy(name: str = "") -> tuple[str, ...]:
    """Return the TLS clusters whose newest CA keys no approved destination stores."""
    clusters = Cluster.objects.filter(
        tls__mode__in=[TlsMode.MIXED, TlsMode.ON], taken_over_by=""
    )
    chosen = clusters.filter(name=name) if name else clusters
    dated = chosen.annotate(newest=Max("authorities__created_at")).order_by("name")
    found = list(dated.values_list("pk", "name", "newest"))
    if not found:
        return ()
    copies = KeyCopy.objects.filter(
        place__approved_for_keys=True, is_written=True, is_foreign=False
    )
    saved = dict(copies.order_by("saved_at").values_list("cluster_uuid", "saved_at"))
    return tuple(
        cluster
        for pk, cluster, newest in found
        if str(pk) not in saved or (newest and saved[str(pk)] < newest)
    )


def deletion_warnings(snapshot_id: uuid.UUID) -> tuple[Problem, ...]:
    """Return the warnings to accept before deleting a snapshot and its copies."""
    shared = Destination.objects.filter(
        copies__snapshot=snapshot_id, copies__is_foreign=True
    )
    names = ", ".join(shared.values_list("name", flat=True))
    row = Snapshot.objects.get(pk=snapshot_id)
    base = say("Part of the change log cannot be restored without this snapshot.")
    is_base = row.key in load_window(row.cluster_uuid).retained_keys
    found = (warning_problem("accept", "base_snapshot", base),) if is_base else ()
    if not names:
        return found
    text = say(
        "Another panel copied this snapshot to {names} and may rely on it. Deleting "
        "the snapshot also deletes that copy.",
        names=names,
    )
    foreign = Problem(field="accept", code="foreign_copy", text=text, can_accept=True)
    return foreign, *found


def removal_warnings(
    destination: Destination, *, loses_key: bool = False
) -> Iterator[Problem]:
    """Yield what the panel would lose with the destination."""
    copies = SnapshotCopy.objects.usable()
    remote = Snapshot.objects.fetchable().filter(deleted_at=None)
    only_here = remote.exclude(
        pk__in=copies.exclude(place=destination).values("snapshot")
    )
    if count := only_here.count():
        text = say(
            "Snapshots that only {name} has: {count}. The panel cannot restore them "
            "until you add the destination again.",
            name=destination.name,
            count=count,
        )
        if loses_key:
            text = say(
                "Snapshots that only {name} has: {count}. Without the key, they are "
                "lost.",
                name=destination.name,
                count=count,
            )
        yield warning_problem("accept", "only_copies", text)


def kept_key_warning(destination: Destination) -> Problem:
    text = say(
        "The panel cannot confirm that {name} has an intact key file, so it keeps the "
        "key. The key may now exist only in this panel. To write the key file back, "
        "add the destination again with the same passphrase.",
        name=destination.name,
    )
    return advisory_problem("accept", "only_key", text)


def has_kept_key(name: str) -> bool:
    """Return whether a key is kept for the address of a destination."""
    return KeptKey.at_address_of(find_destination(name)).exists()


def find_destination(name: str) -> Destination:
    # PostgreSQL cannot search for NUL.
    destination = (
        None if "\0" in name else Destination.objects.filter(name=name[:100]).first()
    )
    if destination is None:
        text = say("There is no backup destination named {name}.", name=name[:60])
        raise NotFoundError(text, code="no_such_place")
    return destination


def destination_name_problems(name: str) -> tuple[Problem, ...]:
    if not Destination.objects.filter(name=name).exists():
        return ()
    text = say("A backup destination named {name} already exists.", name=name)
    return (Problem(field="name", code="name_taken", text=text),)


def _row(destination: Destination) -> DestinationRow:
    usable = SnapshotCopy.usable().at(destination)
    damaged = load_damaged_copies([destination])
    coming = {one.path for one in damaged if not (one.obstacle or one.is_foreign)}
    faulty = {one.path for one in damaged} | destination.unreadable_manifests
    totals = Snapshot.objects.filter(copies__in=usable, deleted_at=None).aggregate(
        count=Count("pk"), size=Sum("size")
    )
    location, creator = destination.address, destination.created_by
    expiry = sas_expiry(destination.sas_token)
    is_s3 = location.is_bucket and not location.is_azure
    return DestinationRow(
        name=destination.name,
        address=location.address,
        endpoint=location.server if location.is_bucket else "",
        region=location.home_region if is_s3 else "",
        account=location.account,
        machine_identity=location.machine_identity,
        sas_expires_at=datetime.fromtimestamp(expiry, UTC) if expiry else None,
        is_bucket=location.is_bucket,
        is_encrypted=destination.is_encrypted,
        on_panel_disk=destination.on_panel_disk,
        is_versioned=destination.is_versioned,
        weekly_drill=destination.has_weekly_drill,
        approved_for_keys=destination.approved_for_keys,
        approved_for_archives=destination.approved_for_archives,
        archives=destination.archive_count,
        archived_at=destination.archived_at,
        key_copies=destination.key_copies.filter(
            Q(is_written=True) | Q(is_withdrawn=True)
        ).count(),
        created_by=creator.get_username() if creator else "",
        usable=None if destination.looked_at is None else not destination.code,
        code=destination.code,
        reason=translate_stored(destination.reason),
        cure=translate_stored(destination.cure),
        copies=totals["count"],
        size=totals["size"] or 0,
        waiting=Snapshot.copyable().without_copy_at(destination).count()
        + len(coming.union(destination.files_to_repair or ())),
        faulty_files=tuple(sorted(faulty)),
        has_other_key=destination.has_other_key,
        key_file_lost_at=find_key_file_loss(destination),
        looked_at=destination.looked_at,
        created_at=destination.created_at,
    )
