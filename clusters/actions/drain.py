"""Drain a host: mark it, and start a move for each of its clusters."""

from collections.abc import Collection
from dataclasses import dataclass, replace

from django.db import IntegrityError, transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.advisory_log import log_advisory
from clusters.actions.audit import record
from clusters.actions.lookup import find_cluster, require_generation
from clusters.actions.members.changes import (
    require_previewed_plan,
    serialize_change_request,
    start_change,
)
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
)
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.models import Host, Operation
from clusters.queries.members.changes import MemberChange
from clusters.queries.members.drain import (
    DrainPreview,
    DrainRequest,
    clusters_on_host,
    preview_drain,
)

_MAX_ATTEMPTS = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class Drain:
    """The plan of a drain, and one operation for each cluster that is moving."""

    plan: DrainPreview
    operations: tuple[Operation, ...]


@action("host.drain", Policy.MANAGE_HOSTS, target="request.host")
def drain_host(
    actor: Actor,
    request: DrainRequest,
    *,
    accept: Collection[str] = (),
    previewed: str = "",
) -> Drain:
    """Start all moves, or raise SpecError and change nothing.

    A repeated request returns the operations that are still running, so it needs no
    idempotency key. `previewed` is the fingerprint of the plan that the user saw.
    """
    for cluster in clusters_on_host(request.host):
        refresh_observation(cluster.name)
    for _ in range(_MAX_ATTEMPTS):
        plan = preview_drain(request)
        require_accepted(plan.problems, accept)
        require_previewed_plan(plan.fingerprint, previewed)
        try:
            with transaction.atomic():
                return _start(replace(actor, key=""), request, plan, accept)
        except IntegrityError:  # a port was taken concurrently
            continue
    raise concurrent_change_error(request.host)


def _start(
    actor: Actor, request: DrainRequest, plan: DrainPreview, accept: Collection[str]
) -> Drain:
    if Host.objects.filter(name=plan.host, is_drained=False).update(is_drained=True):
        old, new = {"is_drained": False}, {"is_drained": True}
        record(actor, target=plan.host, old=old, new=new)
    operations = [
        *Operation.objects.filter(pk__in=[each.operation for each in plan.running]),
        *(_start_move(actor, request, change, accept) for change in plan.changes),
    ]
    return Drain(
        plan=replace(plan, is_drained=True),
        operations=tuple(sorted(operations, key=lambda each: each.cluster_name)),
    )


def _start_move(
    actor: Actor, request: DrainRequest, change: MemberChange, accept: Collection[str]
) -> Operation:
    cluster = find_cluster(change.cluster)
    require_generation(cluster, change.generation)
    # Accepting an outage of one cluster must not turn off the checks of the others.
    has_outage = any(problem.code == BREAKS_QUORUM for problem in change.problems)
    codes = [code for code in accept if has_outage or code != BREAKS_QUORUM]
    stored = serialize_change_request(cluster.name, request.change_request, codes)
    log_advisory(change.problems)  # not those of the other clusters
    return start_change(actor, cluster, change, stored)
