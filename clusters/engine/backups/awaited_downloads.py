"""Start the downloads that an operation waits for, ahead of the periodic job."""

from collections.abc import Iterator
from contextlib import contextmanager

from clusters.engine.backups import destination_sync, sync_process

# Not a context variable: steps run in threads of their own.
_supervisors: list[int] = []


@contextmanager
def supervised_by(pid: int) -> Iterator[None]:
    """Let the block's steps start sync processes, which exit with process `pid`."""
    _supervisors.append(pid)
    try:
        yield
    finally:
        _supervisors.remove(pid)


def start_downloads() -> None:
    """Start the due syncs. Without a supervisor, `reconcile` runs them itself."""
    for pid in _supervisors[:1]:
        for destination_id in destination_sync.get_due_destinations():
            sync_process.start_sync_process(destination_id, pid)
