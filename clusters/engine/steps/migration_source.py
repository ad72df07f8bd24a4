"""Steps that check, copy and hash the source of a migration, without changing it."""

import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from clusters.core.advice.evidence import AUTH_TOKEN, Evidence
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, PanelError, Problem, Unavailable
from clusters.core.external.snapshots import is_behind_proxy
from clusters.core.keyspace.encoding import NUL
from clusters.core.keyspace.errors import REVISION_COMPACTED, no_quorum_error
from clusters.core.migration import rules
from clusters.core.migration.options import read_options
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.text import say, with_details
from clusters.engine.checkup.external import read_external_evidence
from clusters.engine.external.advice import external_advice
from clusters.engine.job import Job
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.migration import comparison, source_checks
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.migration_target import (
    WATCH_SECONDS,
    check_target,
    differs_error,
)
from clusters.engine.steps.restore_state import get_source_snapshot, get_step_result
from clusters.engine.steps.snapshots import SnapshotState, TakeSnapshot, as_source
from clusters.etcd.keyspace.digest import digest_keys, read_pages
from clusters.etcd_files.contents import read_last_revision
from clusters.models import Cluster, Operation
from clusters.models.backups.history import load_history
from clusters.models.operation import OperationKind

if TYPE_CHECKING:
    from clusters.etcd.keyspace.session import KeySession

# It outlasts an election. Writers are stopped, so a longer wait helps nobody.
PATIENCE_SECONDS = 10.0
_REFUSED = say("The source cannot be copied.")
_REFUSALS = {
    "source_changing": say("The source still changes."),
    rules.LEASES_RENEWED: say("Clients still renew or grant leases on the source."),
    "source_reset": say(
        "The data of the source went back: it was emptied or restored."
    ),
}
_SEE_OPERATION = say("The operation's page has the details.")


class CheckSource(StepHandler):
    """Refuse unsuitable sources and, in a cut-over, one that changes while watched."""

    def evaluate(self, job: Job, observed: None) -> Outcome:
        if _is_rehearsal(job):
            with _reading_source(job) as source:
                settings = _read_settings(source, _check_applications(source))
            return Done(message=say("nothing prevents it"), result=settings)
        check_target(job)
        with _reading_source(job) as source:
            with _open(source) as session:
                revision, known = session.revision, set(session.lease_ids())
                until = time.monotonic() + WATCH_SECONDS
                deadlines = source_checks.read_deadlines(session, known)
            _check_applications(source)
            time.sleep(max(until - time.monotonic(), 0))
            with _open(source) as session:
                source_checks.require_unchanged(session, revision)
                if rules.LEASES_RENEWED not in job.accepted:
                    source_checks.require_no_renewals(session, known, deadlines)
        text = say("no writes since revision {revision}", revision=revision)
        return Done(message=text, result={"deadlines": deadlines})


class CopySource(TakeSnapshot):
    """Take a snapshot of the source, which is stored as the source's."""

    def observe(self, job: Job) -> SnapshotState:
        with _reading_source(job) as source:
            return super().observe(as_source(job, source))

    def evaluate(self, job: Job, observed: SnapshotState) -> Outcome | None:
        with _reading_source(job) as source:
            member = observed.source and observed.reports[observed.source.name]
            if observed.taken is None and not (member and member.serves):
                _open(source).close()  # it raises the reason, such as a wrong password
                raise no_quorum_error()
            outcome = super().evaluate(as_source(job, source), observed)
            if observed.taken is None or not isinstance(outcome, Done):
                return outcome
            return replace(outcome, result=_accept_copy(job, source, observed.taken))

    def apply(self, job: Job, observed: SnapshotState) -> None:
        with _reading_source(job) as source:
            super().apply(as_source(job, source), observed)


class HashSource(StepHandler):
    """Hash the source's keys now, since it may be gone by the time of the proof.

    A rehearsal reads the current keys: their time and sizes are all that it needs.
    """

    def evaluate(self, job: Job, observed: None) -> Outcome:
        revision = get_step_result(job, StepKind.COPY_SOURCE)["revision"]
        with _reading_source(job) as source, _open(source) as session:
            revision = session.revision if _is_rehearsal(job) else revision
            try:
                digest = digest_keys(read_pages(session, revision))
            except BackendError as error:
                if error.code != REVISION_COMPACTED:
                    raise
                if _is_rehearsal(job):
                    return Done(message=say("interrupted by a compaction"))
                source_checks.require_unchanged(session, revision)
                raise
        result = {"sha256": digest.sha256, "largest": digest.largest}
        return Done(message=say("keys: {count}", count=digest.keys), result=result)


class RecheckSource(StepHandler):
    """Check that the snapshot still has all that the source has."""

    def evaluate(self, job: Job, observed: None) -> Outcome:
        copy = get_step_result(job, StepKind.COPY_SOURCE)
        _complete_test_restore(job)
        check_target(job)
        folder = job.backends.catalog.folder
        stored = comparison.read_leases_and_users(folder.data(copy["key"]))
        with _reading_source(job) as source:
            with _open(source) as session:
                if rules.LEASES_RENEWED not in job.accepted:
                    deadlines = get_step_result(job, StepKind.CHECK_SOURCE)["deadlines"]
                    source_checks.require_no_renewals(session, stored.leases, deadlines)
                is_later = _check_auth_revision(job, session, stored)
            if is_later or not comparison.has_same_users(source.to_spec(), stored.auth):
                text = say("The source's users or roles changed during the copy.")
                raise source_checks.changing_error(text)
            with _open(source) as session:  # last, and at the latest revision
                source_checks.require_unchanged(session, copy["revision"])
        text = say("no writes since revision {revision}", revision=copy["revision"])
        if is_later is None:
            text = say(
                "{result}; passwords were not compared, because the panel's disk has "
                "no room for a second copy of the database",
                result=text,
            )
        return Done(message=text, result={"auth_revision": stored.auth_revision})


def _check_auth_revision(
    job: Job, session: KeySession, stored: comparison.LeasesAndUsers
) -> bool | None:
    """Return whether it has risen, or None if there is no disk space to find out."""
    if not stored.auth.users:  # only a password can change without showing in the lists
        return False
    try:
        return comparison.has_later_auth_revision(
            session, stored.auth_revision, job.backends.catalog.folder.root, job.stop
        )
    except BackendError as error:
        if error.code != "disk_full":
            raise
        return None


@contextmanager
def _reading_source(job: Job) -> Iterator[Cluster]:
    """Yield the source, and fail instead of waiting long for it."""
    source = Cluster.objects.filter(migration_out__operation__pk=job.operation).first()
    if source is None:
        text = say("The source was disconnected.")
        advice = say("Connect it again, then request the migration again.")
        raise BackendError(text, code="source_disconnected", advice=advice)
    try:
        yield source
    except Unavailable as error:
        if job.stop() or job.waited < PATIENCE_SECONDS:
            raise
        text = say(
            "The source {name} does not serve: {why}", name=source.name, why=error.text
        )
        raise BackendError(
            with_details(say("The source does not serve."), text),
            code="source_unavailable",
            advice=say(
                "Make sure that it has a quorum. If you restarted it on other ports, "
                "change its connection. Then try again."
            ),
        ) from error
    except PanelError as error:
        # Those who may see only the target read this operation too.
        text = with_details(_REFUSALS.get(error.code, _REFUSED), error.text)
        advice = with_details(_SEE_OPERATION, external_advice(error))
        raise BackendError(text, code=error.code, advice=advice) from error


def _is_rehearsal(job: Job) -> bool:
    rows = Operation.objects.filter(pk=job.operation, kind=OperationKind.REHEARSE)
    return rows.exists()


def _open(source: Cluster) -> KeySession:
    return prepare_session(source)(NUL)


def _check_applications(source: Cluster) -> Evidence:
    now = time.time()
    evidence = read_external_evidence(source, Evidence(anonymous_probe_at=now), now)
    _raise_first(rules.application_problems(evidence))
    return evidence


def _read_settings(source: Cluster, evidence: Evidence) -> dict[str, object]:
    """Return what `queries.migration.differences` reads from a rehearsal."""
    from clusters.etcd.request_limits import probe_request_limits

    limits: dict[str, int] = {}
    unsupported = set(evidence.unsupported_flags)
    with _open(source) as session:
        if session.uses_jwt:  # also if a variable or a file turns it on
            unsupported.add(AUTH_TOKEN)
        if not is_behind_proxy(source.external.members):  # it has limits of its own
            limits = probe_request_limits(session)
    return {
        "options": {**limits, **read_options(evidence.flags)},
        "unsupported": sorted(unsupported),
        "is_compacted": bool(evidence.history and evidence.history.oldest > 1),
    }


def _accept_copy(job: Job, source: Cluster, taken: Manifest) -> dict[str, object]:
    """Return the result. `stored` is the revision to which etcdutl adds the bump."""
    if not taken.is_consistent:
        raise BackendError(
            say("The members of {name} have different data.", name=source.name),
            code="source_diverged",
            advice=say("Replace the members whose data is wrong, then try again."),
        )
    path = job.backends.catalog.folder.data(taken.key)
    lacks = taken.authentication and not source.external.to_settings().user
    _raise_first(
        rules.data_problems(
            job.spec, taken.etcd_version, taken.size, lacks_password=lacks
        )
    )
    stored = read_last_revision(path)
    _require_no_reset(source, max(taken.revision, stored))
    return {
        "key": taken.key,
        "cluster_id": taken.cluster_id,
        "revision": max(taken.revision, stored),
        "reported": taken.revision,
        "stored": stored,
        "authentication": taken.authentication,
    }


def _require_no_reset(source: Cluster, revision: int) -> None:
    """The copy may be the first to show a reset. A new rehearsal replaces the last."""
    row = source.migration_out
    is_cut_over = row.operation is not None and row.operation.is_cut_over
    rehearsed = row.rehearsal["revision"] if row.rehearsal and is_cut_over else 0
    lost = rehearsed if revision < rehearsed else 0
    history = load_history(str(source.pk))
    _raise_first(rules.reset_problems(source.name, history, lost_revision=lost))


def _complete_test_restore(job: Job) -> None:
    """Compare the file's keys if a compaction made etcd's hashes incomparable."""
    tested = get_source_snapshot(job)
    if (
        tested
        and tested.verification.get("operation") == job.operation
        and not tested.verification["same"]
    ):
        path = job.backends.catalog.folder.data(tested.key)
        found = digest_keys(comparison.read_stored_pages(path, tested.sha256))
        if found.sha256 != get_step_result(job, StepKind.HASH_SOURCE)["sha256"]:
            raise differs_error(say("keys"))


def _raise_first(problems: Iterable[Problem]) -> None:
    for problem in problems:
        raise BackendError(problem.text, code=problem.code)
