"""How many files a member that is a process may have open; each connection is one."""

from contextlib import suppress

import psutil

from clusters.core.container import OPEN_FILES


def raise_open_file_limit(pid: int) -> None:
    """Give it as many as the unit would that it may leave the panel with.

    A newer etcd raises the soft limit of whoever starts it by itself; an older one is
    left with it, which is often 1024. macOS lets nobody change it from outside.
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
