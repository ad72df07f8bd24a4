"""Whether authentication is on at a member that admits the panel by its certificate.

No gRPC call shows it without side effects: AuthStatus, which 3.4 lacks, writes a Raft
entry, and every rejected token or login is logged. The HTTP gateway does: with
authentication on, it refuses certificates that have a common name. That request needs a
handshake of its own, so its answer is reused until the cluster may have changed.
"""

import functools
import threading
import time
from dataclasses import dataclass, field

from clusters.core.etcd.access import Trust
from clusters.core.observed import MemberReport
from clusters.etcd.http import http_get

_GATEWAY_PATH = "/v3/"
_GATEWAY_REFUSAL = "CommonName of client sending a request against gateway"
_MAX_CLUSTERS = 8192
_MAX_AGE_SECONDS = 600.0
# The member has just answered a probe, so this only limits a rare wait.
_MIN_SECONDS = 2.0


@dataclass(slots=True)
class _Answer:
    """The last answer of a cluster's members, and the state of Raft at that time."""

    is_on: bool = False
    marker: tuple[int, int] | None = None
    expires_at: float = 0.0
    lock: threading.Lock = field(default_factory=threading.Lock)


def probe_auth_enabled(
    report: MemberReport, address: str, seconds: float, trust: Trust
) -> bool:
    """Return whether authentication is on; the last answer if there is no new one."""
    answer = _answer_of(report.cluster_id, trust.roots)
    # Turning authentication on or off adds a Raft entry but no revision.
    marker = (report.raft_term, report.raft_index - report.revision)
    with answer.lock:
        if answer.marker == marker and time.monotonic() < answer.expires_at:
            return answer.is_on
        try:
            response = http_get(
                address, _GATEWAY_PATH, max(seconds, _MIN_SECONDS), trust
            )
        except (OSError, ValueError):
            return answer.is_on
        is_on = _GATEWAY_REFUSAL in response.text
        if report.serves:  # any other member may not have applied all its entries
            answer.is_on, answer.marker = is_on, marker
            answer.expires_at = time.monotonic() + _MAX_AGE_SECONDS
        return is_on


@functools.lru_cache(maxsize=_MAX_CLUSTERS)
def _answer_of(cluster_id: int, roots: str) -> _Answer:  # noqa: ARG001 (cache keys)
    return _Answer()
