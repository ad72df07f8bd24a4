"""The create request for a new cluster that starts from a snapshot."""

from collections.abc import Mapping, Sequence
from typing import Any

from clusters.core.default_host import best_host
from clusters.core.readable import release_for
from clusters.core.request import ClusterRequest
from clusters.core.snapshots import Manifest
from clusters.models import Host, Snapshot
from clusters.queries.offers import host_offers

# What a manifest says of its cluster, and how. Anybody can write one.
_LIKE: Mapping[str, type] = {
    "size": int,
    "version": str,
    "hosts": list,
    "options": dict,
    "image": str,
    "memory": str,
    "cpus": str,
    "labels": dict,
    "bind_address": str,
}


def request_like(
    row: Snapshot, name: str, hosts: Sequence[str], accept: Sequence[str]
) -> ClusterRequest:
    """The request for a cluster like the one that the snapshot is of.

    Its token is one of its own: a member of the old cluster can not join by mistake.
    """
    taken = Manifest.from_json(row.manifest)
    create = taken.create
    like: dict[str, Any] = {
        field: create[field]
        for field, kind in _LIKE.items()
        if isinstance(create.get(field), kind)
    }
    places = tuple(hosts) or _known(like.get("hosts", ()))
    if taken.uploaded:
        like["version"] = _release_for(taken, places)
    stamp = row.key.rpartition("/")[2]
    return ClusterRequest(
        **{
            **like,
            "name": name,
            "hosts": places,
            "accept": tuple(accept),
            "cluster_token": f"{name}-{stamp}"[:128],
            "snapshot": row.key,
        }
    )


def _release_for(taken: Manifest, hosts: Sequence[str]) -> str:
    """Nobody has chosen one: what its hosts have decides."""
    offers = host_offers()
    names = hosts or [best_host(offers.values())]
    chosen = [offers[name] for name in names if name in offers]
    return release_for(taken.etcd_version, chosen)


def _known(hosts: Sequence[Any]) -> tuple[str, ...]:
    """The same hosts, unless one is not there any more."""
    names = tuple(host for host in hosts if isinstance(host, str))
    there = set(Host.objects.filter(name__in=names).values_list("name", flat=True))
    return names if there == set(names) else ()
