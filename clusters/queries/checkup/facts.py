"""Load the facts for a cluster's check-up, in a constant number of queries."""

from dataclasses import replace

from django.utils import timezone

from clusters.core.advice.certificates import judge_certificates
from clusters.core.advice.evidence import Evidence
from clusters.core.advice.panel_archive import ArchiveFacts, judge_archives
from clusters.core.checkup.facts import ClusterFacts, MemberFacts
from clusters.core.clients.locations import describe_old_engines
from clusters.core.cluster_finding import Finding
from clusters.core.external.snapshots import is_behind_proxy
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.spec import ClusterSpec, Role
from clusters.core.tls_state import TlsMode
from clusters.models import Cluster, Destination
from clusters.models.clusters.load_facts import read_load_facts
from clusters.models.clusters.space_facts import build_space_facts
from clusters.models.operation import READ_ONLY_KINDS
from clusters.queries.advice.backups import all_destinations, load_backups, load_offsite
from clusters.queries.advice.certificates import load_certificates
from clusters.queries.advice.host_disks import load_disks
from clusters.queries.advice.space import current_space_facts, may_be_short
from clusters.queries.cluster_rows import active_operations, fresh_facts, observed_facts
from clusters.queries.clusters.locations import load_machines
from clusters.queries.hosts.placement import load_placement
from clusters.queries.members.rows import member_rows
from clusters.queries.members.wal_replay import find_marked_members

_NO_QUOTA = -1


def load_facts(cluster: Cluster, evidence: Evidence) -> ClusterFacts:
    """Return the facts of a cluster from `find_cluster`."""
    spec = cluster.to_spec(cluster.members.all())
    running = active_operations({cluster.name}).get(cluster.name)
    observed = observed_facts(cluster)
    # A health check is more recent than the evidence.
    if (has_authentication := observed.get("authentication")) is not None:
        evidence = replace(evidence, has_authentication=has_authentication)
    destinations = all_destinations()
    ((_, backups),) = load_backups([cluster], destinations)
    certificates = [one for _, one in load_certificates([cluster])]
    space = (
        current_space_facts(cluster)
        if may_be_short(cluster)
        else build_space_facts(cluster, observed, evidence)
    )
    (load,) = read_load_facts([cluster.pk]).values()
    facts = ClusterFacts(
        name=cluster.name,
        now=timezone.now().timestamp(),
        size=cluster.size,
        version=cluster.version,
        is_managed=cluster.is_managed,
        is_store=cluster.is_store,
        is_changing=cluster.is_managed
        and running is not None
        and running.kind not in READ_ONLY_KINDS,
        is_stale=bool(observed) and not fresh_facts(cluster),
        space=space,
        load=replace(load, stored=space.analysis.leases),
        members=_members(cluster, spec),
        marked_removed=find_marked_members(cluster),
        backups=replace(backups, offsite=load_offsite(backups)),
        disks=tuple(load_disks([cluster]).values()),
        archives=_archives(destinations),
        certificates=tuple(f for one in certificates for f in judge_certificates(one)),
        evidence=evidence,
    )
    if not cluster.is_managed:
        return _with_connection(facts, cluster)
    placement = load_placement(cluster, spec)
    old_engines = describe_old_engines(spec, load_machines(cluster))
    facts = replace(facts, placement=placement, old_engines=old_engines)
    return _with_definition(facts, spec)


def find_archive_risk() -> Finding | None:
    """Apply the rule about the panel's archive, which needs no cluster."""
    return judge_archives(_archives(all_destinations()), timezone.now().timestamp())


def _members(cluster: Cluster, spec: ClusterSpec) -> tuple[MemberFacts, ...]:
    urls = {member.name: member.external_url for member in spec.members}
    return tuple(
        MemberFacts(
            name=row.name,
            version=row.version,
            db_size=row.db_size or 0,
            db_size_in_use=row.db_size_in_use or 0,
            endpoint=urls.get(row.name, ""),
            is_leader=row.is_leader,
        )
        for row in member_rows(cluster, spec)
        if row.role != Role.PROXY
    )


def _archives(destinations: list[Destination]) -> ArchiveFacts:
    approved = [
        p for p in destinations if p.approved_for_archives and not p.on_panel_disk
    ]
    archived = [one.archived_at.timestamp() for one in approved if one.archived_at]
    return ArchiveFacts(bool(approved), max(archived, default=None))


def _with_connection(facts: ClusterFacts, cluster: Cluster) -> ClusterFacts:
    external, observed = cluster.external, observed_facts(cluster)
    evidence = facts.evidence
    if observed.get("is_quota_known") and observed["space"]:
        evidence = replace(evidence, quota=observed["space"]["quota"] or _NO_QUOTA)
    return replace(
        facts,
        evidence=evidence,
        is_behind_proxy=is_behind_proxy(external.members),
        endpoints=tuple(external.endpoints),
        client_urls=tuple(url for m in external.members for url in m.client_urls),
        peer_urls=tuple(url for m in external.members for url in m.peer_urls),
    )


def _with_definition(facts: ClusterFacts, spec: ClusterSpec) -> ClusterFacts:
    client_urls, peer_urls = [], []
    for member in spec.members:
        tls, address = spec.tls_of(member), spec.bind_address_of(member)
        schemes = (
            ("http", "https") if tls.mode == TlsMode.MIXED else (tls.client_scheme,)
        )
        client_urls += [f"{one}://{address}:{member.client_port}" for one in schemes]
        peer_urls.append(f"{tls.peer_scheme}://{address}:{member.peer_port}")
    quota = int(spec.options.get("quota_backend_bytes", 0)) or DEFAULT_QUOTA
    return replace(
        facts,
        client_urls=tuple(client_urls),
        peer_urls=tuple(peer_urls),
        evidence=replace(facts.evidence, quota=quota, requires_certificate=True),
    )
