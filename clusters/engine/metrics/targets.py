"""Load what a scrape needs from the database, so that its thread needs no query."""

import uuid
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from clusters.core.etcd.access import Credentials
from clusters.core.external.survey import PROXY_ID
from clusters.core.health.facts import ClusterHealthFacts, MemberHealthFacts
from clusters.core.health.status import MemberStatus
from clusters.core.metrics.leases import LeaseCount
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.series import Series
from clusters.core.spec import Role
from clusters.engine import wiring
from clusters.engine.error_isolation import isolate_errors
from clusters.engine.host_clients import has_credentials
from clusters.engine.monitor import definitions
from clusters.engine.monitor.definitions import DueCluster
from clusters.etcd.connection import Connection, EtcdConnection
from clusters.models import Member, MetricScrape
from clusters.models.secrets.credentials import LoginLostError

# The sizes of an older health check do not stand in for a member's metrics.
_MAX_CHECK_AGE_SECONDS = 30
# A member that runs may serve /metrics although it fails a probe, as on a slow disk.
_NOT_RUNNING = (MemberStatus.UNSTARTED, MemberStatus.CRASH_LOOP, MemberStatus.LOST)


class Target(NamedTuple):
    """A member as its last health check saw it; `member_id` is 0 if unknown.

    The connection knows it as `address`. With an `obstacle` it is not dialed.
    """

    name: str
    member_id: int
    address: str
    is_answering: bool
    sizes: Mapping[Series, float]
    obstacle: ScrapeProblem | None = None
    is_restored: bool = False


class DueScrape(NamedTuple):
    """A claimed cluster. An external one gets the login only if it has `etcd_id`."""

    row: MetricScrape
    etcd: Connection
    targets: list[Target]
    etcd_id: int = 0


class _Definition(NamedTuple):
    """What a connection is for. New members have rows before the generation rises."""

    generation: int
    names: frozenset[str]

    @classmethod
    def of(cls, due: DueCluster) -> _Definition:
        return cls(due.start.generation, frozenset(m.name for m in due.spec.members))


class TargetLoader:
    """Loads claimed clusters in a constant number of queries, plus one per SSH tunnel.

    Loading a definition costs more than the scrape, so a managed cluster's connection
    is reused until its generation or its members change, or one has a problem.
    """

    def __init__(self) -> None:
        self._connections: dict[uuid.UUID, tuple[_Definition, Connection]] = {}

    def forget_connections(self) -> None:
        self._connections.clear()

    def load(self, rows: Sequence[MetricScrape], now: float) -> list[DueScrape]:
        targets, current = _load_managed([row.pk for row in rows], now)
        found, missing = [], {}
        for row in rows:
            known, etcd = self._connections.get(row.pk, (None, None))
            if etcd and known == current.get(row.pk) and not _has_failed(row):
                found.append(DueScrape(row, etcd, targets[row.pk]))
            else:
                missing[row.pk] = row
        for due in definitions.load(missing) if missing else ():
            row = missing[due.cluster.pk]
            # Without its credentials, an external cluster gets no health checks either.
            with isolate_errors(due.cluster), suppress(LoginLostError):
                if not due.spec.is_managed:
                    access = wiring.external_access(due.cluster.external.to_settings())
                    own = list(_external_targets(due))
                    etcd_id = int(due.cluster.etcd_id or "0", 16)
                    found.append(DueScrape(row, EtcdConnection(access), own, etcd_id))
                elif _Definition.of(due) == current.get(row.pk):
                    found.append(DueScrape(row, self._connect(due), targets[row.pk]))
        return found

    def _connect(self, due: DueCluster) -> Connection:
        credentials = Credentials()
        with suppress(LoginLostError):  # only listing leases needs it
            credentials = Credentials(login=due.cluster.login)
        etcd = wiring.connection_for(
            due.spec, due.hosts, credentials, authorities=due.authorities
        )
        # A host's outdated credentials would replace the client that checks share.
        if not any(map(has_credentials, due.hosts.values())):
            self._connections[due.cluster.pk] = (_Definition.of(due), etcd)
        return etcd


def _has_failed(row: MetricScrape) -> bool:
    counts = (LeaseCount(*one.get("leases") or ()) for one in row.states.values())
    return bool(row.problems) or any(count.failures for count in counts)


def _load_managed(
    cluster_ids: Sequence[uuid.UUID], now: float
) -> tuple[dict[uuid.UUID, list[Target]], dict[uuid.UUID, _Definition]]:
    """Return the members to dial and the definition of each managed cluster."""
    rows = Member.objects.filter(cluster__in=cluster_ids).values_list(
        *("cluster", "cluster__generation", "cluster__observation__facts"),
        *("name", "role", "observation__status", "observation__facts"),
        "cluster__snapshot",
    )
    targets, names, generations = defaultdict(list), defaultdict(set), {}
    for pk, generation, checked, name, role, status, observed, snapshot in rows:
        check: ClusterHealthFacts = checked or ClusterHealthFacts()
        facts: MemberHealthFacts = observed or MemberHealthFacts()
        generations[pk] = generation
        names[pk].add(name)
        quota = (check.get("space") or {}).get("quota")
        target = Target(
            name=name,
            member_id=int(facts.get("id") or facts.get("last_id") or "0", 16),
            address=name,
            is_answering=status == MemberStatus.STARTED,
            sizes=_sizes(now - check.get("probed_at", 0), facts, quota),
            obstacle=ScrapeProblem.MEMBER_DOWN if status in _NOT_RUNNING else None,
            is_restored=bool(snapshot),
        )
        if role != Role.PROXY:
            targets[pk].append(target)
    return targets, {
        pk: _Definition(generation, frozenset(names[pk]))
        for pk, generation in generations.items()
    }


def _external_targets(due: DueCluster) -> Iterator[Target]:
    age = due.start.time - due.start.previous.get("probed_at", 0)
    for member in due.spec.members:
        facts = due.start.previous.get("members", {}).get(member.etcd_id, {})
        target = Target(
            name=member.name,
            member_id=int(member.etcd_id, 16),
            address=member.external_url,
            is_answering=facts.get("status") == MemberStatus.STARTED,
            sizes=_sizes(age, facts, facts.get("quota")),
            obstacle=None if member.external_url else ScrapeProblem.NO_ENDPOINT,
            # Each revision takes a Raft entry, and a restore starts a new log.
            is_restored=facts.get("revision", 0) >= facts.get("raft_index", 0),
        )
        if member.etcd_id == PROXY_ID:  # each answer may be another member's
            target = target._replace(sizes={}, obstacle=ScrapeProblem.NOT_A_MEMBER)
        yield target


def _sizes(
    age: float, facts: MemberHealthFacts, quota: int | None
) -> dict[Series, float]:
    """Return the sizes that a health check found `age` seconds ago."""
    if abs(age) > _MAX_CHECK_AGE_SECONDS or not facts.get("db_size"):
        return {}
    sizes = {
        Series.SIZE: facts["db_size"],
        Series.IN_USE: facts.get("db_size_in_use"),
        Series.QUOTA: quota,
    }
    return {series: size for series, size in sizes.items() if size and size > 0}
