"""The step of a clone that takes the snapshot of its source."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from clusters.core.backups.clone import no_quorum_error, source_gone_error
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_settings import snapshot_problems
from clusters.core.errors import BackendError, PanelError, Unavailable
from clusters.core.operations.advice import TRY_AGAIN
from clusters.core.outcome import Failed, Outcome
from clusters.core.text import say, with_details
from clusters.engine.external.advice import external_advice
from clusters.engine.job import Job
from clusters.engine.steps.final_snapshot import without_other_data
from clusters.engine.steps.snapshots import (
    SnapshotState,
    TakeSnapshot,
    as_source,
    with_step_tag,
)
from clusters.models import Cluster, Operation
from clusters.models.operation import ACTIVE_STATES, READ_ONLY_KINDS

# It outlasts an election, and the restart of a member.
PATIENCE_SECONDS = 15.0
_REFUSED = say("The source cannot be copied.")


class CloneSource(TakeSnapshot):
    """Take a snapshot, stored as the source's, from a member that serves.

    Such a member has just answered a linearizable read, so it has applied every write
    that was acknowledged before the request. A stopped source's volumes are read.
    """

    def observe(self, job: Job) -> SnapshotState:
        catalog, uuid = job.backends.catalog, _read_request(job)["cluster_uuid"]
        if taken := catalog.find_by_writer(with_step_tag(job).operation, uuid):
            return SnapshotState(taken=taken)  # the source may be gone by now
        with _reading_source(job) as source:
            return without_other_data(source, super().observe(source))

    def evaluate(self, job: Job, observed: SnapshotState) -> Outcome | None:
        if observed.taken is not None:
            with _hiding_source():
                _check_copy(job, observed.taken)
            return super().evaluate(job, observed)
        with _reading_source(job) as source:
            member = observed.source and observed.reports[observed.source.name]
            is_offline = not member and source.spec.is_stopped
            has_data = member or is_offline
            outcome = super().evaluate(source, observed) if has_data else None
            if isinstance(outcome, Failed):
                raise BackendError(
                    outcome.why, code=outcome.code, advice=outcome.advice
                )
            if not (is_offline or (member and member.serves)):
                error = no_quorum_error(source.spec.name, job.spec.name)
                raise Unavailable(error.text, code=error.code, advice=error.advice)
            return outcome

    def apply(self, job: Job, observed: SnapshotState) -> None:
        with _reading_source(job) as source:
            guard = job.guard if observed.source else partial(_require_stopped, source)
            guard()
            super().apply(replace(source, guard=guard), observed)


def _require_stopped(source: Job) -> None:
    """Also check the lease. The volumes of members that have started are changing."""
    source.guard()
    cluster = Cluster.objects.get(name=source.spec.name)
    active = cluster.operations.filter(state__in=ACTIVE_STATES)
    if active.exclude(kind__in=READ_ONLY_KINDS) or not cluster.to_spec().is_stopped:
        text = say("{name} was just changed by another request.", name=cluster.name)
        raise Unavailable(text, code="changed_meanwhile")


def _read_request(job: Job) -> Mapping[str, Any]:
    request = Operation.objects.values_list("request", flat=True).get(pk=job.operation)
    return dict(request["clone"])


@contextmanager
def _reading_source(job: Job) -> Iterator[Job]:
    """Yield the job as one on the source, and fail instead of waiting long for it."""
    asked = _read_request(job)
    rows = Cluster.objects.filter(pk=asked["cluster_uuid"])
    with _hiding_source():
        try:
            source = rows.get()
            yield as_source(job, source)
        except Cluster.DoesNotExist:
            raise source_gone_error(asked["source"], job.spec.name) from None
        except BackendError as error:
            is_waiting = job.stop() or job.waited < PATIENCE_SECONDS
            if isinstance(error, Unavailable) and is_waiting:
                raise
            advice = error.advice if source.is_managed else external_advice(error)
            raise BackendError(
                error.text, code=error.code, advice=advice or TRY_AGAIN
            ) from error


@contextmanager
def _hiding_source() -> Iterator[None]:
    """Those who may see only the clone read this operation too."""
    try:
        yield
    except PanelError as error:
        kind = Unavailable if isinstance(error, Unavailable) else BackendError
        text = with_details(_REFUSED, error.text)
        advice = with_details(TRY_AGAIN, error.advice or TRY_AGAIN)
        raise kind(text, code=error.code, advice=advice) from error


def _check_copy(job: Job, taken: Manifest) -> None:
    """Raise if it may lack writes, or if the source has changed since the request."""
    if not taken.has_quorum:
        raise no_quorum_error(taken.cluster, job.spec.name)
    if not taken.is_consistent:
        raise BackendError(
            say("The members of {name} have different data.", name=taken.cluster),
            code="source_diverged",
            advice=say("Replace the members whose data is wrong, then try again."),
        )
    is_replaced = _read_request(job)["cluster_id"] not in {"", taken.cluster_id}
    if is_replaced or any(snapshot_problems(job.spec, taken)):
        text = say(
            "{name} was restored or upgraded since the request, or has outgrown the "
            "clone's quota.",
            name=taken.cluster,
        )
        raise BackendError(text, code="changed_meanwhile")
