"""Record operation state transitions: continue, pause, roll back or end.

`clusters.core.operations.transitions.decide_transition` makes the decision.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from typing import Any

from django.db import transaction
from django.db.models import F, Q
from django.db.models.functions import Now

from clusters.core import epochs
from clusters.core.backups.clone import describe_clone
from clusters.core.backups.key_import import summarize_import
from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.external.maintenance import describe_result
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.hosts.failure_domains import find_crowded_domain
from clusters.core.keyspace.undo import advise_rename_undo
from clusters.core.observed import MemberReport
from clusters.core.operations.advice import TRY_AGAIN
from clusters.core.operations.transitions import (
    Continue,
    End,
    EndState,
    OperationStatus,
    Pause,
    RollBack,
    Transition,
    decide_transition,
)
from clusters.core.outcome import Failed
from clusters.core.plan import PLAN_VERSION, Plan, Step, StepKind
from clusters.core.plan.lifecycle import plan_create_rollback
from clusters.core.plan.order import with_dependencies
from clusters.core.plan.restore_rollback import plan_keep_restored
from clusters.core.plan.turns import RolloutProgress
from clusters.core.plan.upgrade import plan_commit_version, plan_keep_version
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.engine import wiring
from clusters.engine.discovery import store_monitor, token_lifecycle
from clusters.engine.health import full_check
from clusters.engine.health.repair_report import summarize_repair
from clusters.engine.hosts.inspection import inspect_hosts
from clusters.engine.job import Backends
from clusters.engine.keyspace.counts import count_after_operation
from clusters.engine.operations import log_lines
from clusters.engine.operations.client_advice import advise_clients, find_cloned
from clusters.engine.operations.cut_over_report import (
    describe_cut_over,
    describe_unchanged_target,
    summarize_cut_over,
)
from clusters.engine.operations.definition import (
    discard_new_members,
    discard_unused_authorities,
    get_planned_spec,
    keep_members_stopped,
)
from clusters.engine.operations.drill_records import record_drill
from clusters.engine.operations.journal import (
    Journal,
    JournalEntry,
    cancel_open_steps,
    failure_fields,
)
from clusters.engine.operations.lost_host_advice import (
    advise_after_end,
    advise_at_pause,
)
from clusters.engine.operations.migration_records import is_source_refused
from clusters.engine.operations.planning import get_pinned_images
from clusters.engine.operations.relocation import release_unused_ports
from clusters.engine.operations.removal_report import (
    advise_after_failed_snapshot,
    describe_delete,
    describe_unfinished_delete,
)
from clusters.engine.operations.restore_rollback import (
    commit_if_started,
    may_have_served,
)
from clusters.engine.operations.stop_report import describe_stop_or_start
from clusters.engine.operations.upgrade_rollback import (
    has_bare_quorum_changed,
    is_upgrade_irreversible,
)
from clusters.engine.steps.lost_hosts import (
    find_members_without_data,
    find_unusable_hosts,
)
from clusters.models import Cluster, Operation, StepRecord, TlsDelivery
from clusters.models.operation import OperationKind, OperationState
from clusters.models.step import StepState, get_rolling_progress, is_applied, reset_turn
from clusters.models.tls.revocations import settle_connections

ROLLBACK_DEADLINE = timedelta(minutes=15)
# The pause actor when a member fails to come back during an operation.
PANEL_ACTOR_NAME = "etcdpanel"


@dataclass(frozen=True, slots=True)
class RollbackPlan:
    """The steps that undo an operation, with their own spec and images if needed.

    `advice` explains the result when nothing can be undone any more. `to` is the state
    that the rollback leads to.
    """

    steps: Plan
    spec: ClusterSpec | None = None
    images: Mapping[str, str] = field(default_factory=dict)
    advice: Text = NOTHING
    to: EndState = EndState.FAILED


def apply_next_move(
    journal: Journal,
    problem: Failed | None,
    reports: Mapping[str, MemberReport],
    *,
    is_complete: bool,
) -> bool:
    """Decide what follows when no step runs; False if it ended or is paused.

    The final observation reuses `reports` instead of probing those members again.
    """
    operation = journal.operation
    is_blocked = problem is not None and problem.code == WRITES_BLOCKED
    if (is_complete or is_blocked) and not operation.ending:
        _observe(operation, reports)
    elif is_complete and operation.rules.rollback:
        _observe(operation, {})  # the last check saw the change that was rolled back
    if is_complete:
        count_after_operation(operation)
    move = _decide(journal, problem, is_complete=is_complete)
    rollback_plan: RollbackPlan | None = None
    while isinstance(move, RollBack) and (
        rollback_plan is None or rollback_plan.to != move.to
    ):
        # Query the hosts without holding a lock, then decide again.
        rollback_plan = replace(_plan_rollback(operation, move.to), to=move.to)
        move = _decide(journal, problem, rollback_plan, is_complete=is_complete)
    if isinstance(move, End) and not is_complete:  # what it has written stays
        count_after_operation(operation)
    return not isinstance(move, End | Pause)


def end_after_crashes(journal: Journal) -> None:
    """End an operation that repeatedly crashed its worker; a user must check it."""
    problem = Failed(
        code="poison",
        why=say(
            "The worker process crashed {count} times at the same step.",
            count=journal.operation.crashes,
        ),
        advice=say(
            "Look for the cause, such as a lack of memory, in the worker's log. Then "
            "try again."
        ),
    )
    _abort(journal, OperationState.NEEDS_OPERATOR, problem)


def end_incompatible_plan(journal: Journal) -> None:
    """End an operation planned by another panel version, whose steps may differ."""
    problem = Failed(
        code="plan_version",
        why=say(
            "Another version of the panel created its plan (plan version {theirs}; "
            "this panel uses {ours}).",
            theirs=journal.operation.plan_version,
            ours=PLAN_VERSION,
        ),
        advice=TRY_AGAIN,
    )
    _abort(journal, OperationState.NEEDS_OPERATOR, problem)


def end_outdated(journal: Journal, problem: Failed) -> None:
    """End without a rollback because the definition is outdated or keys are lost."""

    def build_entry(row: Operation) -> JournalEntry:
        state = (
            OperationState.NEEDS_OPERATOR if row.touched else OperationState.REJECTED
        )
        return _build_end_entry(row, state, problem)

    journal.decide(build_entry)
    _observe(journal.operation, {})


def end_with_internal_error(journal: Journal) -> None:
    """End after a bug in the panel, which is never blamed on the user."""
    problem = Failed(
        code="internal_error",
        why=say("Internal error. See the worker's log for details."),
        advice=say("Retry the operation. If it fails again, report a bug."),
    )
    _abort(journal, OperationState.ERRORED, problem)


def _abort(journal: Journal, state: OperationState, problem: Failed) -> None:
    """End the operation regardless of the state of its steps."""
    journal.decide(partial(_build_end_entry, state=state, problem=problem))


def _observe(operation: Operation, reports: Mapping[str, MemberReport]) -> None:
    """Refresh the observation, so pages show the new state along with the end."""
    # The steps may have changed its definition, or removed it.
    before = operation.cluster
    cluster = before and Cluster.objects.filter(pk=before.pk).first()
    if cluster is None:
        return
    full_check.observe_cluster(cluster, reports)
    if cluster.is_store:
        store_monitor.observe_store(cluster.store.pk)


def _decide(
    journal: Journal,
    problem: Failed | None,
    rollback_plan: RollbackPlan | None = None,
    *,
    is_complete: bool,
) -> Transition:
    move: Transition = Continue()

    def build_entry(row: Operation) -> JournalEntry | None:
        nonlocal move
        move = decide_transition(_build_status(row), problem, is_complete=is_complete)
        match move:
            case End(state, reason):
                return _build_end_entry(row, OperationState(state), reason)
            case Pause(reason):
                return _build_pause_entry(row, reason)
            case RollBack(to, reason) if (
                rollback_plan is not None and rollback_plan.to == to
            ):
                return _build_rollback_entry(row, to, reason, rollback_plan)
        return None

    journal.decide(build_entry)
    return move


def _build_status(row: Operation) -> OperationStatus:
    is_cancelled = (
        row.cancel_requested_at is not None and not row.has_started_restored_members
    )
    return OperationStatus(
        rules=row.rules,
        touched=row.touched,
        keep_on_failure=row.keep,
        ending=EndState(row.ending) if row.ending else None,
        may_hold_data=row.rules.creates_cluster and _may_hold_data(row),
        cancelled_by=row.cancel_actor if is_cancelled else None,
        is_delete=row.removes,
        paused_by=row.pause_actor,
        rolls_back_turn=row.takes_back,
        pauses_on_failure=row.request.get("pause_on_failure", False),
        is_applied=is_applied(row),
        is_refused=row.is_cut_over and is_source_refused(row),
        progress=get_rolling_progress(row),
    )


def _may_hold_data(operation: Operation) -> bool:
    """Return whether it is protected, or an earlier attempt may have left data."""
    if operation.cluster is None:
        return False
    if operation.cluster.is_protected:
        return True
    others = operation.cluster.operations.exclude(pk=operation.pk)
    return others.filter(touched=True).exists()


def _build_end_entry(
    row: Operation, state: OperationState, problem: Failed | None
) -> JournalEntry:
    if problem is not None:
        reason, changes = problem.why, failure_fields(problem)
    elif state == OperationState.SUCCEEDED:
        reason = (
            describe_result(row.kind, row.request)
            or _advise_spread(row)
            or _describe_access(row)
            or describe_stop_or_start(row)
            or _describe_clone(row)
            or describe_delete(row)
            or describe_cut_over(row)
            or row.rules.success
            or _describe_key_restore(row)
            or summarize_repair(row)
        )
        changes = _summarize_import(row) | summarize_cut_over(row)
    else:  # after a rollback: keep its cause
        reason, changes = Text.from_json(row.explanation), {}

    reason = join_sentences(reason, describe_unchanged_target(row, state))
    changes["explanation"] = reason.as_json()
    if state != OperationState.SUCCEEDED:
        code, advice = (changes.get(n, getattr(row, n)) for n in ("code", "advice"))
        changes["advice"] = join_sentences(
            describe_unfinished_delete(row),
            advise_after_end(row, code, Text.from_json(advice)),
            advise_after_failed_snapshot(row, code),
        ).as_json()
    for_clients = advise_clients(row, state)
    both = join_sentences(Text.from_json(changes.get("advice")), for_clients)
    changes |= {"advice": both.as_json()} if for_clients else {}

    def close() -> None:
        if problem is not None and problem.code in {"poison", "internal_error"}:
            commit_if_started(row)
        cancel_open_steps(row)
        token_lifecycle.release_token(row, state)
        discard_new_members(row)
        keep_members_stopped(row, state)
        if problem is None or problem.code not in epochs.CODES:
            discard_unused_authorities(row)  # another panel may have put them to use
        release_unused_ports(row)
        settle_connections(row, has_succeeded=state == OperationState.SUCCEEDED)
        # The delivery job follows the definition again, which may have changed.
        deliveries = TlsDelivery.objects.filter(member__cluster__operations=row)
        deliveries.update(due_at=Now(), version=F("version") + 1)
        if row.kind == OperationKind.CONNECT and state != OperationState.SUCCEEDED:
            Cluster.objects.filter(operations=row).delete()  # with its credentials
        _discard_import_file(row)
        record_drill(row, state, problem)

    ended = {"owner": "", "lease_until": None, "finished_at": Now()}
    line = log_lines.operation_ended(row, state, reason)
    return JournalEntry(
        line=line, changes={"state": state, **ended, **changes}, body=close
    )


def _discard_import_file(row: Operation) -> None:
    if row.kind == OperationKind.IMPORT_KEYS:
        staging = wiring.get_snapshot_catalog().folder.imports
        transaction.on_commit(partial(staging.discard, row.request["file"]))


def _summarize_import(row: Operation) -> dict[str, Any]:
    if row.kind != OperationKind.IMPORT_KEYS:
        return {}
    counts = row.steps.values_list("result", flat=True).first()
    summary = summarize_import(row.request, counts or {})
    if (counts or {}).get(KeyOutcome.SOURCE_DELETED):
        undo = advise_rename_undo(row.cluster_name, str(row.pk))
        advice = join_sentences(Text.from_json(summary.get("advice")), undo)
        summary["advice"] = advice.as_json()
    return summary


def _advise_spread(row: Operation) -> Text:
    """Return the result of a recovery that had to gather the members on one host."""
    if row.kind != OperationKind.RECOVER or not row.request.get("places"):
        return NOTHING
    spec = get_planned_spec(row)
    if spec.capabilities.local or (crowded := find_crowded_domain(spec, {})) is None:
        return NOTHING
    advice = say(
        "Its quorum now depends on the host {host}. Once other hosts are usable, run "
        "etcdpanel cluster spread {name}.",
        host=crowded.name,
        name=spec.name,
    )
    return say("{first} {then}", first=row.rules.success, then=advice)


def _describe_access(row: Operation) -> Text:
    """Return where clients reach the cluster after a change of the bind address."""
    is_bind = row.kind == OperationKind.BIND
    return Text.from_json(row.request["result"]) if is_bind else NOTHING


def _describe_clone(row: Operation) -> Text:
    return describe_clone(copied) if (copied := find_cloned(row)) else NOTHING


def _describe_key_restore(row: Operation) -> Text:
    steps = row.steps.filter(kind__in=(StepKind.RESTORE_KEYS, StepKind.IMPORT_KEYS))
    return Text.from_json(steps.values_list("message", flat=True).first())


def _build_pause_entry(row: Operation, problem: Failed | None) -> JournalEntry:
    """Build the entry that pauses an operation, with no worker or deadline.

    A member that did not come back has a failed step, from which a user resumes. A
    rolled-back member is as it was before its turn.
    """
    progress = get_rolling_progress(row)
    changes: dict[str, Any] = failure_fields(problem) if problem else {}
    if row.ending and problem is None and progress.latest:
        name = progress.latest.member
        changes["advice"] = say(
            "{name} was rolled back to its previous state.", name=name
        ).as_json()
    elif problem is None:
        changes |= _describe_client_wait(row, progress)
    else:
        changes["advice"] = advise_at_pause(row, problem.advice).as_json()

    def reset_steps() -> None:
        row.steps.filter(rollback=True).delete()
        if problem is not None:
            _mark_last_step_failed(row, problem)
        elif row.ending and progress.latest:
            reset_turn(row, progress.latest)

    changes |= {
        "paused_at": Now(),
        "pause_actor": row.pause_actor or PANEL_ACTOR_NAME,
        "takes_back": False,
        "ending": "",
        "deadline": None,
        "owner": "",
        "lease_until": None,
    }
    return JournalEntry(
        line=log_lines.operation_paused(row, problem), changes=changes, body=reset_steps
    )


def _describe_client_wait(row: Operation, progress: RolloutProgress) -> dict[str, Any]:
    """Return the explanation of a pause that the plan itself requested, if it did."""
    last = row.steps.filter(seq=progress.done - 1, kind=StepKind.AWAIT_CLIENTS).first()
    if last is None:
        return {}
    reason = say("Waiting for clients: {what}.", what=Text.from_json(last.cause))
    advice = say("Give the clients these endpoints, then resume the operation.")
    return {"explanation": reason.as_json(), "advice": advice.as_json()}


def _mark_last_step_failed(row: Operation, problem: Failed) -> None:
    """Ensure that the current member's turn has a failed step."""
    steps = row.steps.exclude(state=StepState.QUEUED)
    last = steps.order_by("seq").last()
    if last is not None and not steps.filter(state=StepState.FAILED).exists():
        last.state, last.result = StepState.FAILED, failure_fields(problem)
        last.message = problem.why.as_json()
        last.save(update_fields=["state", "result", "message"])


def _build_rollback_entry(
    row: Operation, ending: EndState, problem: Failed, rollback_plan: RollbackPlan
) -> JournalEntry:
    """Build the entry that starts a rollback leading to `ending`.

    Open steps are canceled, unless the operation pauses and may resume.
    """

    def replan() -> None:
        if ending != EndState.PAUSED:
            cancel_open_steps(row)
        row.steps.filter(rollback=True).delete()  # from a single-member rollback
        first = StepRecord.objects.filter(operation=row).count()
        StepRecord.objects.bulk_create(
            StepRecord.of(row, number, step, rollback=True)
            for number, step in enumerate(rollback_plan.steps, first)
        )

    if rollback_plan.advice:
        problem = replace(problem, advice=rollback_plan.advice)
    deadline = Now() + ROLLBACK_DEADLINE
    changes = {"ending": ending, "deadline": deadline, **failure_fields(problem)}
    if rollback_plan.spec is not None:
        changes["plan"] = {
            **(row.plan or {}),
            "way_back": rollback_plan.spec.as_json(),
            "way_back_images": dict(rollback_plan.images),
        }
    line = log_lines.rollback_started(ending, problem.why)
    return JournalEntry(line=line, changes=changes, body=replan)


def _plan_rollback(operation: Operation, to: EndState) -> RollbackPlan:
    rules = operation.rules.rollback
    if rules and operation.cluster is not None:
        operation.cluster.refresh_from_db()  # steps may have changed it since the claim
        current, planned = operation.cluster.to_spec(), get_planned_spec(operation)
        backends = wiring.build_backends(current)
        has_lost_host = bool(find_unusable_hosts(current.hosts, timedelta(0)))
        needs_replacement = has_lost_host or bool(
            find_members_without_data(current.name)
        )
        may_keep = needs_replacement and to != EndState.PAUSED
        if kept := _plan_kept_version(current, planned, backends, may_keep=may_keep):
            return kept
        if may_have_served(operation, planned):
            advice = say(
                "The restored data is kept, because clients may have written to it. "
                "The pre-restore data is also kept: see the cluster's snapshots."
            )
            return RollbackPlan(plan_keep_restored(planned), planned, advice=advice)
        stopped = _get_stopped_members(operation, is_certain=has_lost_host)
        spec = rules.target(current, planned, stopped)
        latest = get_rolling_progress(operation).latest
        if to == EndState.PAUSED and rules.turn_target and latest:
            spec = rules.turn_target(current, planned, latest)
        observed = inspect_hosts(spec, backends)
        return RollbackPlan(
            rules.planner(spec, observed), spec, get_pinned_images(observed)
        )
    if operation.plan is None or not (operation.touched or _may_hold_data(operation)):
        cause = say("nothing was created; only the configuration is removed")
        forget = Step(
            kind=StepKind.FORGET_CLUSTER, target=operation.cluster_name, cause=cause
        )
        return RollbackPlan(with_dependencies([forget]))
    spec = get_planned_spec(operation)
    return RollbackPlan(
        plan_create_rollback(spec, inspect_hosts(spec, wiring.build_backends(spec)))
    )


def _plan_kept_version(
    current: ClusterSpec, planned: ClusterSpec, backends: Backends, *, may_keep: bool
) -> RollbackPlan | None:
    """Return the plan that keeps the new version, if members cannot leave it."""
    if is_upgrade_irreversible(current, planned, backends):
        advice = say(
            "All members already run etcd {version}, so they cannot be rolled back.",
            version=planned.version,
        )
        return RollbackPlan(plan_commit_version(planned), planned, advice=advice)
    if not (may_keep and has_bare_quorum_changed(current, planned, backends)):
        return None
    advice = say(
        "The cluster keeps etcd {version}: all serving members run it, and the quorum "
        "depends on each of them.",
        version=planned.version,
    )
    observed = inspect_hosts(planned, backends)
    steps = plan_keep_version(planned, observed)
    return RollbackPlan(steps, planned, get_pinned_images(observed), advice)


def _get_stopped_members(operation: Operation, *, is_certain: bool) -> tuple[str, ...]:
    """Return the members that the operation stopped or recreated, latest first.

    `is_certain` leaves out those whose stop was only begun: a repair can start them.
    """
    kinds = [StepKind.STOP_MEMBER, StepKind.REMOVE_MEMBER]
    if operation.kind in {OperationKind.RESTORE, OperationKind.RECOVER}:
        kinds.append(StepKind.CREATE_MEMBER)  # a lost member had nothing to stop
    begun = operation.steps.filter(kind__in=kinds, started_at__isnull=False)
    if is_certain:
        begun = begun.filter(
            ~Q(kind=StepKind.STOP_MEMBER) | Q(state=StepState.SUCCEEDED)
        )
    names = begun.order_by("-seq").values_list("target", flat=True)
    return tuple(dict.fromkeys(names))
