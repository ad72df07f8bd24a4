"""Advance rollouts: request each change through its action, and await its end.

Operations have idempotency keys and settings can be repeated, so a worker may die.
"""

import logging
import uuid
from datetime import datetime, timedelta

from django.db import DatabaseError, transaction
from django.db.models import QuerySet
from django.db.models.functions import Now
from django.utils import timezone

from clusters.actions.automatic_maintenance import (
    WindowRequest,
    set_auto_defragmentation,
    set_window,
)
from clusters.actions.backups.schedules import change_schedule
from clusters.actions.health.automation import change_cluster
from clusters.actions.members.changes import change_members
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.provisioning.protection import set_protected
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor, get_active_operation
from clusters.core.errors import PanelError, SpecError
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.stopped import stopped_problem
from clusters.core.rollouts.fields import PROTECTED, THRESHOLDS, WINDOW
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.models import (
    ApiToken,
    Cluster,
    MaintenanceWindow,
    Member,
    Operation,
    Rollout,
    RolloutTurn,
    StateTransition,
)
from clusters.models.db.compiled import compiled_once
from clusters.models.db.lease_owner import find_dead_owners, new_process_owner
from clusters.models.guards.panel_state import get_panel_state
from clusters.models.operation import OperationState, Via
from clusters.models.rollout import OPEN_STATES, RolloutState
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.health.summaries import with_state
from clusters.queries.maintenance import is_healthy_except_for_space
from clusters.queries.rollouts import changes
from clusters.queries.rollouts.definitions import (
    Stored,
    find_unfinished,
    load_definitions,
)
from clusters.queries.rollouts.plan import NOBODY_MOVES, SHRINKING, SHRINKS
from clusters.queries.rollouts.starts import describe_wait

logger = logging.getLogger(__name__)

# Longer than a step can take: it waits for two health checks at most.
LEASE = timedelta(seconds=45)
# After an operation, health checks need a moment to find the cluster healthy.
GRACE = timedelta(seconds=30)
_WOULD_OVERWRITE = say(
    "The rollout does not overwrite that. Continue without this cluster, or request "
    "the changes again."
)
_BUSY_CODES = ("operation_running", "changed_meanwhile")


class _WaitError(Exception):
    """The rollout cannot go on yet. `why` is untrue after the time `until`."""

    def __init__(self, why: Text = NOTHING, until: datetime | None = None) -> None:
        self.message = why.as_json() | ({"until": until.timestamp()} if until else {})


def advance_rollouts() -> None:
    """Take each running rollout as far as it can go without waiting."""
    for pk in _running_rollouts():
        while _take_step(pk):
            pass


@compiled_once
def _running_rollouts() -> QuerySet[Rollout, uuid.UUID]:
    rows = Rollout.objects.filter(state=RolloutState.RUNNING)
    return rows.values_list("pk", flat=True)


def _take_step(pk: uuid.UUID) -> bool:
    row, owner = Rollout.objects.filter(pk=pk), new_process_owner()
    running, state = row.filter(state=RolloutState.RUNNING), get_panel_state()
    if not state.may_make_changes:
        return False
    if not Rollout.acquire(running, owner, LEASE, find_dead_owners(running)):
        return False
    try:
        if (rollout := row.filter(owner=owner).first()) is None:
            return False
        if turn := rollout.turns.filter(state__in=OPEN_STATES).first():
            _advance(rollout, turn, state.epoch)
            _end_wait(rollout)
        else:
            _finish(rollout)
    except _WaitError as wait:
        running.filter(owner=owner).update(message=wait.message)
        return False
    finally:
        Rollout.release(row, owner)
    return True


def _held(rollout: Rollout) -> QuerySet[Rollout]:
    """Select the rollout, unless another worker has taken it over."""
    return Rollout.objects.filter(pk=rollout.pk, owner=rollout.owner)


def _end_wait(rollout: Rollout) -> None:
    _held(rollout).filter(state=RolloutState.RUNNING).update(message={})


def _advance(rollout: Rollout, turn: RolloutTurn, epoch: int) -> None:
    try:
        _require_epoch(rollout, epoch)
        _Turn(rollout, turn).advance()
    except PanelError as error:
        if error.code in _BUSY_CODES:
            raise _WaitError(error.text) from error
        _fail(rollout, turn, error.text)
    except _WaitError, DatabaseError:
        raise  # the next tick tries again
    except Exception:
        logger.exception("Rollout %s failed", rollout.pk)
        _fail(rollout, turn, say("An unexpected error occurred; see the panel's log."))


def _finish(rollout: Rollout) -> None:
    skipped = rollout.turns.filter(state=RolloutState.FAILED)
    names = ", ".join(skipped.values_list("cluster_name", flat=True))
    _held(rollout).filter(state=RolloutState.RUNNING).update(
        state=RolloutState.SUCCEEDED,
        message=say("Skipped: {names}.", names=names).as_json() if names else {},
        finished_at=Now(),
    )


def find_operation(rollout: Rollout, turn: RolloutTurn) -> Operation | None:
    """Return the operation of the turn's current change, if it has started."""
    return Operation.objects.filter(
        actor_name=rollout.actor_name, idempotency_key=turn.get_key(turn.done)
    ).first()


def get_requester(row: Rollout, epoch: int, key: str = "") -> Actor:
    """Return the actor of the rollout's changes; PanelError if it has none anymore."""
    _require_epoch(row, epoch)
    token = ApiToken.objects.filter(token_key=row.token_key, user=row.actor).first()
    if row.token_key and token is None:
        raise _stop_error(say("The API token that requested this was revoked."))
    actor = Actor(user=row.actor, via=Via(row.via), key=key, token=token)
    if actor.user is None and actor.name != row.actor_name:
        raise _stop_error(say("The user who requested this has been deleted."))
    return actor


def _require_epoch(rollout: Rollout, epoch: int) -> None:
    if rollout.epoch != epoch:
        raise _stop_error(say("The panel was restored after this was requested."))


def _stop_error(text: Text) -> PanelError:
    return PanelError(text, code="rollout_stopped")


@transaction.atomic
def _fail(rollout: Rollout, turn: RolloutTurn, why: Text) -> None:
    open_turns = rollout.turns.filter(state__in=OPEN_STATES)
    name = turn.cluster_name
    text = say("Stopped at {name}. {why}", name=name, why=why)
    if count := open_turns.exclude(cluster_name=name).count():
        text = say(
            "Stopped at {name}. {why} Clusters after it that were left untouched: "
            "{count}.",
            name=name,
            why=why,
            count=count,
        )
    rows = _held(rollout).filter(state__in=OPEN_STATES)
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
        operation = find_operation(self._rollout, turn) or self._start(
            changes.load_change(turn.changes[turn.done])
        )
        if operation is not None:
            self._save(
                cluster_uuid=operation.cluster_id or turn.cluster_uuid, since=None
            )
            self._await(operation)
        stored = load_definitions([self._name]).get(self._name)
        expected = stored.definition if stored else {}
        self._save(done=turn.done + 1, since=None, expected=expected)

    def _start(self, change: changes.Change) -> Operation | None:
        rollout, key = self._rollout, self._turn.get_key(self._turn.done)
        actor = get_requester(rollout, rollout.epoch, key)
        if not self._await_if_needed(change):
            return None
        match change:
            case changes.Create():
                return create_cluster(actor, change.to_request(rollout.accept))
            case changes.MemberOperation():
                return self._change_members(actor, change)
            case changes.CheckHealth():
                self._await_health()
            case _:
                self._change_setting(actor, change)
        return None

    def _change_setting(self, actor: Actor, change: changes.Setting) -> None:
        name, accept = self._name, self._rollout.accept
        match change:
            case changes.Schedule():
                change_schedule(actor, name, change.values, accept=accept)
            case changes.AutoDefragment():
                set_auto_defragmentation(
                    actor,
                    name,
                    enabled=change.enabled,
                    percent=change.percent,
                    min_size="" if change.min_size is None else str(change.min_size),
                    accept=accept,
                )
            case changes.Window():
                window = WindowRequest(**change.values) if change.values else None
                set_window(actor, name, window)
            case changes.ServerNames():
                change_cluster(actor, name, {"server_names": change.names})
            case changes.Protection():
                set_protected(actor, name, protected=change.enabled)

    def _change_members(
        self, actor: Actor, change: changes.MemberOperation
    ) -> Operation | None:
        request, accept = change.to_request(), self._rollout.accept
        try:
            # Accepting breaks_quorum for the rollout is its confirmation.
            return change_members(
                actor, self._name, request, accept=accept, confirm=self._name
            )
        except SpecError as error:
            if all(each.code == NOBODY_MOVES for each in error.problems):
                return None
            raise

    def _await_if_needed(self, change: changes.Change) -> bool:
        """Wait until the change may start; return False if nothing is left of it."""
        if self._turn.cluster_uuid is not None:
            stored = self._require_unchanged(change.kind)
            # A user has completed the create that stopped the rollout.
            if isinstance(change, changes.Create) and not find_unfinished([self._name]):
                return False
            if isinstance(change, changes.MemberOperation):
                if change.is_in_effect(stored.spec):
                    self._await_health()
                    return False
                # Someone may have enlarged the cluster before the rollout continued.
                is_shrink = 0 < change.size < stored.spec.size
                if is_shrink and SHRINKS not in self._rollout.accept:
                    raise _stop_error(SHRINKING)
                self._await_window(stored.cluster.pk)
                # A larger quota is the remedy for a full database.
                self._await_health(may_be_full="quota_backend_bytes" in change.options)
        # While this waited for a health check, a user may have paused or canceled it,
        # or another worker may have taken it over.
        row = Rollout.objects.filter(pk=self._rollout.pk, state=RolloutState.RUNNING)
        if not Rollout.renew(row, self._rollout.owner, LEASE):
            raise _WaitError
        _end_wait(self._rollout)
        self._save(state=RolloutState.RUNNING)
        return True

    def _await_window(self, cluster_uuid: uuid.UUID) -> None:
        if self._rollout.in_window and (
            opens_at := MaintenanceWindow.find_next_opening(cluster_uuid)
        ):
            self._save(since=None)
            raise _WaitError(describe_wait(self._name, opens_at), opens_at)

    def _require_unchanged(self, kind: str) -> Stored:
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
        # Only a restore in place changes the token. A user may move the window that the
        # rollout waits for; only a change that replaces a setting depends on it.
        own = changes.SETTINGS_BY_KIND.get(kind, set())
        ignored = {"cluster_token", WINDOW, THRESHOLDS, PROTECTED} - own
        expected = {n: x for n, x in turn.expected.items() if n not in ignored}
        changed = [n for n, x in expected.items() if current.get(n) != x]
        # A worker may have died between changing a setting and recording that.
        if changed and (turn.state == RolloutState.QUEUED or not own >= set(changed)):
            text = say(
                "Someone has changed it since the plan was made: {names}.",
                names=", ".join(changed),
            )
            left = map(changes.load_change, turn.changes[turn.done :])
            if any(
                changes.find_overwritten(c, turn.expected, stored.definition)
                for c in left
            ):
                text = join_sentences(text, _WOULD_OVERWRITE)
            raise _stop_error(text)
        return stored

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

    def _await_health(self, *, may_be_full: bool = False) -> None:
        running = get_active_operation(self._name)
        if running is not None and not (running.is_preemptible):
            self._save(since=None)
            raise _WaitError(
                say(
                    "Waiting for “{title}” to end.",
                    title=running.rules.title(self._name),
                )
            )
        refresh_observation(self._name)
        if self._read_health()[0] == ClusterState.STOPPED:
            raise _stop_error(stopped_problem(self._name).text)
        if self._read_health()[0] == ClusterState.HEALTHY or (
            may_be_full and is_healthy_except_for_space(find_cluster(self._name))
        ):
            return
        since = self._turn.since or timezone.now()
        self._save(since=since)
        if timezone.now() - since >= GRACE:
            raise _stop_error(
                join_sentences(
                    say("The cluster is not healthy."), self._describe_members()
                )
            )
        raise _WaitError(say("Waiting for {name} to be healthy.", name=self._name))

    def _observe(self) -> None:
        """Require the cluster to stay healthy; a single one need only become so."""
        rollout, turn = self._rollout, self._turn
        if not rollout.observe_seconds:
            return
        if rollout.turns.count() == 1:
            self._await_health()
            return
        self._save(state=RolloutState.RUNNING)
        if turn.healthy_since is None:
            self._await_health()
            self._save(healthy_since=timezone.now())
        began = turn.healthy_since or timezone.now()
        state, since = self._read_health()
        if state == ClusterState.UNKNOWN:  # unobserved time does not count
            self._save(healthy_since=None, since=None)
            raise _WaitError(say("Waiting for {name} to be healthy.", name=self._name))
        if state != ClusterState.HEALTHY or since > began:
            text = say(
                "The cluster did not stay healthy after its upgrade: its state changed "
                "at {when} UTC.",
                when=f"{since:%Y-%m-%d %H:%M:%S}",
            )
            raise _stop_error(join_sentences(text, self._describe_members(began)))
        ends_at = began + timedelta(seconds=rollout.observe_seconds)
        if timezone.now() < ends_at:
            text = say(
                "{name} must stay healthy until {when} UTC.",
                name=self._name,
                when=f"{ends_at:%Y-%m-%d %H:%M:%S}",
            )
            raise _WaitError(text, ends_at)

    def _describe_members(self, since: datetime | None = None) -> Text:
        """Name the members that do not serve now, or that did not since that time."""
        pk, fine = self._turn.cluster_uuid, (MemberStatus.STARTED, MemberStatus.PROXY)
        now = Member.objects.filter(cluster=pk).exclude(observation__status__in=fine)
        earlier = StateTransition.objects.filter(cluster=pk, at__gte=since or Now())
        earlier = earlier.exclude(member_name="").exclude(status__in=fine)
        names = {
            *now.values_list("name", flat=True),
            *earlier.values_list("member_name", flat=True),
        }
        text = say(
            "Members that did not serve: {names}.", names=", ".join(sorted(names))
        )
        return text if names else NOTHING

    def _read_health(self) -> tuple[str, datetime]:
        pk = self._turn.cluster_uuid
        rows = with_state(Cluster.objects.filter(pk__in=[pk] if pk else []))
        found = rows.values_list("state", "observation__since").first()
        if found is None:
            raise _stop_error(
                say("The cluster {name} no longer exists.", name=self._name)
            )
        return found[0], found[1]

    def _save(self, **values: object) -> None:
        """Update the turn, unless it was canceled, advanced or taken over meanwhile."""
        if any(getattr(self._turn, name) != value for name, value in values.items()):
            rows = RolloutTurn.objects.filter(pk=self._turn.pk, done=self._turn.done)
            own = rows.filter(state__in=OPEN_STATES, rollout__in=_held(self._rollout))
            own.update(**values)
            vars(self._turn).update(values)
