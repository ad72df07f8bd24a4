"""Load what a scrape needs from the database, so that its thread needs no query."""

import uuid
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from clusters.core.etcd.access import Credentials
from clusters.core.external.survey import PROXY_ID
from clusters.core.health.status import MemberStatus
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.series import Series
from clusters.core.spec import Role
from clusters.engine import wiring
from clusters.engine.error_isolation import isolate_errors
from clusters.engine.monitor import quick
from clusters.engine.monitor.quick import DueCluster
from clusters.etcd.connection import Connection, EtcdConnection
from clusters.models import MetricScrape, Observation
from clusters.models.credentials import LoginLostError

# The sizes of an older health check do not stand in for a member's metrics.
_MAX_CHECK_AGE_SECONDS = 30
# A member that runs may serve /metrics although it fails a probe, as on a slow disk.
_NOT_RUNNING = (MemberStatus.UNSTARTED, MemberStatus.CRASH_LOOP, MemberStatus.LOST)


class Target(NamedTuple):
    """A member as its last health check saw it; `member_id` is 0 if unknown.

    The connection knows it as `address`. With an `obstacle` it is not dialed.
    """

    name: str
    member_id: int
    address: str
    is_answering: bool
    sizes: Mapping[Series, float]
    obstacle: ScrapeProblem | None = None


class DueScrape(NamedTuple):
    """A claimed cluster. `loaded_at` is Unix time by the database's clock."""

    row: MetricScrape
    loaded_at: float
    etcd: Connection
    targets: list[Target]


def load(cluster_ids: Collection[uuid.UUID]) -> list[DueScrape]:
    """Read the clusters in a constant number of queries, and one per SSH tunnel."""
    rows = MetricScrape.objects.in_bulk(cluster_ids)
    observations = Observation.objects.filter(member__cluster__in=cluster_ids)
    columns = observations.values_list("member", "status", "facts")
    members = {pk: facts | {"status": status} for pk, status, facts in columns}
    found = []
    for due in quick.load(rows):
        # Without its credentials, an external cluster gets no health checks either.
        with isolate_errors(due.cluster), suppress(LoginLostError):
            if due.spec.is_managed:
                targets = _managed_targets(due, members)
                etcd = wiring.connection_for(
                    due.spec, due.hosts, Credentials(), authorities=due.authorities
                )
            else:
                targets = _external_targets(due)
                settings = due.cluster.external.to_settings()
                etcd = EtcdConnection(wiring.external_access(settings))
            row = rows[due.cluster.pk]
            found.append(DueScrape(row, due.start.time, etcd, list(targets)))
    return found


def _managed_targets(
    due: DueCluster, observed: Mapping[int, Mapping[str, Any]]
) -> Iterator[Target]:
    quota = (due.start.previous.get("space") or {}).get("quota")
    for member in due.members:
        if member.role == Role.PROXY:
            continue
        facts = observed.get(member.pk, {})
        is_down = facts.get("status") in _NOT_RUNNING
        yield Target(
            name=member.name,
            member_id=int(facts.get("id") or facts.get("last_id") or "0", 16),
            address=member.name,
            is_answering=facts.get("status") == MemberStatus.STARTED,
            sizes=_sizes(due, facts, quota),
            obstacle=ScrapeProblem.MEMBER_DOWN if is_down else None,
        )


def _external_targets(due: DueCluster) -> Iterator[Target]:
    for member in due.spec.members:
        facts = due.start.previous.get("members", {}).get(member.etcd_id, {})
        target = Target(
            name=member.name,
            member_id=int(member.etcd_id, 16),
            address=member.external_url,
            is_answering=facts.get("status") == MemberStatus.STARTED,
            sizes=_sizes(due, facts, facts.get("quota")),
            obstacle=None if member.external_url else ScrapeProblem.NO_ENDPOINT,
        )
        if member.etcd_id == PROXY_ID:  # each answer may be another member's
            target = target._replace(sizes={}, obstacle=ScrapeProblem.NOT_A_MEMBER)
        yield target


def _sizes(
    due: DueCluster, facts: Mapping[str, Any], quota: int | None
) -> dict[Series, float]:
    age = due.start.time - due.start.previous.get("probed_at", 0)
    if abs(age) > _MAX_CHECK_AGE_SECONDS or not facts.get("db_size"):
        return {}
    sizes = {
        Series.SIZE: facts["db_size"],
        Series.IN_USE: facts.get("db_size_in_use"),
        Series.QUOTA: quota,
    }
    return {series: size for series, size in sizes.items() if size and size > 0}
