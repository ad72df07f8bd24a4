"""A worker that is shutting down releases its operation at the next step border."""

import pytest

from clusters.engine import shutdown
from clusters.engine.operations import dispatch
from clusters.models.step import OPEN_STEP_STATES, StepState


@pytest.fixture
def asked(monkeypatch):
    """Return a function that requests a shutdown once a condition holds."""

    def when(is_asked):
        monkeypatch.setattr(shutdown, "_stop_checks", [])
        shutdown.set_stop_check(is_asked)

    return when


def test_running_steps_finish_and_no_new_ones_start(create, finish, world, asked):
    operation = create()
    asked(lambda: any(verb == "create_network" for verb, _ in world.counts()))
    assert dispatch.advance_operation(operation.pk)
    operation.refresh_from_db()
    assert (operation.state, operation.owner) == ("running", "")
    states = set(operation.steps.values_list("state", flat=True))
    assert states == {StepState.SUCCEEDED, StepState.QUEUED}
    assert dispatch.advance_operation(operation.pk) is False, (
        "it takes nothing any more"
    )
    asked(lambda: False)
    assert finish(operation).state == "succeeded"
    assert max(world.counts().values()) == 1
    assert set(operation.steps.values_list("attempts", flat=True)) == {1}


def test_waiting_operation_is_released(create, finish, world, asked):
    operation = create()
    world.form_after(60)
    waits = operation.steps.filter(kind="await_health", state__in=OPEN_STEP_STATES)
    asked(lambda: waits.filter(attempts=1).exists())
    assert dispatch.advance_operation(operation.pk)
    operation.refresh_from_db()
    assert (operation.state, operation.owner) == ("running", "")
    asked(lambda: False)
    world.form_after(0)
    assert finish(operation).state == "succeeded"
