"""Warnings about continuous backup: lag, recent gaps and late copies."""

import uuid
from collections.abc import Iterator, Sequence
from datetime import timedelta

from django.utils import timezone

from clusters.core.advice.finding import (
    Finding,
    build_warning,
)
from clusters.core.backups.change_log import GAP_CAUSES, GapReason
from clusters.core.clock import format_time
from clusters.core.text import Text, say
from clusters.models import ChangeRecorder, ChangeSegment, Cluster, Place

MAX_LAG_SECONDS = 60
_GAP_SHOWN = timedelta(hours=1)


def change_log_warnings(
    clusters: Sequence[Cluster],
) -> Iterator[tuple[uuid.UUID, Finding]]:
    schedules = (getattr(cluster, "snapshot_schedule", None) for cluster in clusters)
    if not (ids := [one.pk for one in schedules if one and one.continuous]):
        return
    now = timezone.now()
    late = now.timestamp() - MAX_LAG_SECONDS
    for row in ChangeRecorder.objects.filter(pk__in=ids):
        if (since := row.confirmed_at or row.created_at.timestamp()) < late:
            what = say(
                "Changes after {when} UTC are not in the change log. {why}",
                when=format_time(since),
                why=Text.from_json(row.reason),
            )
            do = Text.from_json(row.advice) or say("Check the panel's worker.")
            label = say("change log behind")
            found = build_warning(code="change_log_lag", label=label, what=what, do=do)
            yield row.pk, found
        if row.gap_at and now - row.gap_at < _GAP_SHOWN:
            cause = GAP_CAUSES[GapReason(row.gap_reason)]
            what = say("The change log has a new gap. {cause}", cause=cause)
            do = say(
                "See the Backups tab. While the cluster serves, a new snapshot follows."
            )
            label = say("change log gap")
            found = build_warning(code="change_log_gap", label=label, what=what, do=do)
            yield row.pk, found
    for place in Place.objects.filter(created_at__lt=now - timedelta(minutes=5)):
        pending = ChangeSegment.pending_uploads(place, MAX_LAG_SECONDS).order_by()
        behind = set(pending.values_list("cluster_uuid", flat=True).distinct())
        what = say(
            "The change log has not reached the destination {name}.", name=place.name
        )
        do = say("Check the link to the destination and the panel's worker.")
        label = say("copy overdue")
        for pk in (pk for pk in ids if str(pk) in behind and not place.code):
            yield (
                pk,
                build_warning(code="change_log_copy", label=label, what=what, do=do),
            )
