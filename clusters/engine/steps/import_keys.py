"""The step that imports, copies or renames keys: a restore from a staged file."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import chain, repeat
from typing import cast

from clusters.backups.import_plan import ImportPlanner
from clusters.backups.key_pairs import KeyPair, KeyScope, Window
from clusters.backups.key_restore import KeyWriter, Outcomes, delete_sources
from clusters.core.backups.import_plan import WRITING, KeyAction
from clusters.core.backups.key_comparison import estimate_size
from clusters.core.backups.key_import import FREE_SPACE, ImportOptions, ImportProgress
from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.errors import BackendError
from clusters.core.keyspace.encoding import NUL, prefix_range
from clusters.core.keyspace.errors import request_too_large_error
from clusters.core.keyspace.limits import MAX_VALUE_BYTES
from clusters.core.keyspace.revisions import Revisions
from clusters.core.text import say
from clusters.engine.steps.restore_keys import KeyRestore, WriteKeys
from clusters.etcd.revision_keys import ConditionalDelete, RevisionKeys

# A rename reports these under the old name, since it creates no key with the new one.
_ABOUT_OLD_KEY = frozenset({KeyOutcome.LEASE_EXPIRED, KeyOutcome.TOO_LARGE})
_SKIPS = {
    KeyAction.SKIP: KeyOutcome.LEASE_EXPIRED,
    KeyAction.LEAVE: KeyOutcome.TARGET_LEASED,
    KeyAction.NEWER: KeyOutcome.WRITTEN_SINCE,
}


class _KeyImport(KeyRestore):
    """One attempt at the step."""

    progress_type = ImportProgress
    outdated_advice = say(
        "Only some keys are done. Repeat the import, copy or rename to finish the "
        "others."
    )

    def run(self) -> bool:
        self._options = ImportOptions.from_json(self._request["options"])
        staging = self._job.backends.catalog.folder.imports
        with staging.open(self._request["file"], self._options) as self._keys:
            # An earlier release stored no such decision.
            overwrites = self._request.get("overwrite_leased", not self._keys.is_copy)
            self._selection = self._options.to_selection(overwrite_leased=overwrites)
            scope = KeyScope(self._keys.prefix)
            is_done = self._write_with_retries(self._keys, scope, self._selection)
        if is_done and self.progress.counts[KeyOutcome.TOO_LARGE]:
            raise request_too_large_error()  # a script must not take it for complete
        return is_done

    def _get_readable_key(self, scope: KeyScope) -> bytes:
        return self._keys.first or scope.first

    def _restore(
        self, live: RevisionKeys, writer: KeyWriter, window: Window
    ) -> Outcomes:
        keys, renames = self._keys, self._options.rename
        name = self._job.spec.name
        planner = ImportPlanner(keys, self._options, self._selection, live, name)
        pairs = {x.key: x for x in window.pairs if x.stored is not None}
        actions = {key: planner.decide(pair) for key, pair in pairs.items()}
        writes = [pairs[key] for key, action in actions.items() if action in WRITING]
        self._require_space(live, writes)
        writer.get_old_key = keys.get_old_key if renames else None
        copied = {key for key, action in actions.items() if action == KeyAction.EQUAL}
        skipped = [(key, _SKIPS[x]) for key, x in actions.items() if x in _SKIPS]
        for key, outcome in chain(skipped, writer.restore(writes)):
            if outcome == KeyOutcome.RESTORED:
                copied.add(key)
                if planner.loses_lease(pairs[key]):
                    yield key, KeyOutcome.LEASE_DROPPED
            is_old = renames and outcome in _ABOUT_OLD_KEY
            is_old |= actions[key] == KeyAction.NEWER
            yield keys.get_old_key(key) if is_old else key, outcome
        if renames:
            deletes = (self._build_delete(pairs[key]) for key in sorted(copied))
            try:
                yield from delete_sources(live, deletes, self._job.guard)
            finally:
                self._record_deletes(live)
            if window.end > keys.last and pairs:
                remaining = self._count_old_keys(live)
                yield from repeat((b"", KeyOutcome.SOURCE_REMAINS), remaining)

    def _record_deletes(self, live: RevisionKeys) -> None:
        """Keep their revisions for an undo, also if the step fails now."""
        if live.deleted_at:
            added = Revisions.of((one, one) for one in live.deleted_at)
            progress = cast("ImportProgress", self.progress)
            self.progress = replace(progress, deleted_at=progress.deleted_at | added)
            self._job.progress(self.progress.as_json())
            live.deleted_at.clear()

    def _count_old_keys(self, live: RevisionKeys) -> int:
        """Count in the cluster, where clients may have added keys since the export."""
        old, new = self._options.prefixes
        if self._keys.last == new:
            return live.count_current(old, old + NUL)
        last = self._keys.last  # it has the old prefix too if the prefixes overlap
        copies = last.startswith(old) and live.count_current(last, last + NUL)
        return live.count_current(*prefix_range(old)) - copies

    def _build_delete(self, pair: KeyPair) -> ConditionalDelete:
        stored, old_key = pair.stored, self._keys.get_old_key(pair.key)
        lease = pair.live_lease or stored.lease
        return ConditionalDelete(
            old_key, stored.mod_revision, pair.key, stored.value, lease
        )

    def _require_space(self, live: RevisionKeys, written: Iterable[KeyPair]) -> None:
        """Stop before the alarm NOSPACE, which would refuse every client's writes."""
        quota = self._request["quota"]
        needed = sum(estimate_size(pair.key, pair.stored.value) for pair in written)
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
