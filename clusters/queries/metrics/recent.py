"""The latest metrics of members, and why some have none."""

import uuid
from collections.abc import Collection, Mapping
from typing import NamedTuple

from django.db.models.functions import Now

from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.recent import MemberMetrics
from clusters.core.metrics.schedule import Schedule
from clusters.models import MetricScrape


class ClusterMetrics(NamedTuple):
    """The latest scrape of a cluster, by member name.

    A member with a problem still has its sizes, if health checks report them.
    """

    members: Mapping[str, MemberMetrics]
    problems: Mapping[str, ScrapeProblem]
    schedule: Schedule


def recent_metrics(
    cluster_ids: Collection[uuid.UUID] | None = None,
) -> dict[uuid.UUID, ClusterMetrics]:
    """Return the metrics of these or all clusters by ID, in one query.

    A cluster is missing until its first scrape.
    """
    rows = MetricScrape.objects.filter(version__gt=0)
    if cluster_ids is not None:
        rows = rows.filter(cluster__in=cluster_ids)
    columns = ("pk", Now(), "recent", "problems", "configured_interval", "interval")
    found = {}
    for pk, now, recent, problems, *intervals in rows.values_list(*columns):
        schedule = Schedule(*intervals)
        limits = (now.timestamp(), schedule.max_age, schedule.election_window)
        found[pk] = ClusterMetrics(
            members={
                name: MemberMetrics.from_json(stored).as_of(*limits)
                for name, stored in sorted(recent.items())
            },
            problems={name: ScrapeProblem(code) for name, code in problems.items()},
            schedule=schedule,
        )
    return found
