"""Table of every way an operation continues or ends."""

import pytest

from clusters.core.operations.kinds import OPERATIONS
from clusters.core.operations.transitions import (
    Continue,
    End,
    EndState,
    OperationStatus,
    Pause,
    RollBack,
    decide_transition,
)
from clusters.core.outcome import Failed
from clusters.core.plan.turns import RolloutProgress, Turn
from clusters.core.text import say

pytestmark = pytest.mark.quick

BROKEN = Failed(code="disk_full", why=say("The disk is full."))
FIRST, TOUCHED, KEPT, RETRY = (
    {},
    {"touched": True},
    {"touched": True, "keep_on_failure": True},
    {"touched": True, "may_hold_data": True},
)
REFUSED = {"touched": True, "is_refused": True}
CANCELLED = {"cancelled_by": "ann"}
DELETED = {"cancelled_by": "ann", "is_delete": True}
BACK = {"touched": True, "ending": EndState.FAILED}
TURNS = tuple(Turn(member=f"etcd{n}", first=n, last=n) for n in (1, 2))
BETWEEN = {"touched": True, "progress": RolloutProgress(turns=TURNS, begun=2, done=2)}
UNDER_WAY = {"touched": True, "progress": RolloutProgress(turns=TURNS, begun=2, done=1)}
PAUSED = {"paused_by": "ann"}
ONE_BACK = {"touched": True, "ending": EndState.PAUSED}
ALONE = {"pauses_on_failure": True}
TAKES_BACK = {"paused_by": "ann", "rolls_back_turn": True}
_CANCELLED_UPGRADE = "back to failed", "succeeded", "back to cancelled"
_ONE_BACK = "back to paused", "succeeded", "back to paused"

# Operation kind, state, and the transition if a step failed, all are done, or some
# remain.
CASES = [
    ("create", FIRST, "back to rejected", "succeeded", "goes on"),
    ("create", TOUCHED, "back to failed", "succeeded", "goes on"),
    ("create", KEPT, "failed", "succeeded", "goes on"),
    ("create", RETRY, "failed", "succeeded", "goes on"),
    ("create", FIRST | CANCELLED, "back to rejected", *["back to cancelled"] * 2),
    ("create", TOUCHED | CANCELLED, "back to failed", *["back to cancelled"] * 2),
    ("create", KEPT | CANCELLED, *["back to cancelled"] * 3),
    ("create", RETRY | CANCELLED, *["cancelled"] * 3),
    ("create", RETRY | DELETED, *["back to cancelled"] * 3),
    ("create", KEPT | DELETED, *["back to cancelled"] * 3),
    ("create", BACK, "needs_operator", "failed", "goes on"),
    ("create", BACK | CANCELLED, "needs_operator", "failed", "goes on"),
    ("delete", FIRST, "rejected", "succeeded", "goes on"),
    ("delete", TOUCHED, "failed", "succeeded", "goes on"),
    ("delete", FIRST | CANCELLED, "rejected", "succeeded", "cancelled"),
    ("delete", TOUCHED | CANCELLED, "failed", "succeeded", "goes on"),
    ("repair", FIRST, "rejected", "succeeded", "goes on"),
    ("repair", TOUCHED, "failed", "succeeded", "goes on"),
    ("repair", TOUCHED | CANCELLED, "failed", "succeeded", "cancelled"),
    ("cut-over", TOUCHED, "back to failed", "succeeded", "goes on"),
    ("cut-over", REFUSED, "back to rejected", "succeeded", "goes on"),
    ("upgrade", BETWEEN | PAUSED, "back to failed", "succeeded", "pauses"),
    ("upgrade", UNDER_WAY | PAUSED, "back to failed", "succeeded", "goes on"),
    ("upgrade", BETWEEN | PAUSED | CANCELLED, *_CANCELLED_UPGRADE),
    ("upgrade", UNDER_WAY | ALONE, "pauses", "succeeded", "goes on"),
    ("upgrade", BETWEEN | ALONE, "back to failed", "succeeded", "goes on"),
    ("upgrade", UNDER_WAY | ALONE | CANCELLED, *_CANCELLED_UPGRADE),
    ("upgrade", UNDER_WAY | ALONE | TAKES_BACK, *_ONE_BACK),
    ("upgrade", BETWEEN | TAKES_BACK, *_ONE_BACK),
    ("upgrade", ONE_BACK, "pauses", "pauses", "goes on"),
    ("upgrade", ONE_BACK | CANCELLED, *["back to cancelled"] * 2, "goes on"),
    ("restart", BETWEEN | CANCELLED, "failed", "succeeded", "cancelled"),
    ("restart", UNDER_WAY | CANCELLED, "failed", "succeeded", "goes on"),
    ("restart", BETWEEN | PAUSED, "failed", "succeeded", "pauses"),
]


def describe_move(move):
    match move:
        case Continue():
            return "goes on"
        case RollBack(to, _):
            return f"back to {to}"
        case End(state, _):
            return state
        case Pause():
            return "pauses"


@pytest.mark.parametrize(("kind", "paused_page", "failed", "done", "left"), CASES)
def test_transitions(kind, paused_page, failed, done, left):
    now = OperationStatus(rules=OPERATIONS[kind], **paused_page)
    assert [
        describe_move(decide_transition(now, BROKEN, is_complete=False)),
        describe_move(decide_transition(now, None, is_complete=True)),
        describe_move(decide_transition(now, None, is_complete=False)),
    ] == [failed, done, left]


def test_failure_keeps_the_steps_reason():
    now = OperationStatus(rules=OPERATIONS["create"], touched=True)
    assert decide_transition(now, BROKEN, is_complete=False).why == BROKEN


@pytest.mark.parametrize("kind", ["create", "resize", "upgrade"])
def test_failed_rollback_gives_the_advice_of_the_step_that_failed(kind):
    now = OperationStatus(rules=OPERATIONS[kind], ending=EndState.FAILED)
    failure = Failed(code="disk_full", why=say("Full."), advice=say("Free 2 GB."))
    advice = str(decide_transition(now, failure, is_complete=False).why.advice)
    assert advice.startswith("Free 2 GB.")
    assert ("delete the cluster" in advice) == (kind == "create")


def test_failed_rollback_reports_its_reason():
    now = OperationStatus(rules=OPERATIONS["create"], ending=EndState.CANCELLED)
    why = decide_transition(now, BROKEN, is_complete=False).why
    assert (why.code, str(why.why)) == (
        "roll_back_failed",
        "The rollback failed: The disk is full.",
    )


@pytest.mark.parametrize(
    ("paused_page", "advice"),
    [
        (FIRST, "All resources that the operation created were removed."),
        (RETRY, "Everything that exi"),
    ],
)
def test_cancellation_reports_the_actor_and_the_result(paused_page, advice):
    now = OperationStatus(rules=OPERATIONS["create"], **paused_page, **CANCELLED)
    why = decide_transition(now, None, is_complete=False).why
    assert str(why.why) == "ann cancelled it."
    assert str(why.advice).startswith(advice)
