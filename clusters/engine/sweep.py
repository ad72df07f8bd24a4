"""The periodic sweep for pending or abandoned work and needed repairs.

Safe to run in parallel. The sweep alone is enough for correctness; task messages only
make things faster.
"""

import logging
import uuid
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any, NamedTuple

from django.db import connection
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from clusters.core.observed import ObservedCluster
from clusters.core.plan.discovery import dns_repair_steps
from clusters.core.plan.lifecycle import joining_members, restartable_members
from clusters.core.recommendations.action import MAX_REPAIRS
from clusters.core.spec import LOCAL_KINDS, ClusterSpec
from clusters.core.text import Text, say
from clusters.engine import routing, wiring
from clusters.engine.error_isolation import isolate_errors
from clusters.engine.health import (
    automation,
    claims,
    full_check,
    repair_report,
    superseded_data,
)
from clusters.engine.health.host_trial import run_due_trial
from clusters.engine.health.repairable_drift import describe_repairable_drift
from clusters.engine.health.threads import database_slot
from clusters.engine.hosts import ownership
from clusters.engine.lease.takeover import release_abandoned_operations
from clusters.models import (
    Cluster,
    DiscoveryToken,
    Host,
    Installation,
    Observation,
    Operation,
    PreflightCheck,
    RevisionTime,
    StateTransition,
)
from clusters.models.backups.clock_guard import may_delete_by_age
from clusters.models.check import CheckState
from clusters.models.clusters.formation import has_formed
from clusters.models.clusters.repair_limit import REPAIR_WINDOW, repairs_count_since
from clusters.models.db.compiled import compiled_once
from clusters.models.discovery_token import TokenState
from clusters.models.event import LogLine
from clusters.models.operation import OperationKind
from clusters.models.tls.authorities import are_keys_lost

log = logging.getLogger(__name__)

Enqueue = Callable[[uuid.UUID], object]

REENQUEUE_AFTER = timedelta(seconds=2)
HOST_INTERVAL = timedelta(seconds=10)
OVERDUE = 3 * HOST_INTERVAL
# A repair that did not help is not repeated immediately.
REPAIR_COOLDOWN = timedelta(seconds=30)
# Shorter than the interval between two health checks of a cluster.
ENGINE_GRACE_PERIOD = timedelta(seconds=4)
# The time that the health monitor gets to claim a due cluster before a task checks it.
GRACE_SECONDS = 1.5
MAX_UNCLAIMED = 200
CHECK_THREADS = 8


class Checked(NamedTuple):
    """The outcome of a full health check."""

    observed: ObservedCluster
    has_started_repair: bool


def enqueue_due_operations(enqueue: Enqueue) -> int:
    """Release dead workers' operations, enqueue all due ones, return the count."""
    if not (release_abandoned_operations() and _any_claimable_operation()):
        return 0
    count = 0
    not_enqueued = Q(rung_at=None) | Q(rung_at__lt=Now() - REENQUEUE_AFTER)
    own = Operation.claimable().exclude(routing.foreign_operations())
    waiting = own.filter(not_enqueued).order_by("next_run_at")
    for pk in waiting.values_list("pk", flat=True)[:100]:
        owned = Operation.objects.filter(not_enqueued, pk=pk)
        if owned.update(rung_at=Now()):
            enqueue(pk)
            count += 1
    return count


@compiled_once
def _any_claimable_operation() -> QuerySet[Operation, Any]:
    return Operation.claimable().order_by().values_list("pk")[:1]


def get_pending_checks() -> tuple[uuid.UUID, ...]:
    """Return the checks that no worker began in time, or whose worker died."""
    if not _any_unfinished_check():
        return ()
    late = _claimable_checks().filter(created_at__lt=Now() - REENQUEUE_AFTER)
    return tuple(routing.without_foreign_checks(late)[:20])


def get_claimable_checks() -> list[tuple[uuid.UUID, int | None]]:
    """Return the checks that this worker can begin, oldest first, with their users."""
    rows = _claimable_checks().order_by("created_at")
    own = set(routing.without_foreign_checks(rows))
    return [row for row in rows.values_list("pk", "actor") if row[0] in own]


def _claimable_checks() -> QuerySet[PreflightCheck]:
    free = PreflightCheck.objects.filter(
        PreflightCheck.where_free(wiring.get_lease_duration())
    )
    return free.exclude(state=CheckState.DONE).filter(expires_at__gt=Now())


def unfinished_checks() -> QuerySet[PreflightCheck]:
    rows = PreflightCheck.objects.filter(
        state__in=(CheckState.QUEUED, CheckState.RUNNING)
    )
    return rows.filter(expires_at__gt=Now()).order_by()


@compiled_once
def _any_unfinished_check() -> QuerySet[PreflightCheck, Any]:
    return unfinished_checks().values_list("pk")[:1]


def get_pending_tokens() -> tuple[uuid.UUID, ...]:
    """Return the requested tokens whose task message was lost."""
    return tuple(_late_tokens(REENQUEUE_AFTER))


@routing.compiled_for_worker
def _late_tokens(age: timedelta) -> QuerySet[DiscoveryToken, uuid.UUID]:
    late = Q(state=TokenState.ASKED, created_at__lt=Now() - age)
    own = DiscoveryToken.objects.exclude(routing.on_foreign_host("store__cluster"))
    return own.filter(late).values_list("pk", flat=True)[:20]


def is_overdue() -> bool:
    """Return whether no worker has checked any of this worker's hosts recently."""
    return not _any_recent_host_check() and routing.own_hosts().exists()


@routing.compiled_for_worker
def _any_recent_host_check() -> QuerySet[Observation, Any]:
    observations = Observation.objects.filter(host__in=routing.own_hosts())
    # A time in the future is from before the database's clock was set back.
    recent = observations.filter(seen_at__range=(Now() - OVERDUE, Now() + OVERDUE))
    return recent.order_by().values_list("pk")[:1]


def record_periodic_task() -> None:
    """Record that a periodic task has reached a worker's pool."""
    Installation.objects.update(last_task_at=Now())


def are_tasks_stalled() -> bool:
    """Return whether periodic tasks are overdue.

    Then the broker is down, no worker consumes, or every pool process is busy.
    """
    return Installation.objects.filter(last_task_at__lt=Now() - OVERDUE).exists()


@compiled_once
def any_row(model: Any) -> QuerySet[Any, Any]:
    """Select one primary key of the model, if it has rows."""
    rows: QuerySet[Any] = model.objects.order_by()
    return rows.values_list("pk")[:1]


def check_hosts(
    *, only_processes: bool = False, only_due: bool = False, host_id: int | None = None
) -> None:
    """Check the hosts in parallel, so that one that hangs does not delay the rest.

    `only_due` omits those that any worker has checked within the usual interval.
    """
    ownership.review_foreign_hosts()
    own = routing.own_hosts()
    if host_id is not None:
        own = own.filter(pk=host_id)
    if only_due:
        recent = (Now() - HOST_INTERVAL, Now() + HOST_INTERVAL)
        own = own.filter(~Q(observation__seen_at__range=recent) | Q(observation=None))
    hosts = list(own.filter(kind__in=LOCAL_KINDS) if only_processes else own)
    _map_in_threads(_check_host, hosts)
    for host in hosts:
        with isolate_errors(host):
            superseded_data.read_superseded_data(host)
    wiring.get_release_store().remove_unused()
    if may_delete_by_age():
        StateTransition.delete_expired()
        RevisionTime.delete_expired()


def _check_host(host: Host) -> None:
    with isolate_errors(host):
        full_check.observe_host(host)
        run_due_trial(host)


def check_clusters() -> int:
    """Check every cluster now; return the number of repairs started."""
    return _check_all(list(claims.monitored_clusters().values_list("pk", flat=True)))


def check_unclaimed() -> int:
    """Check the due clusters that no health monitor has claimed in time.

    Return the number of repairs started.
    """
    interval = claims.interval_seconds(Cluster.objects.count())
    claimed = claims.claim_due(MAX_UNCLAIMED, interval - GRACE_SECONDS, GRACE_SECONDS)
    requested = {claim.cluster_id for claim in claimed if claim.is_requested}
    return _check_all([claim.cluster_id for claim in claimed], requested)


def check_without_repair(cluster_id: uuid.UUID) -> None:
    """Observe a cluster without starting a repair, which would race with a request."""
    check_cluster(cluster_id, may_repair=False)


def check_cluster(
    cluster_id: uuid.UUID,
    *,
    may_repair: bool,
    caches: full_check.Caches = full_check.NO_CACHES,
) -> Checked | None:
    """Run a full health check and start the repair that it calls for.

    Returns None if the cluster is deleted, its checks are paused, or the check failed.
    """
    for cluster in _monitored_cluster(cluster_id):
        with isolate_errors(cluster):
            observed = full_check.observe_cluster(
                cluster, full_check.NO_REPORTS, caches
            )
            return Checked(
                observed, may_repair and _repair_if_needed(cluster, observed)
            )
    return None


@routing.compiled_for_worker
def _monitored_cluster(cluster_id: uuid.UUID) -> QuerySet[Cluster]:
    return claims.monitored_clusters().filter(pk=cluster_id)


def _check_all(
    cluster_ids: Sequence[uuid.UUID], requested: Collection[uuid.UUID] = ()
) -> int:
    def check(cluster_id: uuid.UUID) -> bool:
        checked = check_cluster(cluster_id, may_repair=cluster_id not in requested)
        return checked is not None and checked.has_started_repair

    return sum(_map_in_threads(check, cluster_ids))


def _map_in_threads[Row, Result](
    check: Callable[[Row], Result], rows: Sequence[Row]
) -> list[Result]:
    def check_in_thread(row: Row) -> Result:
        with database_slot():
            return check(row)

    # Other threads would not see the rows of an open transaction.
    if len(rows) <= 1 or connection.in_atomic_block:
        return list(map(check, rows))
    with ThreadPoolExecutor(CHECK_THREADS) as threads:
        return list(threads.map(check_in_thread, rows))


def _repair_if_needed(cluster: Cluster, observed: ObservedCluster) -> bool:
    """Start the repair or maintenance that is due; return whether one was started."""
    is_watched_only = cluster.is_repair_paused or not cluster.is_managed
    lacks_keys = bool(cluster.tls) and (
        are_keys_lost(cluster) or Observation.has_unknown_cas(cluster)
    )
    is_watched_only |= bool(cluster.taken_over_by)
    if (
        is_watched_only
        or lacks_keys
        or Observation.outdated(cluster)
        or Observation.split(cluster)
        or (spec := cluster.to_spec()).is_stopped
    ):
        return False
    if names := _find_members_to_restart(cluster, spec, observed):
        reason = say("A member of {name} stopped. Its data is intact.", name=spec.name)
        return _start_repair(
            cluster, reason, repair_report.collect_exits(cluster, spec, observed, names)
        )
    if joining := joining_members(spec, observed):
        joining_names = ", ".join(member.name for member in joining)
        reason = say(
            "{names} joined as a learner and has not been promoted yet.",
            names=joining_names,
        )
        return _start_repair(cluster, reason)
    if any(dns_repair_steps(spec, observed)):
        reason = say("The name server of {name} stopped.", name=spec.name)
        return _start_repair(cluster, reason)
    automations = (
        automation.replace_lost_member,
        automation.remove_old_data,
        automation.free_space_if_due,
    )
    drift = describe_repairable_drift(cluster, spec, observed, ENGINE_GRACE_PERIOD)
    is_repairing = bool(drift) and _start_repair(cluster, drift)
    return is_repairing or any(start(cluster, spec) for start in automations)


def _find_members_to_restart(
    cluster: Cluster, spec: ClusterSpec, observed: ObservedCluster
) -> set[str]:
    """Return the members to restart; containers must be observed stopped twice.

    An engine that shuts down stops its containers while it still responds, and would
    keep down any that are started in between.
    """
    missing = {member.name for member in restartable_members(spec, observed)}
    if not (missing and spec.capabilities.restarts_members):
        return missing
    lasting = Observation.objects.filter(
        member__cluster=cluster, since__lte=Now() - ENGINE_GRACE_PERIOD
    )
    return missing.intersection(lasting.values_list("member__name", flat=True))


def _start_repair(
    cluster: Cluster, reason: Text, exits: tuple[repair_report.MemberExit, ...] = ()
) -> bool:
    """Start a repair, unless the cluster never formed or repairs do not help."""
    if not _may_repair(cluster):
        return False
    needed = LogLine(code="repair_needed", text=reason)
    return automation.start_automatic_operation(
        cluster,
        OperationKind.REPAIR,
        {},
        needed,
        *(member_exit.as_line() for member_exit in exits),
        explanation=repair_report.format_exits(exits).as_json() if exits else {},
        evidence=repair_report.collect_exit_evidence(exits),
    )


def _may_repair(cluster: Cluster) -> bool:
    if not has_formed(cluster):
        return False
    earlier = Operation.objects.filter(
        cluster=cluster,
        kind=OperationKind.REPAIR,
        created_at__gt=repairs_count_since(cluster),
    )
    if earlier.filter(created_at__gt=Now() - REPAIR_COOLDOWN).exists():
        return False
    recent = earlier.filter(created_at__gt=Now() - REPAIR_WINDOW)
    return recent.count() < MAX_REPAIRS
