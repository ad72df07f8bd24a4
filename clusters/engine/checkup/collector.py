"""Collect each cluster's evidence when it is due.

A periodic task does this, so the health monitor never waits for it. A claim moves
`due_at` ahead: a worker that dies costs its cluster one collection.
"""

import random
import time
from dataclasses import replace
from datetime import timedelta

from django.db.models import BigIntegerField, Exists, F, OuterRef, Q, QuerySet
from django.db.models.fields.json import KeyTextTransform
from django.db.models.functions import Cast, Now
from django.utils import timezone

from clusters.core.advice.evidence import Evidence
from clusters.core.errors import PanelError
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.health.space import NEARLY_FULL
from clusters.engine import routing, shutdown, wiring
from clusters.engine.checkup.external import read_external_evidence
from clusters.engine.checkup.history import CALL_SECONDS, read_history
from clusters.engine.cluster_network import join_networks
from clusters.engine.error_isolation import isolate_errors
from clusters.engine.health import claims
from clusters.etcd.connection import EtcdConnection
from clusters.etcd.kubernetes import with_kubernetes
from clusters.models import CheckupEvidence, Cluster, Observation, Operation
from clusters.models.operation import READ_ONLY_KINDS

# A random interval spreads out the clusters that were created together.
INTERVAL_SECONDS = (600, 900)
# Until the history has been read once
RETRY_AFTER = timedelta(minutes=2)
# Kubernetes is looked for again after a new cluster's first write, after those with
# which an API server starts, and this often while a nearly full cluster is written.
_FIRST_REVISIONS = (2, 100)
_WHILE_NEARLY_FULL = timedelta(minutes=1)
# One run starts no collection after this time, to free its worker process.
RUN_SECONDS = 4.0
MAX_PER_RUN = 50
# While health checks are behind, as after a start, they need the CPU more.
MAX_PER_RUN_IF_BUSY = 5


def collect_due() -> int:
    """Collect evidence, first for new and changed clusters; return their count."""
    deadline, count = time.monotonic() + RUN_SECONDS, 0
    due = _due_clusters(MAX_PER_RUN)
    is_busy = len(due) == MAX_PER_RUN and claims.are_health_checks_behind()
    for cluster in due[:MAX_PER_RUN_IF_BUSY] if is_busy else due:
        if time.monotonic() > deadline or shutdown.is_stop_requested():
            break
        with isolate_errors(cluster):
            count += _collect(cluster)
    return count


@routing.compiled_for_worker
def _due_clusters(limit: int) -> QuerySet[Cluster]:
    """Include external clusters that are down: a certificate may have expired."""
    later_changes = Operation.objects.filter(
        cluster=OuterRef("pk"),
        finished_at__range=(OuterRef("checkup_evidence__started_at"), Now()),
    ).exclude(kind__in=READ_ONLY_KINDS)
    is_due = (
        Q(checkup_evidence=None)
        | Q(checkup_evidence__due_at__lte=Now())
        | Q(checkup_evidence__started_at__gt=Now())  # the clock was set back
        | Q(checkup_evidence__generation__lt=F("generation"))
        | Exists(later_changes)
        | _may_have_gained_kubernetes()
    )
    can_answer = Q(observation__facts__serving__gt=0) | Q(external__isnull=False)
    return (
        claims.monitored_clusters()
        .annotate(revision=_number("observation__facts__timed_revision"))
        .alias(
            checked=_number("checkup_evidence__values__checked_revision"),
            db_size=_number("observation__facts__space__size"),
            quota=_number("observation__facts__space__quota"),
        )
        .filter(is_due, can_answer)
        .select_related("checkup_evidence", "external__via")
        .order_by(F("checkup_evidence__due_at").asc(nulls_first=True))
    )[:limit]


def _number(path: str) -> Cast:
    parent, _, key = path.rpartition("__")
    return Cast(KeyTextTransform(key, parent), BigIntegerField())


def _may_have_gained_kubernetes() -> Q:
    is_urgent = Q(
        quota__gt=0,
        db_size__gte=F("quota") * NEARLY_FULL,
        checkup_evidence__started_at__lt=Now() - _WHILE_NEARLY_FULL,
    )
    for revision in _FIRST_REVISIONS:
        is_urgent |= Q(checked__lt=revision, revision__gte=revision)
    return is_urgent & Q(
        checkup_evidence__values__has_kubernetes=False,
        checkup_evidence__collected_at__gte=F("checkup_evidence__started_at"),
        revision__gt=F("checked"),
    )


def _collect(cluster: Cluster) -> bool:
    """Claim the cluster and store its evidence; False if another worker has it."""
    row = getattr(cluster, "checkup_evidence", None)
    if not _claim(cluster, row):
        return False
    previous = Evidence.from_json(row.values if row else {})
    if row and row.generation != cluster.generation:
        previous = replace(previous, anonymous_probe_at=0.0)
    read = _read_managed_evidence if cluster.is_managed else read_external_evidence
    rows = CheckupEvidence.objects.filter(pk=cluster.pk, generation=cluster.generation)
    try:
        evidence = read(cluster, previous, timezone.now().timestamp())
    except PanelError:  # lost credentials or keys, which the health check reports
        return True
    evidence = replace(evidence, checked_revision=vars(cluster)["revision"] or 0)
    rows.update(values=evidence.as_json(), collected_at=Now())
    if evidence.history is None and not auto_compacts(cluster.options):
        rows.update(due_at=Now() + RETRY_AFTER)
    return True


def _claim(cluster: Cluster, row: CheckupEvidence | None) -> bool:
    interval = timedelta(seconds=random.uniform(*INTERVAL_SECONDS))  # noqa: S311
    claim = {
        "generation": cluster.generation,
        "started_at": Now(),
        "due_at": Now() + interval,
    }
    rows = CheckupEvidence.objects
    if row is None:
        return rows.get_or_create(cluster_id=cluster.pk, defaults=claim)[1]
    return bool(rows.filter(pk=row.pk, due_at=row.due_at).update(**claim))


def _read_managed_evidence(cluster: Cluster, before: Evidence, now: float) -> Evidence:
    """Read what the definition and health checks do not supply."""
    if compacts := auto_compacts(cluster.options):
        before = replace(before, history=None)
    serving = Observation.objects.filter(member__cluster=cluster, facts__serves=True)
    member = serving.values_list("member__name", flat=True).first()
    if member is None or not (spec := cluster.to_spec()).has_member(member):
        return before
    backends = wiring.build_backends(spec)
    join_networks(spec, backends)
    etcd = backends.etcd(spec)
    if not isinstance(etcd, EtcdConnection):  # fake members have no port to dial
        return before
    access = etcd.access(member)
    history = None if compacts else read_history(access, before.history, now)
    return replace(with_kubernetes(before, access, CALL_SECONDS), history=history)
