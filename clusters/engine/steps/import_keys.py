"""The step that imports, copies or renames keys: a restore from a staged file."""

from collections.abc import Iterator

from clusters.backups.key_pairs import KeyScope, Window
from clusters.backups.key_restore import KeyWriter, Outcomes, delete_sources
from clusters.core.backups.key_comparison import KeyState, estimate_size
from clusters.core.backups.key_import import FREE_SPACE, ImportOptions, ImportProgress
from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.errors import BackendError
from clusters.core.keyspace.wire import from_wire
from clusters.core.text import say
from clusters.engine.steps.restore_keys import KeyRestore, WriteKeys
from clusters.etcd.revision_keys import ConditionalDelete, RevisionKeys


class _KeyImport(KeyRestore):
    """One attempt at the step."""

    progress_type = ImportProgress

    def run(self) -> bool:
        self._options = from_wire(ImportOptions, self._request["options"])
        staging = self._job.backends.catalog.folder.imports
        with staging.open(self._request["file"], self._options) as self._keys:
            scope, selection = KeyScope(self._keys.prefix), self._options.to_selection()
            return self._write_with_retries(self._keys, scope, selection)

    def _restore(
        self, live: RevisionKeys, writer: KeyWriter, window: Window
    ) -> Outcomes:
        live.allows_leases = self._options.keeps_leases(
            self._keys.cluster_id, live.cluster_id
        )
        self._require_space(live, window)
        written = set()
        for key, outcome in writer.restore(window.pairs):
            if outcome == KeyOutcome.RESTORED:
                written.add(key)
            yield key, outcome
        if self._options.rename:
            deletes = self._find_copied(window, written)
            yield from delete_sources(live, deletes, self._job.guard)

    def _find_copied(
        self, window: Window, written: set[bytes]
    ) -> Iterator[ConditionalDelete]:
        for pair in window.pairs:
            is_equal = pair.state == KeyState.UNCHANGED
            if pair.key in written or (is_equal and not pair.stored.lease):
                source = self._keys.get_source(pair.key)
                yield ConditionalDelete(
                    source, pair.stored.mod_revision, pair.key, pair.stored.value
                )

    def _require_space(self, live: RevisionKeys, window: Window) -> None:
        """Stop before the alarm NOSPACE, which would refuse every client's writes."""
        selection, quota = self._options.to_selection(), self._request["quota"]
        needed = sum(
            estimate_size(pair.key, pair.stored.value)
            for pair in window.pairs
            if selection.includes(pair.state)
        )
        # Twice the estimate, since some sizes of values leave half of each page empty.
        if quota and needed and live.get_bytes_in_use() + 2 * needed > quota:
            raise BackendError(
                say("The import was stopped, because the database is almost full."),
                code="exceeds_quota",
                advice=FREE_SPACE,
            )


class ImportKeys(WriteKeys):
    """Write the keys of a staged file."""

    attempt = _KeyImport
