"""Find what the panel created but no cluster owns, and remove it where that is provably
safe.

A failed listing proves nothing, and neither does a cluster with a running operation:
absence alone is never a reason to act.
"""

import logging
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from clusters.core.errors import BackendError
from clusters.core.names import LABEL
from clusters.core.observed import (
    InstanceSeen,
    ObjectSeen,
    Orphan,
    OrphanKind,
    RunState,
)
from clusters.drivers.base import Driver
from clusters.engine.health.listings import Listing
from clusters.models import Cluster, Host, Observation, Operation
from clusters.models.clock import database_now
from clusters.models.operation import ACTIVE

log = logging.getLogger(__name__)

# The minimum age of an orphan before it is removed.
AGE = timedelta(minutes=10)


@dataclass(frozen=True, kw_only=True, slots=True)
class _Known:
    """The clusters that things may belong to, read before the host was listed."""

    clusters: frozenset[str]
    busy: frozenset[str]

    def has(self, name: str) -> bool:
        return name in self.clusters or name in self.busy


def find_orphans(host: Host, listing: Listing | None) -> tuple[Orphan, ...]:
    """Return the listed objects that belong to no known cluster, each with the time
    when it was first found. Without a listing, return the stored ones."""
    before = _before(host)
    if listing is None:
        return tuple(before.values())
    known = _known()  # after the listing: what was made meanwhile is known by now
    now = _now(host).isoformat()
    return tuple(
        Orphan(
            kind=kind.value,
            name=seen.name,
            cluster=_cluster(seen),
            state=seen.state.value if isinstance(seen, InstanceSeen) else "",
            since=before[seen.id].since if seen.id in before else now,
            id=seen.id,
        )
        for kind, seen in _all_of(listing)
        if not known.has(_cluster(seen))
    )


def _all_of(listing: Listing) -> Iterator[tuple[OrphanKind, ObjectSeen]]:
    for instance in listing.instances.values():
        yield OrphanKind.INSTANCE, instance
    for volume in listing.volumes.values():
        yield OrphanKind.VOLUME, volume
    for network in listing.networks.values():
        yield OrphanKind.NETWORK, network


def remove_safe(
    orphans: tuple[Orphan, ...], host: Host, driver: Driver
) -> tuple[Orphan, ...]:
    """Remove instances that were never started, and return the remaining orphans.

    What ran once, and every volume, may hold data: a user removes it.
    """
    before = _now(host) - AGE
    return tuple(
        orphan
        for orphan in orphans
        if datetime.fromisoformat(orphan.since) >= before
        or orphan.state != RunState.CREATED
        or not _removed(orphan, driver)
    )


def _removed(orphan: Orphan, driver: Driver) -> bool:
    try:
        seen = driver.find_instance(orphan.name)
        if seen is None or seen.id != orphan.id or seen.state != RunState.CREATED:
            return False
        driver.remove_instance(seen.id)
    except BackendError as error:
        log.warning("The orphan %s was not removed: %s", orphan.name, error)
        return False
    log.warning(
        "The orphan %s of the cluster %s is removed.", seen.name, orphan.cluster
    )
    return True


def _now(host: Host) -> datetime:
    """All workers count an age by the same clock."""
    return database_now(Host.objects.filter(pk=host.pk))


def _known() -> _Known:
    active = Operation.objects.filter(state__in=ACTIVE)
    return _Known(
        busy=frozenset(active.values_list("cluster_name", flat=True)),
        clusters=frozenset(Cluster.objects.values_list("name", flat=True)),
    )


def _before(host: Host) -> Mapping[str, Orphan]:
    seen = Observation.objects.filter(host=host).first()
    kept = seen.facts.get("orphans", ()) if seen else ()
    return {row["id"]: Orphan(**row) for row in kept}


def _cluster(seen: ObjectSeen) -> str:
    return seen.labels.get(f"{LABEL}.cluster", "")
