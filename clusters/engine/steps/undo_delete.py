"""The step that restores keys from a snapshot, or those that deletes removed."""

from contextlib import closing
from dataclasses import replace
from typing import Any

from clusters.backups.key_pairs import KeyScope
from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.manifest import Manifest
from clusters.core.keyspace.undo import PastData
from clusters.core.keyspace.wire import from_wire
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.text import Text, join_sentences
from clusters.engine.backups.past_keys import prepare_past_keys
from clusters.engine.job import Job
from clusters.engine.steps.restore_keys import KeyRestore, RestoreKeys
from clusters.models import Cluster, Operation


class _KeyRestoreOrUndo(KeyRestore):
    """One attempt at the step. An undo has its deletes in `past`."""

    def run(self) -> bool:
        if "past" not in (request := self._request):
            return super().run()
        selection = KeySelection.from_json(request["selection"])
        scope = KeyScope.parse(selection.prefix, selection.keys)
        open_keys = prepare_past_keys(
            Cluster.objects.get(name=self._job.spec.name),
            from_wire(PastData, request["past"]),
            request["snapshot"],
            scope.prefix,
        )
        with closing(open_keys("")) as keys:
            if any(self._must_stop() for _step in keys.index()):
                return False
            return self._write_with_retries(keys, scope, selection)


class RestoreOrUndo(RestoreKeys):
    """An undo needs no snapshot while etcd has the deleted keys."""

    attempt = _KeyRestoreOrUndo

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        return super().evaluate(job, observed) if job.spec.snapshot else None

    def verify(self, job: Job, observed: Any) -> Outcome | None:
        """Add what the request found to stay missing."""
        outcome = super().verify(job, observed)
        request = Operation.objects.values_list("request", flat=True).get(
            pk=job.operation
        )
        note = Text.from_json(request.get("note"))
        if isinstance(outcome, Done):
            return replace(outcome, message=join_sentences(outcome.message, note))
        if isinstance(outcome, Failed):
            return replace(outcome, why=join_sentences(outcome.why, note))
        return outcome
