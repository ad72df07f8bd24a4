"""Claim the clusters that are due for a scrape, so that workers share them.

As with health checks, a claim only moves the due time ahead. It locks `MetricScrape`
rows and never a cluster's, which health checks and operations need.
"""

import uuid
from datetime import timedelta

from django.db import transaction
from django.db.models import F, Q
from django.db.models.functions import Now

from clusters.engine.health.claims import monitored_clusters
from clusters.models import MetricScrape

_OVERDUE = timedelta(seconds=2)
_CLOCK_TOLERANCE = timedelta(seconds=10)


def are_health_checks_behind() -> bool:
    return monitored_clusters().filter(next_check_at__lt=Now() - _OVERDUE).exists()


def claim_due(limit: int, interval: float) -> list[uuid.UUID]:
    """Claim up to `limit` clusters that have had a health check, longest overdue first.

    A time later than any claim could have set is due too: the clock was set back, or
    the interval shortened.
    """
    ahead = Now() + timedelta(seconds=interval)

    def is_due(field: str) -> Q:
        too_late = Q(**{f"{field}__gt": ahead + _CLOCK_TOLERANCE})
        return Q(**{field: None}) | Q(**{f"{field}__lte": Now()}) | too_late

    due_at = "metric_scrape__next_scrape_at"
    clusters = monitored_clusters().filter(is_due(due_at), observation__isnull=False)
    clusters = clusters.order_by(F(due_at).asc(nulls_first=True))
    # On SQLite a transaction takes the write lock, which an idle poll must not do.
    if not (due := list(clusters.values_list("pk", due_at)[:limit])):
        return []
    rows = MetricScrape.objects.filter(is_due("next_scrape_at"), pk__in=dict(due))
    with transaction.atomic():
        new = [MetricScrape(cluster_id=pk) for pk, at in sorted(due) if at is None]
        MetricScrape.objects.bulk_create(new, ignore_conflicts=True)
        ids = list(
            rows.select_for_update(skip_locked=True).values_list("pk", flat=True)
        )
        MetricScrape.objects.filter(pk__in=ids).update(next_scrape_at=ahead)
    return ids
