"""The step that imports, copies or renames keys: a restore from a staged file."""

from collections.abc import Iterator
from itertools import repeat

from clusters.backups.key_pairs import KeyScope, Window
from clusters.backups.key_restore import KeyWriter, Outcomes, delete_sources
from clusters.core.backups.key_comparison import KeyState, estimate_size
from clusters.core.backups.key_import import FREE_SPACE, ImportOptions, ImportProgress
from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.errors import BackendError
from clusters.core.keyspace.encoding import NUL, prefix_range
from clusters.core.keyspace.errors import request_too_large_error
from clusters.core.keyspace.limits import MAX_VALUE_BYTES
from clusters.core.keyspace.wire import from_wire
from clusters.core.text import say
from clusters.engine.steps.restore_keys import KeyRestore, WriteKeys
from clusters.etcd.revision_keys import ConditionalDelete, RevisionKeys

# A rename reports these under the old name, since it creates no key with the new one.
_ABOUT_OLD_KEY = frozenset({KeyOutcome.LEASE_EXPIRED, KeyOutcome.TOO_LARGE})


class _KeyImport(KeyRestore):
    """One attempt at the step."""

    progress_type = ImportProgress
    outdated_advice = say(
        "Only some keys are done. Repeat the import, copy or rename to finish the "
        "others."
    )

    def run(self) -> bool:
        self._options = from_wire(ImportOptions, self._request["options"])
        staging = self._job.backends.catalog.folder.imports
        with staging.open(self._request["file"], self._options) as self._keys:
            scope, selection = KeyScope(self._keys.prefix), self._options.to_selection()
            is_done = self._write_with_retries(self._keys, scope, selection)
        if is_done and self.progress.counts[KeyOutcome.TOO_LARGE]:
            raise request_too_large_error()  # a script must not take it for complete
        return is_done

    def _restore(
        self, live: RevisionKeys, writer: KeyWriter, window: Window
    ) -> Outcomes:
        live.allows_leases = self._options.keeps_leases(
            self._keys.cluster_id, live.cluster_id
        )
        self._require_space(live, window)
        writer.get_old_key = self._keys.get_old_key if self._options.rename else None
        written = set()
        leases = {x.key: x.stored.lease for x in window.pairs if x.stored is not None}
        for key, outcome in writer.restore(window.pairs):
            if outcome == KeyOutcome.RESTORED:
                written.add(key)
                if leases[key] and not live.has_lease(leases[key]):
                    yield key, KeyOutcome.LEASE_DROPPED
            is_old = self._options.rename and outcome in _ABOUT_OLD_KEY
            yield self._keys.get_old_key(key) if is_old else key, outcome
        if self._options.rename:
            deletes = self._find_copied(window, written)
            yield from delete_sources(live, deletes, self._job.guard)
            if window.end > self._keys.last and leases:
                remaining = self._count_old_keys(live)
                yield from repeat((b"", KeyOutcome.SOURCE_REMAINS), remaining)

    def _count_old_keys(self, live: RevisionKeys) -> int:
        """Count in the cluster, where clients may have added keys since the export."""
        old, new = self._options.prefixes
        if self._keys.last == new:
            return live.count_current(old, old + NUL)
        last = self._keys.last  # it has the old prefix too if the prefixes overlap
        copies = last.startswith(old) and live.count_current(last, last + NUL)
        return live.count_current(*prefix_range(old)) - copies

    def _find_copied(
        self, window: Window, written: set[bytes]
    ) -> Iterator[ConditionalDelete]:
        for pair in window.pairs:
            stored = pair.stored
            is_equal = pair.state == KeyState.UNCHANGED
            if pair.key in written or (
                is_equal and (self._options.include_leased or not stored.lease)
            ):
                old_key = self._keys.get_old_key(pair.key)
                yield ConditionalDelete(
                    old_key, stored.mod_revision, pair.key, stored.value, stored.lease
                )

    def _require_space(self, live: RevisionKeys, window: Window) -> None:
        """Stop before the alarm NOSPACE, which would refuse every client's writes."""
        selection, quota = self._options.to_selection(), self._request["quota"]
        needed = sum(
            estimate_size(pair.key, pair.stored.value)
            for pair in window.pairs
            if selection.includes(pair.state)
        )
        if not (quota and needed):
            return
        # Twice the estimate, since some sizes of values leave half of each page empty.
        # Free pages are reused, but etcd adds each request to the size of the file.
        size, in_use = live.get_database_sizes()
        if max(in_use + 2 * needed, size + min(needed, MAX_VALUE_BYTES)) > quota:
            raise BackendError(
                say("The import was stopped, because the database is almost full."),
                code="exceeds_quota",
                advice=FREE_SPACE,
            )


class ImportKeys(WriteKeys):
    """Write the keys of a staged file."""

    attempt = _KeyImport
