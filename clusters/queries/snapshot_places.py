"""Places that keep copies of snapshots, and how they are."""

import uuid
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Count, Sum

from clusters.core.errors import NotFoundError, Problem
from clusters.core.text import say
from clusters.models import Host, Place, Snapshot
from clusters.queries.offers import machine_key
from clusters.queries.texts import translate_stored


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationRow:
    """One place. `usable` is None until it was opened; `waiting` snapshots are yet to
    be copied there."""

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


def destination_list() -> tuple[DestinationRow, ...]:
    return tuple(_row(place) for place in Place.objects.order_by("name"))


def destination_row(name: str) -> DestinationRow:
    return _row(find_destination(name))


def is_on_one_machine(cluster: str) -> bool:
    """Whether one machine has all members and all snapshots of a cluster."""
    if Place.objects.filter(on_panel_disk=False).exists():
        return False
    hosts = Host.objects.filter(members__cluster__name=cluster)
    return not any(map(machine_key, hosts))


def deletion_warnings(snapshot_id: uuid.UUID) -> tuple[Problem, ...]:
    """What a user must accept before a snapshot and its copies are deleted."""
    shared = Place.objects.filter(copies__snapshot=snapshot_id, copies__is_foreign=True)
    names = ", ".join(shared.values_list("name", flat=True))
    if not names:
        return ()
    text = say(
        "Another panel copied this snapshot to {names} and may rely on it. Deleting "
        "the snapshot also deletes that copy.",
        names=names,
    )
    return (Problem(field="accept", code="foreign_copy", text=text, can_accept=True),)


def find_destination(name: str) -> Place:
    place = Place.objects.filter(name=name[:100]).first()
    if place is None:
        text = say("There is no backup destination named {name}.", name=name[:60])
        raise NotFoundError(text, code="no_such_place")
    return place


def destination_name_problems(name: str) -> tuple[Problem, ...]:
    if not Place.objects.filter(name=name).exists():
        return ()
    text = say("A backup destination named {name} already exists.", name=name)
    return (Problem(field="name", code="name_taken", text=text),)


def _row(place: Place) -> DestinationRow:
    kept = Snapshot.objects.filter(copies__place=place, deleted_at=None).aggregate(
        count=Count("pk"), size=Sum("size")
    )
    here = Snapshot.objects.filter(is_here=True, deleted_at=None)
    where = place.address
    return DestinationRow(
        name=place.name,
        address=where.address,
        endpoint=where.server if where.is_bucket else "",
        region=where.home_region if where.is_bucket else "",
        is_bucket=where.is_bucket,
        is_encrypted=place.is_encrypted,
        on_panel_disk=place.on_panel_disk,
        usable=None if place.looked_at is None else not place.code,
        code=place.code,
        reason=translate_stored(place.reason),
        cure=translate_stored(place.cure),
        copies=kept["count"],
        size=kept["size"] or 0,
        waiting=here.exclude(copies__place=place).count(),
        looked_at=place.looked_at,
        created_at=place.created_at,
    )
