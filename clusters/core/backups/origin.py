"""Present the snapshot that a cluster began with, as after a cut-over, as its own.

It is stored as the other cluster's, of which a limited token must learn nothing.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.backups.manifest import Manifest, build_create_body
from clusters.core.spec import ClusterSpec


def describe_owner(
    spec: ClusterSpec, cluster_uuid: str, etcd_id: str
) -> dict[str, Any]:
    """Return the fields of a manifest that identify a cluster."""
    return {
        "cluster": spec.name,
        "cluster_uuid": cluster_uuid,
        "cluster_id": etcd_id,
        "create": build_create_body(spec),
        "ports": [[one.client_port, one.peer_port] for one in spec.voters],
    }


def describe_deleted_owner(last: Manifest) -> dict[str, Any]:
    """Like `describe_owner`, from its last snapshot, whose cluster ID is outdated."""
    names = ("cluster", "cluster_uuid", "create", "ports")
    return {"cluster_id": "", **{name: getattr(last, name) for name in names}}


def with_owner(origin: Manifest, owner: Mapping[str, Any]) -> Manifest:
    """Replace the other cluster's identity, and number its members."""
    names = {name: f"#{number}" for number, name in enumerate(origin.members, 1)}
    return replace(
        origin,
        **owner,
        members={names[name]: result for name, result in origin.members.items()},
        member=names.get(origin.member, ""),
        member_id="",
        external={},
        uploaded=False,
    )
