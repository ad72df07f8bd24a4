"""The sequence test blames a planned step for its alerts, and for no others."""

import time
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from tests.sequences.failures import SequenceError
from tests.sequences.monitoring import AlertTimeline
from tests.sequences.notation import Step
from tests.sequences.rest import Outcome
from tests.sequences.table import TABLE

STEP_SECONDS = 100


def check(monkeypatch, sequence, rule, started, fired, operation_state="failed"):
    """Check steps of equal length, with one alert at these seconds from the start."""
    times = {"started_at": started, "fired_at": fired}
    alert = {k: datetime.fromtimestamp(at, UTC).isoformat() for k, at in times.items()}
    alert |= {"rule": rule, "path": "/operations/1/"}
    answers = {alert["path"]: {"state": operation_state}}
    world = SimpleNamespace(
        rest=SimpleNamespace(get=lambda path: answers.get(path, {"results": [alert]})),
        outcome=Outcome("succeeded"),
        is_full=False,
        down={},
    )
    timeline = AlertTimeline()
    for number, word in enumerate(sequence.split(), 1):
        world.number, world.step = number, Step.parse(word)
        ended = number * STEP_SECONDS
        with monkeypatch.context() as patch:
            patch.setattr(time, "time", lambda ended=ended: ended)
            timeline.record(world, TABLE[world.step.name], ended - STEP_SECONDS)
    timeline.check(world)


@pytest.mark.parametrize(
    ("sequence", "rule", "started", "fired"),
    [
        ("upgrade", "member_down", 10, 70),
        ("upgrade snapshot", "member_down", 90, 150),
        ("snapshot", "operation_failed", 10, 10),
        ("kill:1 restart", "no_quorum", 150, 155),
    ],
)
def test_an_alert_of_a_planned_step_fails_the_sequence(
    monkeypatch, sequence, rule, started, fired
):
    with pytest.raises(SequenceError, match=f"planned step .* raised .*{rule}"):
        check(monkeypatch, sequence, rule, started, fired)


@pytest.mark.parametrize(
    ("sequence", "started", "fired"),
    [
        pytest.param("kill:1", 10, 70, id="during a fault"),
        pytest.param("kill:1 restart", 105, 165, id="found after a fault"),
        pytest.param("restart kill:1", 90, 150, id="fired by a later fault"),
    ],
)
def test_an_alert_of_a_fault_is_accepted(monkeypatch, sequence, started, fired):
    check(monkeypatch, sequence, "member_down", started, fired)
    planned = sequence.replace("kill:1", "restart")
    with pytest.raises(SequenceError):
        check(monkeypatch, planned, "member_down", started, fired)


def test_an_alert_of_a_rejected_request_is_accepted(monkeypatch):
    check(monkeypatch, "restore:1", "operation_failed", 10, 10, "rejected")
    with pytest.raises(SequenceError):
        check(monkeypatch, "restore:1", "operation_failed", 10, 10, "failed")
