"""Choose the endpoints that lead to the named cluster from this machine.

Nothing is dialed to find out: two clusters of the same name can have the same IDs.
"""

import socket
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from clusters.loopback import get_loopback_id, is_earlier_boot, is_own_loopback
from etcdpanel.remote.target import is_loopback

_UNSPECIFIED = {"0.0.0.0", "::"}  # noqa: S104 (only compared)


def choose_endpoints(access: Mapping[str, Any], *, is_panel_here: bool) -> list[str]:
    """Return the client URLs for this machine; none if they may be another etcd's."""
    endpoints: list[str] = access["endpoints"]
    has_loopback = any(map(_is_loopback_url, endpoints))
    if "loopback_ids" not in access:  # a panel before 0.8.0
        is_here = is_panel_here and not access.get("note")
        return endpoints if is_here or not has_loopback else []
    ids, own = access["loopback_ids"], get_loopback_id()
    if has_loopback and ids and all(map(is_own_loopback, ids)):
        return endpoints
    if has_loopback:
        endpoints = access["remote_endpoints"]
    is_elsewhere = bool(ids) and all(
        one and not is_own_loopback(one) and not is_earlier_boot(one, own)
        for one in ids
    )
    # Many machines have the same private address, such as that of Docker's bridge.
    return [] if is_elsewhere and any(map(_has_own_address, endpoints)) else endpoints


def without_cluster_flag(
    arguments: Sequence[str], access: Mapping[str, Any], endpoints: Sequence[str]
) -> Sequence[str]:
    """Drop --cluster if it would send etcdctl to other URLs than the endpoints.

    Those may not work here, or may be another cluster's.
    """
    advertised = access.get("advertised_urls")
    if not advertised or set(advertised) == set(endpoints):
        return arguments
    end = arguments.index("--") if "--" in arguments else len(arguments)
    kept = [word for word in arguments[:end] if word.partition("=")[0] != "--cluster"]
    return [*kept, *arguments[end:]]


def _is_loopback_url(url: str) -> bool:
    host = urlsplit(url).hostname
    return host in _UNSPECIFIED or is_loopback(host)


def _has_own_address(url: str) -> bool:
    import psutil

    entries = (entry for one in psutil.net_if_addrs().values() for entry in one)
    own = {entry.address for entry in entries if entry.family == socket.AF_INET}
    return urlsplit(url).hostname in own
