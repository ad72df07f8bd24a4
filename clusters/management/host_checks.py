"""Wait for the first check of each host, which a panel makes when it starts."""

import time

from clusters import queries
from clusters.management.terminal.current import current_terminal

TIMEOUT_SECONDS = 10.0
_POLL_SECONDS = 0.1


def await_host_checks() -> None:
    """Return once every host was checked, or after ten seconds.

    Otherwise a cluster created right after startup would find no host, or would use
    processes just before Docker is detected.
    """
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while any(host.usable is None for host in queries.host_list()):
        if time.monotonic() >= deadline:
            return
        current_terminal().wait(_POLL_SECONDS)
