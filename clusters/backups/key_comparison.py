"""Compare a snapshot with a running cluster, for a few seconds at a time."""

import time
from collections import Counter
from contextlib import closing
from functools import partial

from clusters.backups.key_pairs import (
    KeyPair,
    KeyScope,
    KeySource,
    Window,
    iter_windows,
)
from clusters.core.backups.key_comparison import (
    RESTORABLE,
    ComparedKey,
    ComparedValues,
    ComparisonPart,
    ComparisonQuery,
    KeyCounts,
    KeyState,
)
from clusters.core.backups.kubernetes_keys import KubernetesTally, must_keep_lease
from clusters.core.errors import BackendError, NotFoundError
from clusters.core.keyspace.encoding import NUL, key_to_text, prefix_range
from clusters.core.keyspace.errors import PERMISSION_DENIED
from clusters.core.text import say
from clusters.etcd.revision_keys import RevisionKeys


class PartialComparison:
    """Lists up to `query.limit` keys, and counts all if the query has no cursor."""

    def __init__(
        self, snapshot: KeySource, live: RevisionKeys, query: ComparisonQuery
    ) -> None:
        self._snapshot, self._live, self._query = snapshot, live, query
        self._scope = KeyScope.parse(query.prefix, query.keys)
        self._counts: Counter[str] = Counter()
        self._keys: list[ComparedKey] = []
        self._kubernetes = KubernetesTally()

    def run(self, start: bytes, deadline: float) -> ComparisonPart:
        """Compare from `start` until done, or until the monotonic `deadline`."""
        for _step in self._snapshot.index():
            if time.monotonic() > deadline:
                return self._result(start)
        added = partial(self._lists, KeyState.ADDED)
        windows = iter_windows(self._snapshot, self._live, self._scope, start, added)
        with closing(windows):
            for window in windows:
                self._add_window(window)
                if self._query.after and not self._has_room():
                    break
                if time.monotonic() > deadline:
                    return self._result(window.end)
        return self._result(None)

    def _has_room(self) -> bool:
        return len(self._keys) < self._query.limit

    def _lists(self, state: KeyState) -> bool:
        return state in self._query.states and self._has_room()

    def _add_window(self, window: Window) -> None:
        if window.is_identical and not self._lists(KeyState.UNCHANGED):
            self._counts[KeyState.UNCHANGED] += len(window.stored)
        else:
            for pair in window.pairs:
                self._add(pair)

    def _add(self, pair: KeyPair) -> None:
        if pair.stored is None and pair.live is None:
            return
        state = pair.state
        if state != KeyState.ADDED:
            self._counts[state] += 1
        if is_expired := _has_expired_lease(pair, state, self._live):
            self._counts[f"{state}_lease_expired"] += 1
        is_never_written = is_expired and must_keep_lease(pair.key)
        if state == KeyState.CHANGED and pair.live_lease and not is_never_written:
            self._counts["changed_leased"] += 1
            self._counts["changed_leased_expired"] += is_expired
        if is_listed := self._lists(state):
            self._keys.append(describe_pair(pair, self._live))
        if state in RESTORABLE and (is_listed or not self._query.after):
            self._kubernetes.add_key(
                pair.key,
                pair.stored.value,
                is_changed=state == KeyState.CHANGED,
                lease_expired=is_expired,
            )

    def _result(self, resume_at: bytes | None) -> ComparisonPart:
        needs_count = resume_at is None and not self._query.after
        return ComparisonPart(
            revision=self._live.revision,
            cluster_id=self._live.cluster_id,
            counts=KeyCounts(**self._counts),
            live_count=self._count_live() if needs_count else 0,
            keys=tuple(self._keys),
            resume_at=resume_at,
            kubernetes=self._kubernetes.groups,
        )

    def _count_live(self) -> int | None:
        if self._scope.keys:
            return sum(self._live.count(key, key + NUL) for key in self._scope.keys)
        try:
            return self._live.count(*prefix_range(self._scope.prefix))
        except BackendError as error:
            if error.code != PERMISSION_DENIED:
                raise
        return None


def compare_values(
    snapshot: KeySource, live: RevisionKeys, key: bytes
) -> ComparedValues:
    """Return both values of a key; raise NotFoundError if it exists nowhere."""
    for _step in snapshot.index():
        pass
    (window,) = iter_windows(snapshot, live, KeyScope(key, (key,)), key)
    (pair,) = window.pairs
    if pair.stored is None and pair.live is None:
        text = say("Neither the snapshot nor the cluster has this key.")
        raise NotFoundError(text, code="no_such_key")
    return ComparedValues(
        revision=live.revision,
        cluster_id=live.cluster_id,
        key=describe_pair(pair, live),
        snapshot_value=None if pair.stored is None else pair.stored.value,
        live_value=None if pair.live is None else pair.live.value,
    )


def describe_pair(pair: KeyPair, live: RevisionKeys) -> ComparedKey:
    return ComparedKey(
        key=key_to_text(pair.key),
        state=pair.state.value,
        snapshot_size=None if pair.stored is None else len(pair.stored.value),
        live_size=None if pair.live is None else len(pair.live.value),
        lease_expired=_has_expired_lease(pair, pair.state, live),
        has_live_lease=bool(pair.live_lease),
        had_lease=bool(pair.stored and pair.stored.lease),
    )


def _has_expired_lease(pair: KeyPair, state: KeyState, live: RevisionKeys) -> bool:
    lease = pair.stored.lease if state in RESTORABLE else 0
    return bool(lease) and not live.has_lease(lease)
