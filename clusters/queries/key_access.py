"""Whether the panel may write a cluster's keys."""

from dataclasses import dataclass

from clusters.queries.cluster_rows import find_cluster


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyWritesView:
    """The permission, which only an external cluster can lack."""

    allowed: bool
    is_external: bool


def key_writes_view(name: str) -> KeyWritesView:
    cluster = find_cluster(name)
    return KeyWritesView(
        allowed=cluster.is_managed or cluster.external.allows_key_writes,
        is_external=not cluster.is_managed,
    )
