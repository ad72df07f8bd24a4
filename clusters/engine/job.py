"""Job and Backends: the context that step handlers work with."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta

from clusters.core.labels import object_labels
from clusters.core.observed import HostFacts, MemberReport, ObservedObject
from clusters.core.operations.observations import StepObservation
from clusters.core.plan import Step
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.discovery.base import Discovery
from clusters.drivers.base import (
    Driver,
    NetworkDriver,
    ProgressCallback,
    StopCheck,
    networks_of,
)
from clusters.engine.discovery_context import DiscoveryContext
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.etcd.connection import Connection


@dataclass(frozen=True, kw_only=True, slots=True)
class Backends:
    """The backends of one cluster: `drivers` run its members, `etcd` talks to them.

    `etcd` takes the definition because an operation changes the members and ports.
    """

    drivers: Mapping[str, Driver]
    etcd: Callable[[ClusterSpec], Connection]
    discovery: Discovery
    discovery_context: DiscoveryContext
    installation: str
    facts: Mapping[str, HostFacts]
    repositories: Mapping[str, str]
    bootstrap_limit: timedelta
    catalog: SnapshotCatalog


@dataclass(frozen=True, kw_only=True, slots=True)
class RollbackSkips:
    """The unreachable hosts and the members that a rollback leaves as they are."""

    hosts: frozenset[str]
    members: frozenset[str]


@dataclass(frozen=True, kw_only=True, slots=True)
class Job:
    """One attempt at one step.

    `guard` raises if the lease is lost; it is called right before the one mutating
    call. `images` are the pinned images by host. `reports` caches the latest member
    reports, and `scratch` holds values that this attempt got from outside. `formed`
    means the cluster has run before, so its members have data. `waited` is the seconds
    since the step began. `skips_unreachable` is set in a delete that does not wait for
    unreachable hosts, and `is_creating_cluster` while a new cluster is being created.
    `restores_snapshot` is set if the operation may start members from a snapshot, and
    `starts_all` if it starts a stopped cluster.
    `skips` is set during the rollback of a change. `observed` is what earlier attempts
    saw of the members, and `record` updates its keys.
    """

    spec: ClusterSpec
    step: Step
    backends: Backends
    operation: str
    fence: int
    guard: Callable[[], None]
    stop: StopCheck
    progress: ProgressCallback
    images: Mapping[str, str] = field(default_factory=dict)
    attempts: int = 1
    reports: dict[str, MemberReport] = field(default_factory=dict)
    accepted: frozenset[str] = frozenset()
    scratch: dict[str, str] = field(default_factory=dict)
    formed: bool = False
    waited: float = 0.0
    skips_unreachable: bool = False
    is_creating_cluster: bool = False
    restores_snapshot: bool = False
    starts_all: bool = False
    skips: RollbackSkips | None = None
    observed: StepObservation = field(default_factory=StepObservation)
    record: Callable[[StepObservation], None] = lambda _: None

    @property
    def driver(self) -> Driver:
        return self.backends.drivers[self.step.host]

    @property
    def networks(self) -> NetworkDriver:
        return networks_of(self.driver)

    @property
    def etcd(self) -> Connection:
        return self.backends.etcd(self.spec)

    @property
    def member(self) -> MemberSpec:
        return self.spec.member(self.step.target)

    @property
    def instance(self) -> str:
        return self.spec.instance(self.member)

    @property
    def volume(self) -> str:
        return self.spec.volume(self.member)

    @property
    def labels(self) -> dict[str, str]:
        return object_labels(
            installation=self.backends.installation,
            cluster=self.spec.name,
            operation=self.operation,
            fence=self.fence,
        )

    def owns(self, observed: ObservedObject) -> bool:
        """Return whether an object belongs to this panel and this cluster."""
        return observed.belongs_to(self.backends.installation, self.spec.name)
