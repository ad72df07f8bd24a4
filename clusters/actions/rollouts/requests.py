"""Preview, start, pause and cancel rollouts."""

import uuid
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace

from django.db import IntegrityError, transaction
from django.db.models.functions import Now

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.lookup import require_current_definition
from clusters.actions.policy import Policy, action
from clusters.actions.rollouts.continuation import continue_rollout
from clusters.actions.submission import (
    AccessLevel,
    Actor,
    authorize,
    limited_token_error,
)
from clusters.core.errors import (
    ConflictError,
    PanelError,
    Problem,
    field_error,
    field_problem,
)
from clusters.core.etcd.releases import NEWEST
from clusters.core.interrupts import raise_if_interrupted
from clusters.core.rollouts.fields import MAX_CLUSTERS
from clusters.core.rollouts.file import Definition, read_definitions
from clusters.core.text import Text, say
from clusters.models import Cluster, Rollout, RolloutTurn
from clusters.models.guards.panel_state import require_active_panel
from clusters.models.maintenance import get_zone_names
from clusters.models.operation import OperationKind
from clusters.models.rollout import OPEN_STATES, RolloutState
from clusters.queries.rollouts.changes import CheckHealth
from clusters.queries.rollouts.plan import ClusterPlan, plan_definitions
from clusters.queries.rollouts.views import (
    ClusterPlanView,
    collect_problems,
    describe_plans,
    find_rollout,
    merge_advisory,
)
from clusters.queries.texts import translate

OBSERVE_SECONDS = 300
MAX_OBSERVE_SECONDS = 7 * 86_400
# Each command's state, and the states from which it leads there
_TRANSITIONS = {
    "pause": (RolloutState.PAUSED, (RolloutState.RUNNING,)),
    "resume": (RolloutState.RUNNING, (RolloutState.PAUSED,)),
    "cancel": (RolloutState.CANCELLED, (*OPEN_STATES, RolloutState.FAILED)),
}
COMMANDS = (*_TRANSITIONS, "continue", "skip")


@dataclass(frozen=True, kw_only=True, slots=True)
class UpgradeRequest:
    """The clusters to upgrade, in order. Without a `version`, to the newest."""

    clusters: Sequence[str]
    version: str = ""
    observe_seconds: int = OBSERVE_SECONDS
    in_window: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class RolloutPlan:
    """The clusters that differ. `rollout` is set once their changes have started.

    `problems` are the errors, and the warnings that were not accepted.
    """

    clusters: tuple[ClusterPlanView, ...]
    unchanged: int
    problems: tuple[Problem, ...] = ()
    rollout: uuid.UUID | None = None


def preview_apply(
    actor: Actor, content: bytes, accept: Sequence[str] = (), *, in_window: bool = False
) -> RolloutPlan:
    """Compare a file with the clusters. Viewers may, so that CI can check for drift."""
    authorize(actor, AccessLevel.VIEW)
    plans = _plan(actor, read_definitions(content, get_zone_names()))
    return _preview(plans, accept, in_window=in_window)


@action("rollout.apply", Policy.CHANGE_FILTERED)
def apply_file(
    actor: Actor, content: bytes, accept: Sequence[str] = (), *, in_window: bool = False
) -> RolloutPlan:
    """Start the changes that a file calls for, if any; all are validated first."""
    plans = _plan(actor, read_definitions(content, get_zone_names()))
    rollout = Rollout(kind=Rollout.APPLY, in_window=in_window)
    return _start(actor, rollout, plans, accept)


def preview_upgrades(
    actor: Actor, request: UpgradeRequest, accept: Sequence[str] = ()
) -> RolloutPlan:
    authorize(actor, AccessLevel.VIEW)
    return _preview(_plan_upgrades(actor, request), accept, in_window=request.in_window)


@action("rollout.upgrade", Policy.CHANGE_FILTERED)
def upgrade_clusters(
    actor: Actor, request: UpgradeRequest, accept: Sequence[str] = ()
) -> RolloutPlan:
    """Upgrade the clusters in turn, each over as many minor versions as it needs."""
    rollout = Rollout(
        kind=Rollout.UPGRADE,
        observe_seconds=request.observe_seconds,
        in_window=request.in_window,
    )
    return _start(actor, rollout, _plan_upgrades(actor, request), accept)


@action(
    lambda given: f"rollout.{given['command']}",
    Policy.CHANGE_FILTERED,
    target="rollout_id",
)
def control_rollout(
    actor: Actor, rollout_id: uuid.UUID, command: str, cluster: str = ""
) -> None:
    """Carry out one of COMMANDS. A running operation continues in each case.

    Canceling a failed rollout ends its alert. With `cluster`, it continues only if it
    has stopped there.
    """
    row = find_rollout(rollout_id, actor.scope)
    with transaction.atomic():
        if command in _TRANSITIONS:
            _change_state(row, *_TRANSITIONS[command])
        else:
            continue_rollout(row, skips=command == "skip", cluster=cluster)
        record(actor, target=str(row.pk))


def _change_state(row: Rollout, state: str, sources: Sequence[str]) -> None:
    rows = Rollout.objects.filter(pk=row.pk)
    rows.filter(state__in=OPEN_STATES).exclude(state=state).update(message={})
    if not rows.filter(state__in=(state, *sources)).update(state=state):
        text = say("The rollout has already ended: {state}.", state=row.state)
        raise ConflictError(text, code="rollout_over")
    if state == RolloutState.CANCELLED:
        row.turns.filter(state__in=OPEN_STATES).update(state=state)
        rows.filter(finished_at=None).update(finished_at=Now(), message={})


def _plan_upgrades(actor: Actor, request: UpgradeRequest) -> list[ClusterPlan]:
    names = list(dict.fromkeys(request.clusters))
    if not 1 <= len(names) <= MAX_CLUSTERS:
        text = say("Choose from 1 to {most} clusters.", most=MAX_CLUSTERS)
        raise field_error("clusters", "required", text)
    if not 0 <= request.observe_seconds <= MAX_OBSERVE_SECONDS:
        raise field_error("observe_seconds", "out_of_range", say("Use at most 7 days."))
    version = request.version or f"{NEWEST.major}.{NEWEST.minor}"
    plans = _plan(
        actor, [{"name": n, "version": version} for n in names], creates=False
    )
    turns = RolloutTurn.objects.filter(cluster_name__in=names)
    last_states = dict(turns.values_list("cluster_name", "state"))
    for plan in plans:
        # A second request must not skip the cluster that stopped the first.
        if not plan.changes and last_states.get(plan.name) == RolloutState.FAILED:
            plan.changes.append(CheckHealth())
    return plans


def _plan(
    actor: Actor, definitions: Sequence[Definition], *, creates: bool = True
) -> list[ClusterPlan]:
    if actor.is_cluster_limited:
        visible = actor.scope.filter(Cluster.objects.all(), "pk").values_list(
            "name", flat=True
        )
        if not {each["name"] for each in definitions} <= set(visible):
            raise limited_token_error()
    plans = plan_definitions(definitions, creates=creates)
    for plan, cluster in ((p, p.stored.cluster) for p in plans if p.stored):
        try:
            for kind in {c.kind for c in plan.changes} & {*OperationKind.values}:
                require_current_definition(cluster, kind)
        except PanelError as error:
            plan.problems.append(field_problem("name", error.code, error.text))
    return plans


def _preview(
    plans: Sequence[ClusterPlan], accept: Sequence[str], *, in_window: bool
) -> RolloutPlan:
    """Another rollout is only a note here, so that `--check` works while it runs."""
    turns = RolloutTurn.objects.filter(state__in=OPEN_STATES)
    busy = set(turns.values_list("cluster_name", flat=True))
    for plan in (each for each in plans if each.name in busy):
        plan.notes.append(translate(_describe_busy(plan.name)))
    found = collect_problems(plans)
    problems = tuple(p for p in found if not (p.can_accept and p.code in accept))
    return replace(_describe(plans, in_window=in_window), problems=problems)


def _describe(plans: Sequence[ClusterPlan], *, in_window: bool) -> RolloutPlan:
    unchanged = sum(not (p.changes or p.differences or p.problems) for p in plans)
    clusters = describe_plans(plans, in_window=in_window)
    return RolloutPlan(clusters=clusters, unchanged=unchanged)


def _describe_busy(name: str) -> Text:
    return say("{name} is part of another rollout.", name=name)


def _start(
    actor: Actor, rollout: Rollout, plans: Sequence[ClusterPlan], accept: Sequence[str]
) -> RolloutPlan:
    _require_no_rollout(plans)
    require_accepted(merge_advisory(collect_problems(plans)), accept)
    described = _describe(plans, in_window=rollout.in_window)
    if not (changing := [plan for plan in plans if plan.changes]):
        record(actor, new={"clusters": 0})
        return described
    rollout.accept, rollout.epoch = list(accept), require_active_panel().epoch
    rollout.actor, rollout.actor_name, rollout.via = actor.user, actor.name, actor.via
    rollout.token_key = actor.token.token_key if actor.token else ""
    turns = [
        RolloutTurn(
            rollout=rollout,
            cluster_name=plan.name,
            cluster_uuid=plan.stored.cluster.pk if plan.stored else None,
            expected=plan.stored.definition if plan.stored else {},
            changes=[asdict(change) for change in plan.changes],
        )
        for plan in changing
    ]
    raise_if_interrupted()
    try:
        with transaction.atomic():
            rollout.save()
            RolloutTurn.objects.bulk_create(turns)
            record(
                actor,
                target=str(rollout.pk),
                new={"clusters": len(turns), "accept": list(accept)},
            )
    except IntegrityError:
        _require_no_rollout(plans)
        raise
    return replace(described, rollout=rollout.pk)


def _require_no_rollout(plans: Sequence[ClusterPlan]) -> None:
    turns = RolloutTurn.objects.filter(state__in=OPEN_STATES)
    if other := turns.filter(cluster_name__in=[plan.name for plan in plans]).first():
        raise ConflictError(
            _describe_busy(other.cluster_name),
            code="rollout_running",
            advice=say(
                "Wait for it, or cancel it: etcdpanel rollout cancel {id}",
                id=str(other.rollout_id),
            ),
            extra={"rollout": str(other.rollout_id)},
        )
