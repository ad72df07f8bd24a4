"""The TLS settings for one port of a member."""

from dataclasses import replace

from clusters.core.etcd.access import Endpoint, MemberAccess, Trust
from clusters.etcd.certificates import system_roots


def trust_for(access: MemberAccess, endpoint: Endpoint) -> Trust | None:
    """Return the TLS settings for an https endpoint, and None for an http one."""
    if endpoint.scheme == "http":
        return None
    credentials = access.credentials
    for_peer = credentials.peer_trust if endpoint is access.peer else None
    trust = for_peer or credentials.trust or Trust(roots="")
    if endpoint.tunnel is not None and not trust.name:
        trust = replace(trust, name=endpoint.host)
    return trust if trust.roots else replace(trust, roots=system_roots())
