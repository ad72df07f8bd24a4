"""The step that restores single keys from a snapshot while the cluster serves."""

import json
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing
from typing import Any, ClassVar

from clusters.backups.key_pairs import KeyScope, KeySource, Window, iter_windows
from clusters.backups.key_restore import KeyWriter, Outcomes
from clusters.core.backups.key_restore import (
    KEYS_SKIPPED,
    KeyOutcome,
    KeySelection,
    RestoreProgress,
)
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, PanelError, Unavailable
from clusters.core.keyspace.errors import WriteDeniedError
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.text import Text, say
from clusters.engine import shutdown
from clusters.engine.job import Job
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.restore import await_source
from clusters.engine.steps.restore_state import get_source_snapshot
from clusters.etcd.revision_keys import COMPARISON_OUTDATED, RevisionKeys
from clusters.etcd_files.snapshot_keys import SnapshotKeys
from clusters.models import Cluster, StepRecord

# Long enough for an election. Waiting longer would keep a repair from starting.
MAX_OUTAGE_SECONDS = 30.0
_RETRY_SECONDS = 0.5
_PROGRESS, _FINISHED = "progress", "finished"


class KeyRestore:
    """One attempt at the step."""

    progress_type: ClassVar = RestoreProgress
    # Without the compared revision, a key that a client has deleted since looks like
    # one that was missing then, so the attempt cannot continue.
    outdated_advice: ClassVar = say(
        "The keys written so far stay. For the others, compare again and start a new "
        "restore; a retry would use the old revision."
    )

    def __init__(
        self, job: Job, request: Mapping[str, Any], stored: Mapping[str, Any]
    ) -> None:
        self._job, self._request = job, request
        self._advanced_at = 0.0
        self.progress = self.progress_type.from_json(stored)
        # Not yet in `progress`, because after an outage the window is written again.
        self._window_outcomes: list[tuple[bytes, KeyOutcome]] = []

    def describe(self) -> Text:
        """Describe the outcomes so far, including those of an unfinished window."""
        progress = self.progress
        return progress.advance(self._window_outcomes, progress.resume_at).describe()

    def run(self) -> bool:
        """Return True once all keys are done, and False if they are to be continued."""
        folder = self._job.backends.catalog.folder
        if (manifest := get_source_snapshot(self._job)) is None:
            return False
        selection = KeySelection.from_json(self._request["selection"])
        scope = KeyScope.parse(selection.prefix, selection.keys)
        path = folder.data(manifest.key)
        with closing(SnapshotKeys(path, manifest.sha256, scope.prefix)) as keys:
            if any(self._must_stop() for _step in keys.index()):
                return False
            # A request for a moment could not compare the keys beforehand.
            if "moment" in self._request and not (scope.keys or keys.count()):
                text = say("The snapshot has no key with this prefix.")
                raise BackendError(text, code="no_such_key")
            return self._write_with_retries(keys, scope, selection)

    def _write_with_retries(
        self, keys: KeySource, scope: KeyScope, selection: KeySelection
    ) -> bool:
        self._advanced_at = time.monotonic()
        while not self._must_stop():
            try:
                return self._write(keys, scope, selection)
            except Unavailable:
                if time.monotonic() - self._advanced_at > MAX_OUTAGE_SECONDS:
                    raise
                time.sleep(_RETRY_SECONDS)
        return False

    def _write(self, keys: KeySource, scope: KeyScope, selection: KeySelection) -> bool:
        job, request = self._job, self._request
        connect = prepare_session(Cluster.objects.get(name=job.spec.name))
        first = self._get_readable_key(scope)
        with connect(first) as session, ExitStack() as stack:
            live = RevisionKeys(
                session, first, request["revision"], request["cluster_id"]
            )
            writer = KeyWriter(live, selection, job.guard)
            start = self.progress.resume_at
            # Chosen keys are few, so only a prefix gets a progress bar.
            total = 0 if scope.keys else keys.count()
            current = total and total - keys.count(start)
            windows = iter_windows(keys, live, scope, start)
            for window in stack.enter_context(closing(windows)):
                self._record(self._restore(live, writer, window), window.end)
                current += len(window.stored)
                job.progress(
                    self.progress.as_json() | {"current": current, "total": total}
                )
                self._advanced_at = time.monotonic()
                if self._must_stop():
                    return False
        return True

    def _get_readable_key(self, scope: KeyScope) -> bytes:
        return scope.first

    def _restore(
        self, live: RevisionKeys, writer: KeyWriter, window: Window
    ) -> Outcomes:
        return writer.restore(window.pairs)

    def _record(self, outcomes: Outcomes, end: bytes) -> None:
        self._window_outcomes.clear()
        for outcome in outcomes:
            self._window_outcomes.append(outcome)
        self.progress = self.progress.advance(self._window_outcomes, end)
        self._window_outcomes.clear()

    def _must_stop(self) -> bool:
        return self._job.stop() or shutdown.is_stop_requested()


class WriteKeys(StepHandler):
    """Write keys, continuing from the step's stored progress."""

    attempt: ClassVar[type[KeyRestore]] = KeyRestore

    def apply(self, job: Job, observed: Any) -> None:
        steps = StepRecord.objects.filter(
            operation__pk=job.operation, kind=job.step.kind
        )
        request, stored = steps.values_list("operation__request", "progress").get()
        restore = self.attempt(job, request, stored)
        try:
            if restore.run():
                if restore.progress.counts[KeyOutcome.NOT_WRITABLE]:
                    raise WriteDeniedError
                job.scratch[_FINISHED] = "yes"
        except PanelError as error:
            text = say("{first} {second}", first=error.text, second=restore.describe())
            is_outdated = error.code == COMPARISON_OUTDATED
            advice = restore.outdated_advice if is_outdated else error.advice
            raise BackendError(text, code=error.code, advice=advice) from error
        job.scratch[_PROGRESS] = json.dumps(restore.progress.as_json())

    def verify(self, job: Job, observed: Any) -> Outcome | None:
        stored = json.loads(job.scratch[_PROGRESS])
        progress = self.attempt.progress_type.from_json(stored)
        text = progress.describe()
        if _FINISHED not in job.scratch:
            return NotYet(why=text, retry_in=0, progress=progress.as_json())
        if progress.is_complete:
            return Done(message=text, result=progress.counts)
        advice = say(
            "The written keys stay. Check the skipped ones, and request those that you "
            "still need again."
        )
        return Failed(
            code=KEYS_SKIPPED, why=text, advice=advice, result=progress.counts
        )


class RestoreKeys(WriteKeys):
    """Write the selected keys of a snapshot, once it is on the panel's disk."""

    def observe(self, job: Job) -> Manifest | None:
        return get_source_snapshot(job)

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        return await_source(job, observed)
