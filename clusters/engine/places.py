"""Which places have work, and how a visit to one goes."""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime, timedelta

from django.db import InterfaceError, OperationalError
from django.utils import timezone

from clusters.core.errors import BackendError
from clusters.core.text import quote, say
from clusters.engine.copy_index import unwritten_pins
from clusters.engine.copying import DAMAGED, Copier, asked_back, deleted, missing
from clusters.engine.gone import unless_gone
from clusters.engine.lease.owner import current_owner, is_dead
from clusters.engine.pacing import Interrupted, Pace
from clusters.engine.shelf import Shelf
from clusters.models import Place, PlaceCopy, Snapshot
from clusters.models.sealed import SealBrokenError
from clusters.snapshots.place_refusals import UNSUPPORTED
from clusters.snapshots.places import SnapshotPlace

log = logging.getLogger(__name__)

LEASE = timedelta(seconds=60)
# Somebody else may write there, or take something away.
LIST_EVERY = timedelta(minutes=10)
# One bad snapshot must not hold up the others; after this many the place is at fault.
_MOST_FAILED_COPIES = 3
_MOST_COUNTED = 10_000  # the column is a small integer
_FIRST_PAUSE, _LONGEST_PAUSE = timedelta(seconds=30), timedelta(hours=1)


def due() -> tuple[int, ...]:
    """Places that somebody should go to now."""
    now = timezone.now()
    free = (place for place in Place.objects.all() if not _is_busy(place, now))
    return tuple(place.pk for place in free if _is_due(place, now))


def _is_busy(place: Place, now: datetime) -> bool:
    if place.busy_until is None or place.busy_until < now:
        return False
    return not is_dead(place.owner)


def _is_due(place: Place, now: datetime) -> bool:
    if asked_back(place).exists() and _may_fetch(place, now):
        return True
    if place.next_try_at is not None and place.next_try_at > now:
        return False
    work = (asked_back(place), missing(place), deleted(place), unwritten_pins(place))
    return _is_old(place) or any(some.exists() for some in work)


def _may_fetch(place: Place, now: datetime) -> bool:
    """A restore does not wait out a long pause: a full place can still be read."""
    if place.failures == 0 or place.looked_at is None:
        return True
    return place.code not in DAMAGED and place.looked_at < now - _FIRST_PAUSE


def _is_old(place: Place) -> bool:
    """What the panel knows of it."""
    return place.listed_at is None or place.listed_at < timezone.now() - LIST_EVERY


def acquire(place_id: int, owner: str, reservation: str = "") -> Place | None:
    """Take the lease of a place; None if it was removed or somebody else has it."""
    place = Place.objects.filter(pk=place_id).first()
    if place is None:
        return None
    if reservation:
        place.take_over(reservation, owner)
    if is_dead(place.owner):
        place.let_go(place.owner)
    return place if place.hold(owner, LEASE) else None


def visit(
    place_id: int, shelf: Shelf, must_go: Callable[[], bool], reservation: str = ""
) -> None:
    """Do what is to be done at one place, unless somebody is there.

    It ends early when `must_go()`; what was begun is then begun again.
    """
    owner = current_owner()
    place = acquire(place_id, owner, reservation)
    if place is None:
        return
    try:
        with unless_gone(place):
            _work(place, shelf, lambda: must_go() or not place.hold(owner, LEASE))
    except Interrupted:
        pass
    except BackendError as error:
        _note(place, error)
    except (OperationalError, InterfaceError):
        raise  # without the database nothing can be recorded
    except Exception as error:
        log.exception("Copying to %s failed.", place)
        _note(place, _unexpected(error))
    finally:
        place.let_go(owner)


def _work(place: Place, shelf: Shelf, must_go: Callable[[], bool]) -> None:
    """If the server lacks a feature, try once more without upload checksums."""
    try:
        _Visit(place, shelf, must_go).run()
    except BackendError as error:
        if error.code != UNSUPPORTED or place.rejects_checksums:
            raise
        place.rejects_checksums = True
        _Visit(place, shelf, must_go).run()


class _Visit:
    """Downloads first, then the index, deletions, pins and uploads.

    A part that fails does not stop the next; the first error is raised in the end. An
    earlier failure stays on the place until a copy has arrived or all work is done.
    """

    def __init__(self, place: Place, shelf: Shelf, must_go: Callable[[], bool]) -> None:
        self._destination = place
        self._shelf = shelf
        self._must_go = must_go
        self._errors: list[BackendError] = []
        self._skipped: set[str] = set()
        self._failed_copies = 0

    def run(self) -> None:
        place, pace = self._destination, Pace(self._must_go)
        wanted = list(asked_back(place).select_related("snapshot"))
        with pace.polling():
            files = _open(place)
            _keep(place, on_panel_disk=files.shares_disk_with(self._shelf.folder.root))
            for copy in wanted:
                with self._collect_errors():
                    Copier(place, files, self._shelf, pace).download(copy.snapshot)
        # Whoever waits for a snapshot comes first, also during an upload.
        newly_wanted = asked_back(place).exclude(pk__in=[copy.pk for copy in wanted])
        pace = Pace(lambda: self._must_go() or newly_wanted.exists())
        with pace.polling():
            self._update(files, Copier(place, files, self._shelf, pace))
        if self._errors:
            raise self._errors[0]
        _note_success(place)

    def _update(self, files: SnapshotPlace, copier: Copier) -> None:
        began = timezone.now()
        copier.index.refresh()
        _keep(self._destination, listed_at=began)
        with self._collect_errors():
            files.clean_up()
        if not self._destination.failures and not self._errors:
            _note_success(self._destination)  # `add-place` does not wait for the copies
        while self._failed_copies < _MOST_FAILED_COPIES:
            with self._collect_errors():
                copier.delete_removed()
            with self._collect_errors():
                copier.index.write_pins()
            if not (rows := self._next_round()):
                return
            for row in rows:
                self._copy(copier, row)

    def _next_round(self) -> list[Snapshot]:
        """Each cluster's newest missing snapshot, the smallest first."""
        newest: dict[str, Snapshot] = {}
        for row in (
            missing(self._destination).exclude(key__in=self._skipped).defer("manifest")
        ):
            newest.setdefault(row.cluster_uuid, row)
        return sorted(newest.values(), key=lambda row: row.size)

    def _copy(self, copier: Copier, row: Snapshot) -> None:
        if self._failed_copies >= _MOST_FAILED_COPIES:
            return
        try:
            has_arrived = copier.upload(row)
        except BackendError as error:
            self._record(error)
            if error.code != "snapshot_damaged":  # not the fault of the place
                self._failed_copies += 1
            has_arrived = False
        if not has_arrived:
            self._skipped.add(row.key)
            return
        _keep(self._destination, rejects_checksums=self._destination.rejects_checksums)
        if not self._errors:
            _note_success(self._destination)

    @contextmanager
    def _collect_errors(self) -> Iterator[None]:
        try:
            yield
        except BackendError as error:
            self._record(error)

    def _record(self, error: BackendError) -> None:
        """Show the first error at once: the rest of the visit may take hours."""
        if error.code == UNSUPPORTED and not self._destination.rejects_checksums:
            raise error
        if not self._errors:
            self._errors.append(error)
            _note(self._destination, error)


def _open(place: Place) -> SnapshotPlace:
    try:
        secrets = place.secrets
    except SealBrokenError as error:
        raise BackendError(
            say(
                "The destination's keys cannot be decrypted: the panel's secret key "
                "has changed."
            ),
            code=error.code,
            advice=say(
                "Add the previous key to ETCDPANEL_SECRET_KEY_FALLBACKS, or remove "
                "this destination and add it again."
            ),
        ) from error
    files = SnapshotPlace(place.address, secrets, checksums=not place.rejects_checksums)
    is_known = PlaceCopy.objects.filter(place=place).exists()
    identity = files.initialize(secrets.passphrase, is_known=is_known)
    if identity != secrets.identity:  # from now on it opens the copies
        place.seal_secrets(replace(secrets, identity=identity, passphrase=""))
        sealed = place.sealed_secrets
        _keep(place, sealed_secrets=sealed, is_encrypted=bool(identity))
    return files


def _unexpected(error: Exception) -> BackendError:
    return BackendError(
        say("Copying failed unexpectedly: {why}", why=quote(repr(error), 200)),
        code="place_error",
        advice=say("The worker's log has the details."),
    )


def _note_success(place: Place) -> None:
    _keep(
        place,
        looked_at=timezone.now(),
        failures=0,
        next_try_at=None,
        code="",
        reason={},
        cure={},
    )


def _note(place: Place, error: BackendError) -> None:
    """Why it failed; the next try comes after a pause that grows."""
    pause = min(_FIRST_PAUSE * 2 ** min(place.failures, 10), _LONGEST_PAUSE)
    _keep(
        place,
        code=error.code,
        reason=error.text.as_json(),
        cure=error.advice.as_json(),
        looked_at=timezone.now(),
        failures=min(place.failures + 1, _MOST_COUNTED),
        next_try_at=timezone.now() + pause,
    )


def _keep(place: Place, **changes: object) -> None:
    Place.objects.filter(pk=place.pk).update(**changes)
