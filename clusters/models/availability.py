"""Whether a snapshot or a segment is here, can be fetched, or is lost.

The state is derived from the flags of its row and of its copies. Only this module reads
those flags (tests/models/test_availability.py).
"""

from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Any, ClassVar, Self

from django.db import models
from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

# The `listed_size` of a copy that a listing lacked.
ABSENT = -1
# The `refused_at` of a copy that a repair has read, and found damaged or missing.
_CONFIRMED = datetime.fromtimestamp(0, UTC)
# Each attempt may upload the whole file before it is refused.
_RETRY_AFTER_REFUSAL = timedelta(hours=6)


class Availability(StrEnum):
    """Where an intact file is, as far as the panel knows."""

    HERE = "here"
    FETCHABLE = "fetchable"
    LOST = "lost"


class CopyQuerySet[Row: models.Model](models.QuerySet[Row]):
    """The copies of snapshots, or of segments."""

    def at(self, destination: models.Model) -> Self:
        return self.filter(place=destination)

    def usable(self) -> Self:
        """Select those that are not known to be damaged or missing."""
        return self.filter(is_damaged=False)

    def reachable(self) -> Self:
        """Select the usable ones whose destination is not failing."""
        return self.usable().filter(place__code="")

    def damaged(self) -> Self:
        return self.filter(is_damaged=True)

    def replaceable(self) -> Self:
        """Select the damaged ones, unless an overwrite was refused just now."""
        now = timezone.now()  # a later time is from a wrong clock
        recent = (now - _RETRY_AFTER_REFUSAL, now)
        return self.damaged().exclude(refused_at__range=recent)

    def unrefused(self) -> Self:
        """Select the damaged ones of which no overwrite has failed."""
        return self.damaged().filter(Q(refused_at=None) | Q(refused_at=_CONFIRMED))

    def forget_checks(self) -> None:
        """Have the next listing judge them again, as if they were new."""
        self.update(is_damaged=False, listed_size=None, refused_at=None)

    def forget_listings(self) -> None:
        """Do not count it as a loss if the next listing lacks a usable copy."""
        self.usable().update(listed_size=None)


class Copy(models.Model):
    """A file at one destination."""

    # A listing or a read found it damaged or missing.
    is_damaged = models.BooleanField(default=False, db_default=False)
    # The stored file's size when it was last written or checked.
    listed_size = models.BigIntegerField(null=True)
    # When replacing the damaged file last failed, or `_CONFIRMED`.
    refused_at = models.DateTimeField(null=True)

    class Meta:
        abstract = True

    @property
    def is_usable(self) -> bool:
        return not self.is_damaged

    @property
    def is_refused(self) -> bool:
        return self.refused_at not in {None, _CONFIRMED}

    @property
    def is_damage_confirmed(self) -> bool:
        return self.refused_at == _CONFIRMED

    def confirm_damage(self) -> None:
        """Record a repair's verdict, which lasts until the next repair is requested."""
        self._update(refused_at=_CONFIRMED)

    def record_check(self, size: int, *, is_complete: bool) -> None:
        """Record a listing's verdict. Damage ends only if the size has changed."""
        has_changed = self.listed_size not in {None, size}
        if has_changed or not is_complete:
            self.is_damaged = not is_complete
            self._update(is_damaged=self.is_damaged)
        if has_changed:
            self._update(refused_at=None)
        self.listed_size = size
        self._update(listed_size=size)

    def record_refusal(self, at: datetime) -> None:
        self._update(refused_at=at)

    def record_replacement(self, size: int) -> None:
        self._update(is_damaged=False, listed_size=size, refused_at=None)

    def _update(self, **fields: object) -> None:
        """Unlike `save`, do nothing if the row was deleted meanwhile."""
        self._meta.default_manager.filter(pk=self.pk).update(**fields)  # type: ignore[union-attr]


class _FileQuerySet[Row: models.Model](models.QuerySet[Row]):
    """Rows that have the flags `is_here` and `wanted_here`, and related `copies`."""

    _IS_DAMAGED: ClassVar[Q]

    def without_copy_at(self, destination: models.Model) -> Self:
        return self.exclude(copies__place=destination)

    def here(self) -> Self:
        return self.filter(self._is_here())

    def fetchable(self) -> Self:
        return self.filter(~self._is_here(), self._can_fetch())

    def lost(self) -> Self:
        return self.filter(~self._is_here(), ~self._can_fetch())

    def restorable(self) -> Self:
        """Select those that are here or can be fetched."""
        return self.filter(self._is_here() | self._can_fetch())

    def on_disk(self) -> Self:
        """Select those that take space on the panel's disk, also if damaged."""
        return self.filter(is_here=True)

    def off_disk(self) -> Self:
        return self.filter(is_here=False)

    def without_files(self) -> Self:
        """Select those of which not even a damaged file is known."""
        return self.off_disk().filter(copies=None)

    def requested(self) -> Self:
        """Select those whose download somebody has asked for."""
        return self.filter(wanted_here=True)

    def _is_here(self) -> Q:
        return Q(~self._IS_DAMAGED, is_here=True)

    def _can_fetch(self) -> Q:
        relation: Any = self.model._meta.get_field("copies")  # noqa: SLF001 (Django's public API)
        own = {relation.field.name: OuterRef("pk")}
        return Q(Exists(relation.related_model.objects.usable().filter(**own)))


class SnapshotQuerySet[Row: models.Model](_FileQuerySet[Row]):
    """A damaged snapshot is replaced with its copy without a request."""

    # Without `has_key`, its negation would also drop the manifests that lack the key.
    _IS_DAMAGED = Q(manifest__has_key="damaged", manifest__damaged=True)

    def verified(self) -> Self:
        return self.exclude(proven_at=None)

    def to_download(self) -> Self:
        is_needed = Q(wanted_here=True) | Q(is_here=True)
        return self.fetchable().filter(is_needed, deleted_at=None)


class SegmentQuerySet[Row: models.Model](_FileQuerySet[Row]):
    """A segment that is marked as damaged has been given up, with all its copies."""

    _IS_DAMAGED = Q(is_damaged=True)

    def to_download(self) -> Self:
        return self.fetchable().requested()

    def given_up(self) -> Self:
        return self.filter(self._IS_DAMAGED)

    def _can_fetch(self) -> Q:
        return ~self._IS_DAMAGED & super()._can_fetch()


def get_availability(row: Any) -> Availability:
    """Return a snapshot's or a segment's state. Prefetch `copies` for many rows."""
    if is_here(row):
        return Availability.HERE
    is_given_up = not hasattr(row, "manifest") and row.is_damaged
    can_fetch = not is_given_up and any(copy.is_usable for copy in row.copies.all())
    return Availability.FETCHABLE if can_fetch else Availability.LOST


def is_here(row: Any) -> bool:
    """Return whether the state is HERE. Unlike the field, it needs an intact file."""
    is_snapshot = hasattr(row, "manifest")
    is_damaged = row.manifest.get("damaged") if is_snapshot else row.is_damaged
    return bool(row.is_here and not is_damaged)


def is_on_disk(row: Any) -> bool:
    return bool(row.is_here)


def is_coming(row: Any) -> bool:
    """Return whether `to_download` selects a snapshot."""
    is_needed = row.wanted_here or row.is_here
    return is_needed and get_availability(row) is Availability.FETCHABLE
