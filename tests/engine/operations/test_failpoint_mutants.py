"""Mutation tests: a deliberately broken engine fails the failpoint matrix.

Each mutant removes one of the guarantees that the matrix checks.
"""

import pytest

from clusters.core.plan import StepKind
from clusters.engine.lease import Lease
from clusters.engine.operations import executor
from clusters.engine.operations.journal import Journal
from clusters.engine.steps.base import StepHandler
from clusters.models import StepRecord
from clusters.models.step import StepState
from tests.engine.operations.test_failpoints import failpoint_helpers, make_runs

__all__ = ["failpoint_helpers", "make_runs"]

KINDS = (StepKind.CREATE_VOLUME, StepKind.CREATE_NETWORK)


@pytest.mark.parametrize("kind", KINDS)
def test_without_the_fence_a_frozen_worker_acts_after_its_lease(
    kind, make_runs, monkeypatch
):
    runs = make_runs(kind)
    runs.go("before_call", "hang")
    monkeypatch.setattr(Lease, "check", lambda self: None)
    with pytest.raises(AssertionError, match="after its lease"):
        runs.go("before_call", "hang")


@pytest.mark.parametrize("kind", [*KINDS, StepKind.SET_RESTART_POLICY])
def test_recording_before_the_call_loses_the_call(kind, make_runs, monkeypatch):
    runs = make_runs(kind)
    runs.go("before_call", "kill")
    begin = Journal.begin

    def begin_and_record(journal, records, lines, *, touching):
        begin(journal, records, lines, touching=touching)
        rows = StepRecord.objects.filter(pk__in=[record.pk for record in records])
        rows.update(state=StepState.SUCCEEDED)

    monkeypatch.setattr(Journal, "begin", begin_and_record)
    with pytest.raises(AssertionError):
        runs.go("before_call", "kill")


@pytest.mark.parametrize("kind", KINDS)
def test_resuming_without_observing_repeats_the_call(kind, make_runs, monkeypatch):
    runs = make_runs(kind)
    runs.go("after_call", "kill")
    attempt = executor._attempt

    class Blind(StepHandler):
        """Handler whose first observation misses what an earlier attempt did."""

        def __init__(self, handler):
            self.apply, self.verify = handler.apply, handler.verify
            self.looks, self.look_later = 0, handler.observe

        def observe(self, job):
            self.looks += 1
            return self.look_later(job) if self.looks > 1 else None

    def attempt_blindly(handler, job):
        again = job.attempts > 1 and job.step.kind == kind
        return attempt(Blind(handler) if again else handler, job)

    monkeypatch.setattr(executor, "_attempt", attempt_blindly)
    with pytest.raises(AssertionError):
        runs.go("after_call", "kill")
