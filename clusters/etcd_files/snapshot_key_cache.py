"""Keep the index of a snapshot between the reads of one comparison."""

import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Protocol

from clusters.core.errors import Unavailable
from clusters.core.text import say
from clusters.etcd_files.snapshot_keys import SnapshotKeys

MAX_INDEXES = 4
IDLE_SECONDS = 120.0
_WAIT_SECONDS = 25.0


class _Index(Protocol):
    """The keys under `prefix` of the data that `path` names."""

    prefix: bytes
    has_failed: bool

    @property
    def path(self) -> object: ...

    def close(self) -> None: ...


class KeyIndexCache[IndexT: _Index]:
    """Lends indexes to one thread at a time, and closes them when idle.

    Comparing competes with health checks for the GIL, so one thread compares at a time.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._indexes: list[IndexT] = []  # the last one used is last
        self._timer: threading.Timer | None = None

    @contextmanager
    def lend(
        self, path: object, prefix: bytes, create: Callable[[], IndexT]
    ) -> Iterator[IndexT]:
        if not self._lock.acquire(timeout=_WAIT_SECONDS):
            raise Unavailable(
                say("The worker is busy with other comparisons."),
                code="workers_busy",
                advice=say("Try again in a moment."),
            )
        try:
            yield self._find(path, prefix) or self._add(create())
        finally:
            self._restart_timer()
            self._lock.release()

    def clear(self) -> None:
        with self._lock:
            while self._indexes:
                self._indexes.pop().close()

    def _find(self, path: object, prefix: bytes) -> IndexT | None:
        for index in self._indexes:
            is_usable = index.path == path and not index.has_failed
            if is_usable and prefix.startswith(index.prefix):
                self._indexes.remove(index)
                self._indexes.append(index)
                return index
        return None

    def _add(self, index: IndexT) -> IndexT:
        self._indexes.append(index)
        if len(self._indexes) > MAX_INDEXES:
            self._indexes.pop(0).close()
        return self._indexes[-1]

    def _restart_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = threading.Timer(IDLE_SECONDS, self.clear)
        self._timer.daemon = True
        self._timer.start()


class SnapshotKeyCache(KeyIndexCache[SnapshotKeys]):
    """The indexes of snapshot files."""

    def open(
        self, path: Path, sha256: str, prefix: bytes
    ) -> AbstractContextManager[SnapshotKeys]:
        return self.lend(path, prefix, lambda: SnapshotKeys(path, sha256, prefix))
