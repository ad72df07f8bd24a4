"""Say where copies of snapshots are kept, and have one brought back."""

import os
import uuid
from dataclasses import asdict, replace
from pathlib import Path

from django.conf import settings  # noqa: TID251 (where the snapshot folder is)
from django.db import IntegrityError, transaction

from clusters.actions.asking import Asker, Right, authorise
from clusters.actions.ringing import ring_snapshots
from clusters.core.bucket_addresses import parse_address
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.places import PlaceRequest, key_problems, place_problems
from clusters.core.snapshots import FOLDER
from clusters.core.text import say
from clusters.models import Place, Snapshot
from clusters.models.sealed import SealBrokenError
from clusters.queries.snapshot_places import find_place, name_taken
from clusters.queries.snapshots import kept_snapshot


def add_place(asker: Asker, request: PlaceRequest) -> Place:
    """Remember it; a worker opens it at once, and copies what there is."""
    authorise(asker)
    request = replace(request, where=parse_address(request.where))
    if wrong := (*place_problems(request), *name_taken(request.name)):
        raise SpecError(wrong)
    _refuse_snapshot_folder(request)
    place = Place(
        name=request.name,
        where=asdict(request.where),
        is_encrypted=bool(request.secrets.passphrase),
        created_by=asker.user,
    ).seal_secrets(request.secrets)
    try:
        with transaction.atomic():
            place.save(force_insert=True)
    except IntegrityError as error:  # a neighbour took the name just now
        raise SpecError(name_taken(request.name)) from error
    transaction.on_commit(ring_snapshots)
    return place


def _refuse_snapshot_folder(request: PlaceRequest) -> None:
    """The originals would count as their own copies, and the disk cap deletes those."""
    if request.where.is_bucket:
        return
    own = os.path.realpath(Path(settings.PANEL_HOME) / FOLDER)
    if Path(os.path.realpath(request.where.address)).is_relative_to(own):
        text = say("This is the panel's own snapshot folder. Choose another folder.")
        raise SpecError([Problem(field="address", code="snapshot_folder", text=text)])


def change_key(asker: Asker, name: str, access_key: str, secret_key: str) -> Place:
    """The one by which a bucket lets the panel in: keys end, and are replaced."""
    authorise(asker)
    place = find_place(name)
    try:
        known = place.secrets
    except SealBrokenError as error:
        text = say(
            "The destination's keys cannot be decrypted. Remove the destination and "
            "add it again."
        )
        problem = Problem(field="secret_key", code=error.code, text=text)
        raise SpecError([problem]) from error
    secrets = replace(known, access_key=access_key, secret_key=secret_key)
    if not place.address.is_bucket:
        text = say("A folder destination has no access key.")
        raise SpecError([Problem(field="access_key", code="key_unused", text=text)])
    if wrong := tuple(key_problems(place.address, secrets)):
        raise SpecError(wrong)
    place.seal_secrets(secrets).save(update_fields=["sealed_secrets"])
    return _look_now(place)


def look_at_place(asker: Asker, name: str) -> Place:
    """Have a worker go there now, and see what lies there."""
    authorise(asker, Right.VIEW)
    return _look_now(find_place(name))


def remove_place(asker: Asker, name: str, *, confirm: str) -> None:
    """The panel forgets it; what lies there stays."""
    authorise(asker)
    place = find_place(name)
    if confirm != place.name:
        text = say("Type {name} to confirm.", name=place.name)
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    place.delete()
    transaction.on_commit(ring_snapshots)


def fetch_snapshot(asker: Asker, snapshot_id: uuid.UUID | str) -> Snapshot:
    """Copy one that is only at another place to the panel's disk."""
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    if row.is_here:
        return row
    if not row.copies.exists():
        text = say("No backup destination has this snapshot anymore.")
        raise NotFoundError(text, code="snapshot_nowhere")
    Snapshot.objects.filter(pk=row.pk).update(wanted_here=True)
    transaction.on_commit(ring_snapshots)
    row.refresh_from_db()
    return row


def _look_now(place: Place) -> Place:
    Place.objects.filter(pk=place.pk).update(
        failures=0, next_try_at=None, listed_at=None, rejects_checksums=False
    )
    transaction.on_commit(ring_snapshots)
    place.refresh_from_db()
    return place
