"""The open file limit of a member process; each connection uses one file."""

from contextlib import suppress

import psutil

from clusters.core.hosts.container import OPEN_FILES


def raise_open_file_limit(pid: int) -> None:
    """Raise the soft limit to the value used in the exported systemd unit.

    Newer etcd raises its own soft limit; older etcd keeps the inherited one, often
    1024. macOS does not allow changing it from another process.
    """
    if not hasattr(psutil.Process, "rlimit"):
        return
    # The process may have exited, and the hard limit cannot be raised.
    with suppress(psutil.Error, OSError):
        process = psutil.Process(pid)
        soft, hard = process.rlimit(psutil.RLIMIT_NOFILE)
        wanted = OPEN_FILES if hard == psutil.RLIM_INFINITY else min(OPEN_FILES, hard)
        if soft != psutil.RLIM_INFINITY and soft < wanted:
            process.rlimit(psutil.RLIMIT_NOFILE, (wanted, hard))
