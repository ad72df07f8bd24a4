"""How an operation goes on, or ends: one decision for every kind."""

from dataclasses import dataclass, field, replace
from enum import StrEnum

from clusters.core.operations import OperationRules
from clusters.core.outcome import Failed
from clusters.core.plan.turns import RolloutProgress
from clusters.core.text import say


class EndState(StrEnum):
    """The ends to which a decision can lead, and the one place to stand still."""

    SUCCEEDED = "succeeded"
    FAILED = "failed"
    REJECTED = "rejected"
    CANCELLED = "cancelled"
    NEEDS_OPERATOR = "needs_operator"
    PAUSED = "paused"


@dataclass(frozen=True, kw_only=True, slots=True)
class OperationStatus:
    """An operation as its row says it, while nobody else can change that row.

    `ending`: it is being rolled back, and this is the end. `may_hold_data`: an earlier
    attempt has made something, which only a delete takes away. `is_delete`: it was
    cancelled by a delete of its cluster. `paused_by` asks for a stop between two turns,
    or has `rolls_back_turn` the latest turn. `pauses_on_failure`: whoever does not come back
    is left to a person, and not taken back with all others. `is_applied`: only the
    final write check is left, so clients already use the result.
    """

    rules: OperationRules
    touched: bool = False
    keep_on_failure: bool = False
    ending: EndState | None = None
    may_hold_data: bool = False
    cancelled_by: str | None = None
    is_delete: bool = False
    paused_by: str = ""
    rolls_back_turn: bool = False
    pauses_on_failure: bool = False
    is_applied: bool = False
    progress: RolloutProgress = field(default_factory=RolloutProgress)


@dataclass(frozen=True, slots=True)
class Continue:
    """Steps are left, or nothing was asked that can still be heeded."""


@dataclass(frozen=True, slots=True)
class RollBack:
    """Remove what was made; then it ends as `to`."""

    to: EndState
    why: Failed


@dataclass(frozen=True, slots=True)
class Pause:
    """It stands still until a person says how it goes on. `why` is what a member did
    not come back from."""

    why: Failed | None = None


@dataclass(frozen=True, slots=True)
class End:
    """Nothing is left to do. Without `why`, what its row says already stays."""

    state: EndState
    why: Failed | None = None


Transition = Continue | RollBack | Pause | End


def decide_transition(
    now: OperationStatus, failure: Failed | None, *, is_complete: bool
) -> Transition:
    """What follows when no step runs: one has failed, all are done, or some are left.

    A failure comes first, then a request to cancel, then one to pause. A create listens
    to a cancel until its very end, since a delete of its cluster is one.
    """
    if now.ending is not None:
        return _during_rollback(now, now.ending, failure, is_complete=is_complete)
    if failure is not None and (move := _after_failure(now, failure)):
        return move
    listens = now.rules.rolls_back or (not is_complete and _can_cancel(now))
    if now.cancelled_by is not None and listens:
        return _cancelled(now, now.cancelled_by)
    return End(EndState.SUCCEEDED) if is_complete else _continue_or_pause(now)


def _after_failure(now: OperationStatus, failure: Failed) -> Transition | None:
    """None: a create that was cancelled as well is told to be cancelled."""
    if now.cancelled_by is None and now.rolls_back_turn:
        return RollBack(EndState.PAUSED, failure)
    if now.cancelled_by is None and now.pauses_on_failure and now.progress.active_turn:
        return Pause(failure)
    if _should_roll_back(now):
        return RollBack(_failure_state(now), failure)
    if now.cancelled_by is None or not now.rules.rolls_back:
        return End(_failure_state(now), failure)
    return None


def _continue_or_pause(now: OperationStatus) -> Transition:
    """Nothing has failed, and steps are left."""
    if now.rolls_back_turn:
        return RollBack(EndState.PAUSED, _turn_rolled_back(now))
    return Pause() if now.paused_by and now.progress.is_between_turns else Continue()


def _should_roll_back(now: OperationStatus) -> bool:
    """Whether what a failure has left is removed."""
    if now.is_applied:
        return False
    if now.rules.rollback:
        return now.touched
    return now.rules.rolls_back and not now.keep_on_failure and not now.may_hold_data


def _can_cancel(now: OperationStatus) -> bool:
    """What cannot be taken back can still stop between two members."""
    is_whole = not now.touched or now.progress.is_between_turns
    return now.rules.can_cancel_once_begun or is_whole


def _failure_state(now: OperationStatus) -> EndState:
    return EndState.FAILED if now.touched else EndState.REJECTED


def _during_rollback(
    now: OperationStatus, to: EndState, failure: Failed | None, *, is_complete: bool
) -> Transition:
    """It goes on to its end, whoever asks otherwise."""
    if failure is None and not is_complete:
        return Continue()
    if to == EndState.PAUSED and now.cancelled_by is not None:
        return _cancelled(now, now.cancelled_by)  # after one member, all others
    if failure is None:
        return Pause() if to == EndState.PAUSED else End(to)
    advice = say(
        "Fix the cause, then delete the cluster to remove its remaining resources."
    )
    if now.rules.rollback:
        advice = now.rules.rollback.failed_advice
    still = Failed(
        code="roll_back_failed",
        why=say("The rollback failed: {why}", why=failure.why),
        advice=advice,
        evidence=failure.evidence,
        remedy=failure.remedy,
    )
    if to == EndState.PAUSED:
        return Pause(replace(still, advice=failure.advice))
    return End(EndState.NEEDS_OPERATOR, still)


def _turn_rolled_back(now: OperationStatus) -> Failed:
    latest = now.progress.latest
    name = latest.member if latest else ""
    why = say("{who} rolled back {name}.", who=now.paused_by, name=name)
    return Failed(code="taken_back", why=why)


def _cancelled(now: OperationStatus, by: str) -> Transition:
    why = say("{who} cancelled it.", who=by)
    if now.rules.rolls_back and (now.is_delete or not now.may_hold_data):
        advice = say(
            "All resources that the operation created were removed. A retry starts "
            "from the beginning."
        )
        return RollBack(
            EndState.CANCELLED, Failed(code="cancelled", why=why, advice=advice)
        )
    advice = say("Everything that existed before is unchanged.")
    if now.is_applied:
        advice = say("The change is applied; only the final write check was skipped.")
    elif now.rules.rollback and now.touched:
        undone = Failed(
            code="cancelled", why=why, advice=now.rules.rollback.cancelled_advice
        )
        return RollBack(EndState.CANCELLED, undone)
    return End(EndState.CANCELLED, Failed(code="cancelled", why=why, advice=advice))
