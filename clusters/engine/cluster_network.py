"""Connect a worker's own container to the network of a cluster.

Such a worker reaches members by name, and each of its replicas must join for itself.
Outside of a container, and for remote engines, nothing here calls an engine.
"""

import logging
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Self

from clusters.core.errors import BackendError
from clusters.core.names import network_name
from clusters.core.spec import ClusterSpec
from clusters.drivers.base import Driver, NetworkDriver, networks_of
from clusters.engine.job import Backends
from clusters.models import Cluster

log = logging.getLogger(__name__)


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterNetwork:
    """A cluster's network; `owner` is the panel ID and cluster name in its labels.

    An external network has no owner.
    """

    name: str
    owner: tuple[str, str] | None = None

    @classmethod
    def from_spec(cls, spec: ClusterSpec, installation: str) -> Self:
        owner = (installation, spec.name) if spec.owns_network else None
        return cls(name=spec.network_name, owner=owner)

    @classmethod
    def from_cluster(cls, cluster: Cluster) -> Self:
        if cluster.network:
            return cls(name=cluster.network)
        owner = (cluster.owner_label, cluster.name)
        return cls(name=network_name(cluster.name), owner=owner)

    def join(self, driver: Driver) -> bool:
        """Join the network on this host; return whether the container was outside.

        A failure is only logged: the caller then finds the members unreachable.
        """
        if not isinstance(driver, NetworkDriver):
            return False
        try:
            if driver.is_inside(self.name) is not False:
                return False
            found = driver.find_network(self.name)
            if found is None or (self.owner and not found.belongs_to(*self.owner)):
                return False
            driver.join_network(self.name)
        except BackendError as error:
            log.warning("The panel could not join the network %s: %s", self.name, error)
            return False
        return True

    @contextmanager
    def joined(self, driver: Driver) -> Iterator[None]:
        """Join for a while: staying would keep another panel from removing it."""
        is_new = self.join(driver)
        try:
            yield
        finally:
            if is_new:
                with suppress(BackendError):
                    networks_of(driver).leave_network(self.name)


def join_networks(
    spec: ClusterSpec, backends: Backends, except_on: Collection[str] = ()
) -> None:
    """Join the network on the cluster's hosts that their last check reached."""
    if not spec.capabilities.networks:
        return
    network = ClusterNetwork.from_spec(spec, backends.installation)
    for host in spec.hosts:
        facts = backends.facts.get(host)
        if facts and facts.usable and host not in except_on:
            network.join(backends.drivers[host])
