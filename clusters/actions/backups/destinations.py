"""Manage backup destinations and fetch snapshots from them."""

import os
import uuid
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from django.conf import settings  # noqa: TID251 (where the snapshot folder is)
from django.db import IntegrityError, transaction
from django.utils import timezone
from django.views.decorators.debug import sensitive_variables

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record_change, record_settings, subjects
from clusters.actions.backups.destination_removal import (
    confirm_key_file,
    has_key,
    settle_keys,
)
from clusters.actions.enqueue import enqueue_snapshot_maintenance
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.backups.azure_addresses import parse_azure_secrets
from clusters.core.backups.bucket_addresses import parse_request
from clusters.core.backups.destinations import (
    DestinationRequest,
    DestinationSecrets,
    destination_problems,
    key_problems,
)
from clusters.core.backups.manifest import FOLDER
from clusters.core.backups.sas_tokens import sas_problems
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.text import say
from clusters.models import Destination, KeptKey, Snapshot, SnapshotCopy
from clusters.models.availability import (
    Availability,
    get_availability,
    is_here,
    is_on_disk,
)
from clusters.models.backups.suspect_copies import remember_damage
from clusters.models.secrets.encryption import DecryptionError
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.destinations import (
    destination_name_problems,
    find_destination,
    kept_key_warning,
    removal_warnings,
)
from clusters.queries.backups.snapshots import get_snapshot


@sensitive_variables()
@action("destination.add", Policy.CHANGE_PANEL, subjects.destination)
def add_destination(
    actor: Actor, request: DestinationRequest, *, weekly_drill: bool = False
) -> Destination:
    """Save a destination; a worker at once copies existing snapshots to it."""
    request = validate_request(actor, request)
    _reject_snapshot_folder(request)
    destination = Destination(
        name=request.name,
        is_encrypted=bool(request.secrets.passphrase),
        created_by=actor.user,
        drills_since=timezone.now() if weekly_drill else None,
    ).seal_secrets(request.secrets)
    destination.address = request.where
    try:
        with transaction.atomic():
            destination.save(force_insert=True)
            added = subjects.destination({"name": destination.name})
            record_settings(actor, added)
    except IntegrityError as error:  # the name was taken concurrently
        raise SpecError(destination_name_problems(request.name)) from error
    transaction.on_commit(enqueue_snapshot_maintenance)
    return destination


def validate_request(actor: Actor, request: DestinationRequest) -> DestinationRequest:
    """Return the parsed request, without contacting the destination."""
    if request.where.machine_identity:
        authorize(actor, AccessLevel.USE_MACHINE_IDENTITY)
    request = parse_request(request)
    if errors := (
        *destination_problems(request),
        *sas_problems(request.secrets, timezone.now().timestamp()),
        *destination_name_problems(request.name),
    ):
        raise SpecError(errors)
    return request


def _reject_snapshot_folder(request: DestinationRequest) -> None:
    """Reject the panel's own snapshot folder as a destination.

    The originals would count as their own copies, and the disk cap would delete them.
    """
    if request.where.is_bucket:
        return
    snapshot_folder = os.path.realpath(Path(settings.PANEL_HOME) / FOLDER)
    if Path(os.path.realpath(request.where.address)).is_relative_to(snapshot_folder):
        text = say("This is the panel's own snapshot folder. Choose another folder.")
        raise SpecError([Problem(field="address", code="snapshot_folder", text=text)])


@sensitive_variables()
@atomic_action("destination.change_key", Policy.CHANGE_PANEL, subjects.destination)
def change_key(
    actor: Actor,
    name: str,
    access_key: str = "",
    secret_key: str = "",
    *,
    machine_identity: bool = False,
) -> Destination:
    """Replace the credentials of a bucket with a key or the machine's identity."""
    if machine_identity:
        authorize(actor, AccessLevel.USE_MACHINE_IDENTITY)
    destination = _find_to_change(actor, name)
    known = read_secrets(destination, field="secret_key")
    secrets = replace(known, access_key=access_key, secret_key=secret_key, sas_token="")
    where = replace(destination.address, machine_identity=machine_identity)
    if not where.is_bucket:
        text = say("A folder destination has no access key.")
        raise SpecError([Problem(field="access_key", code="key_unused", text=text)])
    if where.is_azure:
        secrets = parse_azure_secrets(where, secrets)
    if errors := (
        *key_problems(where, secrets),
        *sas_problems(secrets, timezone.now().timestamp()),
    ):
        raise SpecError(errors)
    destination.address = where
    destination.seal_secrets(secrets).save(update_fields=["where", "sealed_secrets"])
    return _sync_now(destination)


@atomic_action("destination.approve", Policy.APPROVE_KEYS, subjects.destination)
def approve_destination(
    actor: Actor, name: str, *, approved: bool = True
) -> Destination:
    """Allow an encrypted destination to store CA keys, or have them deleted there."""
    with transaction.atomic():
        destination = find_destination(name)
        if approved and not destination.is_encrypted:
            text = say(
                "{name} is not encrypted, so it cannot store CA keys. Add a "
                "destination with a passphrase.",
                name=destination.name,
            )
            problem = Problem(field="approved", code="not_encrypted", text=text)
            raise SpecError([problem])
        Destination.objects.filter(pk=destination.pk).update(approved_for_keys=approved)
        own = destination.key_copies.filter(is_foreign=False)
        own.update(is_withdrawn=not approved, is_written=False)
        return _sync_now(destination)


@atomic_action(
    "destination.approve_archives", Policy.APPROVE_ARCHIVES, subjects.destination
)
def approve_archives(actor: Actor, name: str, *, approved: bool = True) -> Destination:
    """Allow an encrypted destination to store panel archives, or have them deleted."""
    destination = find_destination(name)
    if approved and not destination.is_encrypted:
        text = say(
            "{name} is not encrypted, so it cannot store panel archives. Add a "
            "destination with a passphrase.",
            name=destination.name,
        )
        raise SpecError([Problem(field="approved", code="not_encrypted", text=text)])
    changed = Destination.objects.filter(
        pk=destination.pk, approved_for_archives=not approved
    )
    changed.update(approved_for_archives=approved, archives_withdrawn=not approved)
    return _sync_now(destination)


def authorize_key_approval(actor: Actor) -> None:
    """Raise PanelError unless the actor may decide where CA keys are stored."""
    authorize(actor, AccessLevel.APPROVE_KEYS)


def _find_to_change(actor: Actor, name: str) -> Destination:
    """Return a destination; only an admin may stop the updates of keys and archives."""
    destination = find_destination(name)
    if destination.address.machine_identity:
        authorize(actor, AccessLevel.USE_MACHINE_IDENTITY)
    is_withdrawing = destination.key_copies.filter(is_withdrawn=True).exists()
    if destination.approved_for_keys or is_withdrawing:
        authorize_key_approval(actor)
    if destination.approved_for_archives or destination.archives_withdrawn:
        authorize(actor, AccessLevel.APPROVE_ARCHIVES)
    return destination


def check_destination(actor: Actor, name: str) -> Destination:
    """Have a worker list and sync the destination now."""
    authorize(actor, AccessLevel.VIEW)
    return _sync_now(find_destination(name))


@action("destination.remove", Policy.CHANGE_PANEL, subjects.destination)
def remove_destination(
    actor: Actor, name: str, *, confirm: str, accept: Collection[str] = ()
) -> None:
    """Remove a destination from the panel, leaving its files in place.

    A key that may be the only one of its copies is kept, unless `accept` has
    `only_key`. That also deletes the keys that were kept for its address earlier.
    """
    destination = _find_to_change(actor, name)
    if confirm != destination.name:
        text = say("Type {name} to confirm.", name=destination.name)
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    is_confirmed, may_delete = confirm_key_file(destination), "only_key" in accept
    with transaction.atomic():
        destination = _find_to_change(actor, name)
        if may_delete and KeptKey.at_address_of(destination).filter(needs_admin=True):
            authorize_key_approval(actor)
        is_at_risk = has_key(destination) and not is_confirmed
        warnings = removal_warnings(destination, loses_key=is_at_risk and may_delete)
        require_accepted(warnings, accept)
        is_lost = settle_keys(destination, is_at_risk=is_at_risk, may_delete=may_delete)
        if is_at_risk and not may_delete:
            report_advisory([kept_key_warning(destination)])
        before = subjects.destination({"name": name})
        remember_damage(destination)
        destination.delete()
        after = subjects.destination({"name": name})
        if is_lost:
            after = replace(after, settings={"accepted": "only_key"})
        record_change(actor, "destination.remove", before, after)
        transaction.on_commit(enqueue_snapshot_maintenance)


@atomic_action("snapshot.fetch", Policy.CHANGE_SNAPSHOT, subjects.snapshot)
def fetch_snapshot(actor: Actor, snapshot_id: uuid.UUID | str) -> Snapshot:
    """Download a snapshot that exists only at a destination, or is damaged here."""
    row = get_snapshot(snapshot_id)
    if is_here(row) or (is_on_disk(row) and not row.copies.exists()):
        return row
    if not row.copies.exists():
        text = say("No backup destination has this snapshot anymore.")
        raise NotFoundError(text, code="snapshot_nowhere")
    if get_availability(row) is Availability.LOST:  # a user may have replaced a copy
        SnapshotCopy.objects.filter(snapshot=row).forget_checks()
    Snapshot.objects.filter(pk=row.pk).update(wanted_here=True)
    transaction.on_commit(enqueue_snapshot_maintenance)
    row.refresh_from_db()
    return row


def read_secrets(destination: Destination, *, field: str) -> DestinationSecrets:
    """Return the secrets, or report at a field that they cannot be decrypted."""
    try:
        return destination.secrets
    except DecryptionError as error:
        text = say(
            "The destination's keys cannot be decrypted. Add the previous key to "
            "ETCDPANEL_SECRET_KEY_FALLBACKS. If that key is lost, remove the "
            "destination and add it again."
        )
        raise SpecError([Problem(field=field, code=error.code, text=text)]) from error


def _sync_now(destination: Destination) -> Destination:
    Destination.objects.filter(pk=destination.pk).update(
        failures=0, next_try_at=None, listed_at=None, rejects_checksums=False
    )
    transaction.on_commit(enqueue_snapshot_maintenance)
    destination.refresh_from_db()
    return destination
