"""Plans and rollouts, for display."""

import json
import math
import uuid
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.etcd.options import OPTIONS
from clusters.core.quantities import format_size
from clusters.core.reconfiguration.upgrades import is_behind
from clusters.core.rollouts.fields import WINDOW
from clusters.core.text import NOTHING, say
from clusters.models import Cluster, Operation, Rollout, RolloutTurn
from clusters.models.cluster import NOT_A_STORE
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.operation import OperationKind
from clusters.models.rollout import OPEN_STATES, RolloutState
from clusters.queries.lookup import ids_with_prefix
from clusters.queries.rollouts.changes import Change, get_title, load_change
from clusters.queries.rollouts.plan import ClusterPlan
from clusters.queries.rollouts.starts import describe_start, load_windows
from clusters.queries.texts import translate, translate_stored

MAX_LISTED = 50
# Long enough for a failure in a weekend's maintenance window
_FAILURE_SHOWN = timedelta(days=3)
_SECRET_FIELDS = ("discovery.token", "discovery.url")
_MAX_NAMED = 20


@dataclass(frozen=True, kw_only=True, slots=True)
class DifferenceView:
    """A field, with its values in the cluster and in the request."""

    field: str
    current: Any
    wanted: Any

    def __str__(self) -> str:
        return (
            f"{self.field}: {self._format(self.current)} → {self._format(self.wanted)}"
        )

    def _format(self, value: Any) -> str:
        name = self.field.rpartition(".")[2]
        if self.field == WINDOW and value:
            days = ",".join(value["days"])
            return f"{days} {value['start']}–{value['end']} {value['time_zone']}"
        is_size = name == "min_size" or (
            name in OPTIONS and OPTIONS[name].unit == "bytes"
        )
        if is_size and isinstance(value, int):
            return format_size(value) if value and value % 1024 == 0 else f"{value} B"
        return json.dumps(value, ensure_ascii=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeView:
    """One change. In a rollout, it has its operation once that has started."""

    kind: str
    title: str
    state: str = "queued"
    operation: uuid.UUID | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterPlanView:
    """What one cluster needs; `notes` name other effects, such as work for clients."""

    name: str
    starts: str
    differences: tuple[DifferenceView, ...]
    changes: tuple[ChangeView, ...]
    notes: tuple[str, ...]

    @property
    def lines(self) -> list[str]:
        """Return the differences as text. A new cluster has no earlier values."""
        is_new = any(change.kind == OperationKind.CREATE for change in self.changes)
        lines = map(str, self.differences)
        return [line.replace(" null →", "", 1) if is_new else line for line in lines]


@dataclass(frozen=True, kw_only=True, slots=True)
class TurnView:
    """One cluster's part of a rollout. `starts` is empty once it has begun or ended."""

    name: str
    state: str
    starts: str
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

    @property
    def stopped(self) -> TurnView | None:
        """Return the cluster that stopped it, also after it was dismissed."""
        failed = [turn for turn in self.clusters if turn.state == RolloutState.FAILED]
        has_stopped = self.state == RolloutState.FAILED or (
            self.state == RolloutState.CANCELLED and self.message
        )
        return failed[-1] if failed and has_stopped else None

    @property
    def untouched(self) -> tuple[TurnView, ...]:
        """Return the clusters after the one that stopped it."""
        stopped = self.stopped
        return self.clusters[self.clusters.index(stopped) + 1 :] if stopped else ()


def describe_plans(
    plans: Sequence[ClusterPlan], *, in_window: bool = False
) -> tuple[ClusterPlanView, ...]:
    """Return the clusters that differ."""
    found, after, windows = [], "", load_windows()
    for plan in (each for each in plans if each.changes or each.differences):
        pk = plan.stored.cluster.pk if plan.stored else None
        starts = describe_start(
            pk, plan.changes, windows, after=after, in_window=in_window
        )
        differences = (
            DifferenceView(
                field=name,
                current="…" if name in _SECRET_FIELDS else old,
                wanted="…" if name in _SECRET_FIELDS else new,
            )
            for name, (old, new) in plan.differences.items()
        )
        view = ClusterPlanView(
            name=plan.name,
            starts=translate(starts) if plan.changes else "",
            differences=tuple(differences),
            changes=tuple(map(_describe_change, plan.changes)),
            notes=tuple(plan.notes),
        )
        found.append(view)
        after = plan.name if plan.changes else after
    return tuple(found)


def collect_problems(plans: Sequence[ClusterPlan]) -> tuple[Problem, ...]:
    """Return each problem once, with its cluster's name before its field."""
    named = (
        replace(problem, field=f"{plan.name[:40]}.{problem.field}")
        for plan in plans
        for problem in plan.problems
    )
    return tuple({(p.field, p.code, str(p.text)): p for p in named}.values())


def merge_problems(problems: Iterable[Problem]) -> list[Problem]:
    """Merge those that differ only in their cluster, and name the clusters first."""
    groups: dict[tuple[str, str], list[Problem]] = {}
    for problem in problems:
        groups.setdefault((problem.code, str(problem.text)), []).append(problem)
    merged = []
    for group in groups.values():
        names = list(dict.fromkeys(each.field.partition(".")[0] for each in group))
        shown = ", ".join(names[:_MAX_NAMED]) + (", …" if names[_MAX_NAMED:] else "")
        text = say("{names}: {problem}", names=shown, problem=group[0].text)
        merged.append(
            replace(group[0], field=group[0].field.partition(".")[2], text=text)
        )
    return merged


def merge_advisory(problems: Sequence[Problem]) -> list[Problem]:
    """Merge only advisory warnings: programs find the others by cluster and field."""
    advisory = merge_problems(each for each in problems if each.is_advisory)
    return [*(each for each in problems if not each.is_advisory), *advisory]


def find_waiting(names: Collection[str]) -> dict[str, uuid.UUID]:
    """Return the rollouts that have a change left for these clusters, by cluster."""
    if not names:
        return {}
    turns = RolloutTurn.objects.filter(cluster_name__in=names, state__in=OPEN_STATES)
    rows = turns.values_list("cluster_name", "rollout", "done", "changes")
    return {name: pk for name, pk, done, changes in rows if done < len(changes)}


def resolve_rollout_id(reference: uuid.UUID | str, scope: ClusterScope) -> uuid.UUID:
    """Return a whole ID as it is, or find the one rollout that a prefix means.

    A cluster name means its newest unfinished rollout, or else its newest one.
    """
    if isinstance(reference, uuid.UUID):
        return reference
    found = ids_with_prefix(_visible(scope), reference)
    if len(found) == 1:
        return found[0]
    named = (
        _visible(scope).filter(turns__cluster_name=reference).order_by("-created_at")
    )
    if not found and (
        row := named.filter(state__in=OPEN_STATES).first() or named.first()
    ):
        return row.pk
    text = say("There is no such rollout.")
    if found:
        text = say(
            "Several rollout IDs begin with {id}. Enter more characters.", id=reference
        )
    raise SpecError([Problem(field="rollout", code="no_such_rollout", text=text)])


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


def find_existing(rollout: RolloutView) -> set[str]:
    """Return the names of those of its clusters that exist."""
    rows = Cluster.objects.filter(name__in=[turn.name for turn in rollout.clusters])
    return set(rows.values_list("name", flat=True))


def rollout_list(
    scope: ClusterScope = ALL_CLUSTERS, *, cluster: str = "", only_open: bool = False
) -> list[RolloutView]:
    """Return the latest rollouts, without their operations."""
    rows = _visible(scope)
    if only_open:
        rows = rows.filter(state__in=OPEN_STATES)
    if cluster:
        rows = rows.filter(turns__cluster_name=cluster)
    rows = rows.prefetch_related("turns")[:MAX_LISTED]
    return [_describe(row, {}) for row in rows]


def failed_rollouts(scope: ClusterScope, *, cluster: str = "") -> list[RolloutView]:
    """Return recent failures, until later rollouts cover their unfinished clusters."""
    turns = RolloutTurn.objects.all()
    later = turns.filter(cluster_name=OuterRef("cluster_name"), pk__gt=OuterRef("pk"))
    left = turns.filter(~Exists(later), rollout=OuterRef("pk"))
    if cluster:
        left = left.filter(cluster_name=cluster)
    rows = _visible(scope).filter(
        Exists(left.exclude(state=RolloutState.SUCCEEDED)),
        state=RolloutState.FAILED,
        finished_at__gt=Now() - _FAILURE_SHOWN,
    )
    return [_describe(row, {}) for row in rows.prefetch_related("turns")[:MAX_LISTED]]


def upgradable_clusters(chosen: Sequence[str]) -> list[tuple[str, str]]:
    """Return the name and release of the chosen clusters and of those behind."""
    rows = Cluster.objects.filter(NOT_A_STORE, external=None).values_list(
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

    waiting = [turn for turn in row.turns.all() if turn.state in OPEN_STATES]
    windows = load_windows() if waiting else {}
    starts = {
        turn.pk: describe_start(
            turn.cluster_uuid,
            [load_change(each) for each in turn.changes[turn.done :]],
            windows,
            after=waiting[number - 1].cluster_name if number else "",
            in_window=row.in_window,
        )
        for number, turn in enumerate(waiting)
        if turn.state == RolloutState.QUEUED and row.state == RolloutState.RUNNING
    }
    turns = (
        TurnView(
            name=turn.cluster_name,
            state=turn.state,
            starts=translate(starts.get(turn.pk, NOTHING)),
            changes=tuple(
                describe(turn, index, load_change(change))
                for index, change in enumerate(turn.changes)
            ),
        )
        for turn in row.turns.all()
    )
    return RolloutView(
        id=row.pk,
        kind=row.kind,
        state=row.state,
        is_over=row.state not in OPEN_STATES,
        message="" if _has_wait_ended(row) else translate_stored(row.message),
        actor=row.actor_name,
        observe_seconds=row.observe_seconds,
        in_window=row.in_window,
        created_at=row.created_at,
        finished_at=row.finished_at,
        clusters=tuple(turns),
    )


def _has_wait_ended(row: Rollout) -> bool:
    """The next step may be slow to replace the message, or no worker may run."""
    is_over = row.message.get("until", math.inf) <= timezone.now().timestamp()
    return is_over or row.state == RolloutState.PAUSED


def _describe_change(change: Change) -> ChangeView:
    return ChangeView(kind=str(change.kind), title=translate(get_title(change)))
