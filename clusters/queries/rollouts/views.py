"""Plans and rollouts, for display."""

import json
import uuid
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.db.models import QuerySet

from clusters.core.errors import NotFoundError, Problem
from clusters.core.reconfiguration.upgrades import is_behind
from clusters.core.text import Text, say
from clusters.models import Cluster, Operation, Rollout, RolloutTurn
from clusters.models.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.operation import OperationKind
from clusters.models.rollout import OPEN_STATES
from clusters.queries.rollouts.plan import (
    AUTO_DEFRAGMENT,
    CHECK_HEALTH,
    SCHEDULE,
    SERVER_NAMES,
    Change,
    ClusterPlan,
)
from clusters.queries.texts import translate, translate_stored

MAX_LISTED = 50
_SECRET_FIELDS = ("discovery.token", "discovery.url")
_TITLES = {
    OperationKind.CREATE: say("Create the cluster"),
    OperationKind.CONFIGURE: say("Change the options, one member at a time"),
    OperationKind.ENABLE_TLS: say("Serve TLS beside plain connections"),
    CHECK_HEALTH: say("Check its health again: the last rollout stopped here"),
    SCHEDULE: say("Change the snapshot schedule"),
    SERVER_NAMES: say("Change the extra server names"),
    AUTO_DEFRAGMENT: say("Change automatic defragmentation"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class DifferenceView:
    """A field, with its values in the cluster and in the request."""

    field: str
    current: Any
    wanted: Any

    def __str__(self) -> str:
        old, new = (
            json.dumps(x, ensure_ascii=False) for x in (self.current, self.wanted)
        )
        return f"{self.field}: {old} → {new}"


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeView:
    """One change. In a rollout, it has its operation once that has started."""

    kind: str
    title: str
    state: str = "queued"
    operation: uuid.UUID | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterPlanView:
    """What one cluster needs; `notes` say what its clients must do."""

    name: str
    differences: tuple[DifferenceView, ...]
    changes: tuple[ChangeView, ...]
    notes: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class TurnView:
    """One cluster's part of a rollout."""

    name: str
    state: str
    changes: tuple[ChangeView, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class RolloutView:
    """A rollout. `message` is why it waits, or why it failed."""

    id: uuid.UUID
    kind: str
    state: str
    is_over: bool
    message: str
    actor: str
    observe_seconds: int
    in_window: bool
    created_at: datetime
    finished_at: datetime | None
    clusters: tuple[TurnView, ...]


def describe_plans(plans: Sequence[ClusterPlan]) -> tuple[ClusterPlanView, ...]:
    """Return the clusters that differ."""
    return tuple(
        ClusterPlanView(
            name=plan.name,
            differences=tuple(
                DifferenceView(
                    field=name,
                    current="…" if name in _SECRET_FIELDS else old,
                    wanted="…" if name in _SECRET_FIELDS else new,
                )
                for name, (old, new) in plan.differences.items()
            ),
            changes=tuple(map(_describe_change, plan.changes)),
            notes=tuple(plan.notes),
        )
        for plan in plans
        if plan.changes or plan.differences
    )


def collect_problems(plans: Sequence[ClusterPlan]) -> tuple[Problem, ...]:
    """Return each problem once, with its cluster's name before its field."""
    named = (
        replace(problem, field=f"{plan.name[:40]}.{problem.field}")
        for plan in plans
        for problem in plan.problems
    )
    return tuple({(p.field, p.code, str(p.text)): p for p in named}.values())


def find_rollout(rollout_id: uuid.UUID, scope: ClusterScope = ALL_CLUSTERS) -> Rollout:
    if (row := _visible(scope).filter(pk=rollout_id).first()) is None:
        raise NotFoundError(say("There is no such rollout."), code="no_such_rollout")
    return row


def rollout_view(
    rollout_id: uuid.UUID, scope: ClusterScope = ALL_CLUSTERS
) -> RolloutView:
    row = find_rollout(rollout_id, scope)
    started = Operation.objects.filter(
        actor_name=row.actor_name, idempotency_key__startswith=f"rollout:{row.pk}:"
    )
    rows = started.values_list("idempotency_key", "pk", "state")
    return _describe(
        row, {key: {"operation": pk, "state": state} for key, pk, state in rows}
    )


def rollout_list(scope: ClusterScope = ALL_CLUSTERS) -> list[RolloutView]:
    """Return the latest rollouts, without their operations."""
    rows = _visible(scope).prefetch_related("turns")[:MAX_LISTED]
    return [_describe(row, {}) for row in rows]


def upgradable_clusters(chosen: Sequence[str]) -> list[tuple[str, str]]:
    """Return the name and release of the chosen clusters and of those behind."""
    rows = Cluster.objects.filter(serves="", external=None).values_list(
        "name", "version"
    )
    return [
        (name, version)
        for name, version in rows
        if name in chosen or is_behind(version)
    ]


def _visible(scope: ClusterScope) -> QuerySet[Rollout]:
    """A limited token sees the rollouts that concern only its clusters."""
    if scope.uuids is None:
        return Rollout.objects.all()
    hidden = RolloutTurn.objects.exclude(cluster_uuid__in=sorted(scope.uuids))
    return Rollout.objects.exclude(turns__in=hidden)


def _describe(row: Rollout, operations: dict[str, dict[str, Any]]) -> RolloutView:
    def describe(turn: RolloutTurn, index: int, change: Change) -> ChangeView:
        state = (
            "succeeded"
            if index < turn.done
            else "queued"
            if turn.state in OPEN_STATES
            else "cancelled"
        )
        found = operations.get(turn.get_key(index), {"state": state})
        return replace(_describe_change(change), **found)

    turns = (
        TurnView(
            name=turn.cluster_name,
            state=turn.state,
            changes=tuple(describe(turn, *each) for each in enumerate(turn.changes)),
        )
        for turn in row.turns.all()
    )
    return RolloutView(
        id=row.pk,
        kind=row.kind,
        state=row.state,
        is_over=row.state not in OPEN_STATES,
        message=translate_stored(row.message),
        actor=row.actor_name,
        observe_seconds=row.observe_seconds,
        in_window=row.in_window,
        created_at=row.created_at,
        finished_at=row.finished_at,
        clusters=tuple(turns),
    )


def _describe_change(change: Change) -> ChangeView:
    return ChangeView(kind=str(change["kind"]), title=translate(_get_title(change)))


def _get_title(change: Change) -> Text:
    match change["kind"]:
        case OperationKind.UPGRADE:
            return say("Upgrade to {version}", version=change["version"])
        case OperationKind.RESIZE:
            return say("Change the number of members to {size}", size=change["size"])
        case OperationKind.MOVE:
            return say(
                "Spread the members over {hosts}", hosts=", ".join(change["hosts"])
            )
        case kind:
            return _TITLES[kind]
