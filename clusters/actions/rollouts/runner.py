"""Advance rollouts: request each change through its action, and await its end.

Operations have idempotency keys and settings can be repeated, so a worker may die.
"""

import logging
import uuid
from datetime import datetime, timedelta

from django.db import DatabaseError, transaction
from django.db.models import Q
from django.db.models.functions import Now
from django.utils import timezone

from clusters.actions.automatic_maintenance import set_auto_defragmentation
from clusters.actions.backups.schedules import change_schedule
from clusters.actions.health.automation import change_cluster
from clusters.actions.health.refresh import refresh_observation
from clusters.actions.members.changes import change_members
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.submission import Actor, get_active_operation
from clusters.core.errors import PanelError, SpecError
from clusters.core.health.status import ClusterState
from clusters.core.rollouts.differences import is_spread
from clusters.core.text import NOTHING, Text, say
from clusters.models import (
    ApiToken,
    Cluster,
    MaintenanceWindow,
    Operation,
    Rollout,
    RolloutTurn,
)
from clusters.models.operation import OperationKind, OperationState, Via
from clusters.models.panel_state import get_panel_state
from clusters.models.rollout import OPEN_STATES, RolloutState
from clusters.queries.health.summaries import with_state
from clusters.queries.rollouts import plan
from clusters.queries.rollouts.definitions import load_definitions

logger = logging.getLogger(__name__)

TICK_SECONDS = 2.0
# Longer than a step can take: it waits for two health checks at most.
LEASE = timedelta(seconds=45)
# After an operation, health checks need a moment to find the cluster healthy.
GRACE = timedelta(seconds=30)
_BUSY_CODES = ("operation_running", "changed_meanwhile")


class _WaitError(Exception):
    """The rollout cannot go on yet."""

    def __init__(self, why: Text = NOTHING) -> None:
        self.why = why


def advance_rollouts() -> None:
    """Take each running rollout as far as it can go without waiting."""
    for pk in list(
        Rollout.objects.filter(state=RolloutState.RUNNING).values_list("pk", flat=True)
    ):
        while _take_step(pk):
            pass


def _take_step(pk: uuid.UUID) -> bool:
    row = Rollout.objects.filter(pk=pk)
    running, state = row.filter(state=RolloutState.RUNNING), get_panel_state()
    free = running.filter(Q(claimed_until=None) | Q(claimed_until__lt=Now()))
    if not state.may_make_changes or not free.update(claimed_until=Now() + LEASE):
        return False
    try:
        rollout = row.get()
        if turn := rollout.turns.filter(state__in=OPEN_STATES).first():
            _advance(rollout, turn, state.epoch)
        else:
            running.update(state=RolloutState.SUCCEEDED, message={}, finished_at=Now())
    except _WaitError as wait:
        running.update(message=wait.why.as_json())
        return False
    finally:
        row.update(claimed_until=None)
    return True


def _advance(rollout: Rollout, turn: RolloutTurn, epoch: int) -> None:
    if rollout.epoch != epoch:
        _fail(rollout, turn, say("The panel was restored after this was requested."))
        return
    try:
        _Turn(rollout, turn).advance()
    except PanelError as error:
        if error.code in _BUSY_CODES:
            raise _WaitError(error.text) from error
        _fail(rollout, turn, error.text)
    except (_WaitError, DatabaseError):
        raise  # the next tick tries again
    except Exception:
        logger.exception("Rollout %s failed", rollout.pk)
        _fail(rollout, turn, say("An unexpected error occurred; see the panel's log."))


def _stop_error(text: Text) -> PanelError:
    return PanelError(text, code="rollout_stopped")


@transaction.atomic
def _fail(rollout: Rollout, turn: RolloutTurn, why: Text) -> None:
    open_turns = rollout.turns.filter(state__in=OPEN_STATES)
    name = turn.cluster_name
    text = say(
        "Stopped at {name}. {why} Clusters after it that were left untouched: {count}.",
        name=name,
        why=why,
        count=open_turns.exclude(cluster_name=name).count(),
    )
    rows = Rollout.objects.filter(pk=rollout.pk, state__in=OPEN_STATES)
    if rows.update(
        state=RolloutState.FAILED, message=text.as_json(), finished_at=Now()
    ):
        open_turns.filter(cluster_name=name).update(state=RolloutState.FAILED)
        open_turns.update(state=RolloutState.CANCELLED)


class _Turn:
    """One step of a cluster's turn. It raises _WaitError, or PanelError to fail."""

    def __init__(self, rollout: Rollout, turn: RolloutTurn) -> None:
        self._rollout, self._turn, self._name = rollout, turn, turn.cluster_name

    def advance(self) -> None:
        turn = self._turn
        if turn.done == len(turn.changes):
            self._observe()
            self._save(state=RolloutState.SUCCEEDED)
            return
        key = turn.get_key(turn.done)
        started = Operation.objects.filter(
            actor_name=self._rollout.actor_name, idempotency_key=key
        )
        operation = started.first() or self._start(turn.changes[turn.done], key)
        if operation is not None:
            self._save(
                cluster_uuid=operation.cluster_id or turn.cluster_uuid, since=None
            )
            self._await(operation)
        stored = load_definitions([self._name]).get(self._name)
        expected = stored.definition if stored else {}
        self._save(done=turn.done + 1, since=None, expected=expected)

    def _start(self, change: plan.Change, key: str) -> Operation | None:
        actor, accept, name = self._get_actor(key), self._rollout.accept, self._name
        self._prepare(change["kind"])
        match change["kind"]:
            case OperationKind.CREATE:
                return create_cluster(
                    actor, plan.to_create_request(change["request"], accept)
                )
            case plan.CHECK_HEALTH:
                self._await_health()
            case plan.SCHEDULE:
                change_schedule(actor, name, change["values"], accept=accept)
            case plan.AUTO_DEFRAGMENT:
                set_auto_defragmentation(
                    actor, name, enabled=change["enabled"], accept=accept
                )
            case plan.SERVER_NAMES:
                change_cluster(actor, name, {"server_names": change["names"]})
            case OperationKind.MOVE if is_spread(
                load_definitions([name])[name].spec, change["hosts"]
            ):
                pass  # the resize before it was enough
            case _:
                return self._change_members(actor, change)
        return None

    def _change_members(self, actor: Actor, change: plan.Change) -> Operation | None:
        request, accept = plan.to_change_request(change), self._rollout.accept
        try:
            # Accepting breaks_quorum for the rollout is its confirmation.
            return change_members(
                actor, self._name, request, accept=accept, confirm=self._name
            )
        except SpecError as error:
            if all(each.code == plan.NOBODY_MOVES for each in error.problems):
                return None
            raise

    def _prepare(self, kind: str) -> None:
        """Wait until the change may start, unless the cluster rules it out."""
        turn = self._turn
        if turn.cluster_uuid is not None:
            self._require_unchanged(kind)
            if self._rollout.in_window and (
                opens_at := MaintenanceWindow.find_next_opening(turn.cluster_uuid)
            ):
                self._save(since=None)
                raise _WaitError(plan.describe_wait(self._name, opens_at))
            if kind in OperationKind.values:
                self._await_health()
        # A user may have paused or canceled it while this waited for a health check.
        if not Rollout.objects.filter(
            pk=self._rollout.pk, state=RolloutState.RUNNING
        ).exists():
            raise _WaitError
        self._save(state=RolloutState.RUNNING)

    def _require_unchanged(self, kind: str) -> None:
        stored, turn = load_definitions([self._name]).get(self._name), self._turn
        if stored is None or stored.cluster.pk != turn.cluster_uuid:
            raise _stop_error(
                say("The cluster {name} no longer exists.", name=self._name)
            )
        # The plan of an earlier release lacks the newer fields of a schedule.
        schedule, known = (
            stored.definition["snapshots"],
            turn.expected.get("snapshots", ()),
        )
        current = {
            **stored.definition,
            "snapshots": {n: schedule.get(n) for n in known},
        }
        # Only a restore in place changes the token.
        expected = {n: x for n, x in turn.expected.items() if n != "cluster_token"}
        changed = [n for n, x in expected.items() if current.get(n) != x]
        # A worker may have died between changing a setting and recording that.
        own = ["snapshots" if kind == plan.SCHEDULE else kind]
        if changed and (turn.state == RolloutState.QUEUED or changed != own):
            text = say(
                "Someone has changed it since the plan was made: {names}.",
                names=", ".join(changed),
            )
            raise _stop_error(text)

    def _await(self, operation: Operation) -> None:
        title = operation.rules.title(self._name)
        if operation.paused_at is not None:
            raise _WaitError(
                say("“{title}” is paused. Resume or cancel it.", title=title)
            )
        if not operation.is_over:
            raise _WaitError
        if operation.state != OperationState.SUCCEEDED:
            why = Text.from_json(operation.explanation)
            raise _stop_error(
                say("“{title}” did not succeed. {why}", title=title, why=why)
            )

    def _await_health(self) -> None:
        running = get_active_operation(self._name)
        if running is not None and not (
            running.via == Via.PANEL and running.rules.is_preemptible
        ):
            self._save(since=None)
            raise _WaitError(
                say(
                    "Waiting for “{title}” to end.",
                    title=running.rules.title(self._name),
                )
            )
        refresh_observation(self._name)
        if self._read_health()[0] == ClusterState.HEALTHY:
            return
        since = self._turn.since or timezone.now()
        self._save(since=since)
        if timezone.now() - since >= GRACE:
            raise _stop_error(say("The cluster is not healthy."))
        raise _WaitError(say("Waiting for {name} to be healthy.", name=self._name))

    def _observe(self) -> None:
        """Require the cluster to stay healthy before the next one begins."""
        rollout, turn = self._rollout, self._turn
        if (
            not rollout.observe_seconds
            or not rollout.turns.filter(pk__gt=turn.pk).exists()
        ):
            return
        if turn.healthy_since is None:
            self._await_health()
            self._save(healthy_since=timezone.now())
        began = turn.healthy_since or timezone.now()
        state, since = self._read_health()
        if state == ClusterState.UNKNOWN:  # unobserved time does not count
            self._save(healthy_since=None, since=None)
        elif state != ClusterState.HEALTHY or since > began:
            raise _stop_error(
                say(
                    "The cluster did not stay healthy after its upgrade; see its "
                    "history at {when} UTC.",
                    when=f"{since:%Y-%m-%d %H:%M:%S}",
                )
            )
        ends_at = began + timedelta(seconds=rollout.observe_seconds)
        if state == ClusterState.UNKNOWN or timezone.now() < ends_at:
            text = say(
                "{name} must stay healthy until {when} UTC.",
                name=self._name,
                when=f"{ends_at:%Y-%m-%d %H:%M:%S}",
            )
            raise _WaitError(text)

    def _read_health(self) -> tuple[str, datetime]:
        rows = with_state(Cluster.objects.filter(pk__in=[self._turn.cluster_uuid]))
        found = rows.values_list("state", "observation__since").first()
        if found is None:
            raise _stop_error(
                say("The cluster {name} no longer exists.", name=self._name)
            )
        return found[0], found[1]

    def _get_actor(self, key: str) -> Actor:
        row = self._rollout
        token = ApiToken.objects.filter(token_key=row.token_key, user=row.actor).first()
        if row.token_key and token is None:
            raise _stop_error(say("The API token that requested this was revoked."))
        actor = Actor(user=row.actor, via=Via(row.via), key=key, token=token)
        if actor.user is None and actor.name != self._rollout.actor_name:
            raise _stop_error(say("The user who requested this has been deleted."))
        return actor

    def _save(self, **values: object) -> None:
        """Update the turn, unless it was canceled or advanced meanwhile."""
        if any(getattr(self._turn, name) != value for name, value in values.items()):
            rows = RolloutTurn.objects.filter(pk=self._turn.pk, done=self._turn.done)
            rows.filter(state__in=OPEN_STATES).update(**values)
            vars(self._turn).update(values)
