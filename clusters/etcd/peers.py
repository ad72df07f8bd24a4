"""What members are asked over HTTP: to answer as a peer, and as a v2 proxy."""

import threading
import time
from http import HTTPStatus

from clusters.core.etcd.access import Trust
from clusters.etcd.http import http_get

# What a member asks the others before it bootstraps.
_MEMBERS_PATH = "/members"
_TRY_SECONDS = 0.3
_POLL_SECONDS = 0.005
# A proxy passes on everything but this, so that it looks like a member.
_PROXY_PATH = "/v2/config/local/proxy"
_PROXY_STATUSES = frozenset({HTTPStatus.OK, HTTPStatus.NOT_FOUND})


def await_peer_answer(
    endpoint: str, seconds: float, trust: Trust | None = None
) -> bool:
    """Whether HOST:PORT, a peer port, answered within the time; never raises."""
    deadline, pause = time.monotonic() + seconds, threading.Event()
    while (remaining := deadline - time.monotonic()) > 0:
        if _responds(endpoint, min(remaining, _TRY_SECONDS), trust):
            return True
        pause.wait(_POLL_SECONDS)
    return False


def probe_proxy(
    endpoint: str, timeout: float, trust: Trust | None = None
) -> bool | None:
    """Whether a v2 proxy answers at HOST:PORT, or a member; never raises.

    None: nothing answers, or what answers is neither.
    """
    status = _get_status(endpoint, _PROXY_PATH, timeout, trust)
    return status == HTTPStatus.OK if status in _PROXY_STATUSES else None


def _responds(endpoint: str, seconds: float, trust: Trust | None) -> bool:
    """A member that holds its port already answers as soon as it serves its peers."""
    return _get_status(endpoint, _MEMBERS_PATH, seconds, trust) is not None


def _get_status(
    endpoint: str, path: str, seconds: float, trust: Trust | None
) -> int | None:
    try:
        return http_get(endpoint, path, seconds, trust).status
    except (OSError, ValueError):
        return None
