"""Run health checks on clusters, and store the observations."""

import logging
import zlib
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from types import MappingProxyType
from typing import NamedTuple

from django.utils import timezone

from clusters.core.etcd.ids import as_hex
from clusters.core.health.alarms import corrupt_members
from clusters.core.health.authentication import find_auth_issues
from clusters.core.health.brief import build_health_brief
from clusters.core.health.cluster_id_check import CheckedReports
from clusters.core.health.detection import find_health_issues
from clusters.core.health.divergence import NO_DIVERGENCE
from clusters.core.health.drift import (
    MembershipDrift,
    describe_drift,
    find_members_without_restart,
    find_membership_drift,
)
from clusters.core.health.facts import ManualChanges, MemberHealthFacts
from clusters.core.health.host_losses import describe_host_losses
from clusters.core.health.host_verdict import count_host_failure
from clusters.core.health.lost_data import DATA_REMOVED, find_data_volume
from clusters.core.health.partitions import (
    ActivePeers,
    Link,
    find_broken_links,
    find_connected_members,
    find_partition_issues,
    link_facts,
)
from clusters.core.health.reachability import (
    HOST_UNREACHABLE,
    diagnose_unreachable_member,
    find_host_warnings,
)
from clusters.core.health.space import get_space_usage
from clusters.core.health.status import (
    READ_TIMEOUTS,
    ClusterState,
    MemberStatus,
    member_status,
)
from clusters.core.health.summary import (
    MemberHealth,
    summarize_health,
)
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.names import LABEL
from clusters.core.observed import (
    NO_ANSWER,
    NO_TUNNEL,
    MemberReport,
    ObservedCluster,
    ObservedInstance,
    RunState,
)
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, quote, say
from clusters.drivers.base import Driver
from clusters.engine import wiring
from clusters.engine.cluster_network import ClusterNetwork
from clusters.engine.health import lost_keys, outdated_definition, results, unknown_cas
from clusters.engine.health.cluster_id import get_expected_cluster_id, verify_reports
from clusters.engine.health.compaction import is_compacted
from clusters.engine.health.divergence import (
    find_divergence,
    list_names,
    name_positions,
    track_revisions,
)
from clusters.engine.health.external_check import observe_external
from clusters.engine.health.host_check import observe_host as observe_host  # noqa: PLC0414 (re-exported)
from clusters.engine.health.member_diagnosis import (
    diagnose_down_member,
    diagnose_member_address,
    diagnose_member_data,
    diagnose_member_home,
)
from clusters.engine.health.membership_check import Comparison, check_membership
from clusters.engine.health.peer_connections import read_active_peers, with_logged_peers
from clusters.engine.health.pool import deactivate
from clusters.engine.health.results import CheckResult, CheckStart
from clusters.engine.health.stopped import account_for_stop
from clusters.engine.health.taken_over import observe_taken_over
from clusters.engine.health.threads import network_call
from clusters.engine.health.unresponsive import diagnose_unresponsive_member
from clusters.engine.hosts import inspection, provenance
from clusters.engine.hosts.listings import ListingCache
from clusters.engine.hosts.volume_data import inspect_volume_data
from clusters.engine.job import Backends
from clusters.engine.probes import PROBE_TIMEOUT, probe_members
from clusters.etcd.channels import ChannelPool
from clusters.etcd.connection import Connection
from clusters.models import Cluster, Member, Observation, Operation
from clusters.models.cluster import read_members
from clusters.models.clusters.formation import has_formed
from clusters.models.operation import ACTIVE_STATES
from clusters.models.secrets.credentials import LoginLostError

log = logging.getLogger(__name__)

NO_HOSTS = ObservedCluster(installation="")
_NEW_MACHINE_CODES = {"host_key_changed", "engine_changed"}
NO_REPORTS: Mapping[str, MemberReport] = {}
# Members answer their peers at once, even while they bootstrap or have no leader.
PEER_SECONDS = 0.5
# A probe that takes longer is waiting for a member, not using the CPU.
ANSWER_SECONDS = 0.25


class HealthCheck(NamedTuple):
    """The cluster that a health check is about, and the drivers of its hosts."""

    cluster: Cluster
    spec: ClusterSpec
    members: Sequence[Member]
    drivers: Mapping[str, Driver]
    start: CheckStart


class EtcdProbes(NamedTuple):
    """The responses of a cluster's members, by member name.

    `hung` members timed out on both the client port and the peer port. `proxies` holds
    the results of `Connection.probe_proxy`. `active_peers` is read only by periodic
    full checks of clusters on several hosts.
    """

    reports: Mapping[str, MemberReport]
    hung: frozenset[str]
    proxies: Mapping[str, bool | None]
    active_peers: ActivePeers = MappingProxyType({})


class Caches(NamedTuple):
    """What a monitor keeps between checks.

    A full check uses no open channel, but leaves its new ones for the quick checks.
    """

    listings: ListingCache | None = None
    channels: ChannelPool | None = None


NO_CACHES = Caches()


def observe_cluster(
    cluster: Cluster,
    fresh_reports: Mapping[str, MemberReport] = NO_REPORTS,
    caches: Caches = NO_CACHES,
) -> ObservedCluster:
    """Check a cluster's health and store the result; return the state of its hosts.

    The members are probed unless `fresh_reports` has a report for each of them.
    `cluster` is reloaded if it has changed since the caller read it.
    """
    start = CheckStart.read(cluster)
    if cluster.generation != start.generation:
        cluster.refresh_from_db()
    if not cluster.is_managed:
        observe_external(cluster, start)
        return NO_HOSTS
    if cluster.taken_over_by:
        observe_taken_over(cluster, start)
        return NO_HOSTS
    members = _members(cluster)
    spec = cluster.to_spec(members)
    backends = wiring.build_backends(spec, cluster.pk, caches.channels)
    with network_call():
        if not all(facts.usable for facts in backends.facts.values()):
            deactivate(after=ANSWER_SECONDS)  # a timeout must not delay other clusters
        observed = inspect_hosts(cluster, spec, backends, caches.listings)
        deactivate(after=ANSWER_SECONDS)
        probes = probe_etcd(spec, backends, fresh_reports)
    if outdated_definition.store_adopted_ids(cluster, spec, observed, probes.reports):
        members = [row for row in _members(cluster) if spec.has_member(row.name)]
        spec = cluster.to_spec(members)
    check = HealthCheck(cluster, spec, members, backends.drivers, start)
    result = evaluate(check, observed, probes)
    _count_host_failures(result, spec, observed, backends)
    if spec.has_certificates:
        result = unknown_cas.explain_refusals(result, spec, probes.reports.values())
        result = lost_keys.explain_refusals(result)
    results.store([result], wait=True)
    return observed


def _count_host_failures(
    result: CheckResult,
    spec: ClusterSpec,
    observed: ObservedCluster,
    backends: Backends,
) -> None:
    """Note on each member if its host failed this check, but not its own."""
    for new in result.members:
        host = spec.member(new.member.name).host if new.member else ""
        own = backends.facts.get(host)
        if (own is None or own.usable) and not observed.hosts[host].facts.usable:
            stored = Observation.objects.filter(member=new.member).first()
            new.facts |= count_host_failure(stored.member_facts if stored else {})


def _members(cluster: Cluster) -> list[Member]:
    members = read_members(cluster.pk)
    for member in members:
        member.cluster = cluster
    return members


def inspect_hosts(
    cluster: Cluster,
    spec: ClusterSpec,
    backends: Backends,
    listings: ListingCache | None = None,
) -> ObservedCluster:
    """Return the cluster's instances and volumes, and rejoin its network if needed."""
    found = inspection.inspect_responsive_hosts(spec, backends, listings)
    observed = inspect_volume_data(cluster, spec, backends, found)
    hosts = observed.hosts.values()
    network = ClusterNetwork.from_spec(spec, observed.installation)
    for host in (h for h in hosts if h.panel_inside and not h.panel_on_network):
        network.join(backends.drivers[host.name])
    return observed


def probe_etcd(
    spec: ClusterSpec,
    backends: Backends,
    fresh_reports: Mapping[str, MemberReport] = NO_REPORTS,
) -> EtcdProbes:
    """Probe the members and proxies, without using the database."""
    etcd = backends.etcd(spec)
    has_all_reports = fresh_reports.keys() >= {member.name for member in spec.peers}
    reports = fresh_reports if has_all_reports else probe_members(spec, backends)
    active = {} if has_all_reports else read_active_peers(spec, etcd, reports)
    return EtcdProbes(
        reports=reports,
        hung=find_hung_members(etcd, {m.name: reports[m.name] for m in spec.peers}),
        proxies={m.name: etcd.probe_proxy(m.name, PROBE_TIMEOUT) for m in spec.proxies},
        active_peers=with_logged_peers(spec, backends, reports, active),
    )


def find_hung_members(
    etcd: Connection, reports: Mapping[str, MemberReport]
) -> frozenset[str]:
    """Return the members that timed out and do not respond on the peer port either."""
    timed_out = [name for name, report in reports.items() if report.error == NO_ANSWER]
    return frozenset(
        name for name in timed_out if not etcd.await_peer_answer(name, PEER_SECONDS)
    )


def evaluate(
    check: HealthCheck, observed: ObservedCluster, probes: EtcdProbes
) -> CheckResult:
    """Return the status of each member and of the cluster.

    Hosts are only called for a member that is down or a definition that looks outdated.
    """
    cluster, spec = check.cluster, check.spec
    verified = verify_reports(cluster, spec, observed, probes.reports)
    active_peers = {
        name: peers
        for name, peers in probes.active_peers.items()
        if verified.reports[name].reachable
    }
    connected = find_connected_members(verified.reports, active_peers)
    members, observations = [], []
    for row in check.members:
        member = spec.member(row.name)
        driver = check.drivers[member.host]
        if member.role == Role.PROXY:
            is_proxy = probes.proxies[row.name]
            observations.append(_proxy(row, spec, observed, driver, is_proxy=is_proxy))
            continue
        if member.waits_to_join and not member.counts_toward_size:
            continue  # not created yet, or already removed
        report = verified.reports[row.name]
        is_newer = _may_have_newer_volume(cluster, spec, member, observed)
        status = _status(spec, member, observed, report, has_other_volume=is_newer)
        facts = _member_facts(spec, member, observed, verified.reports)
        facts |= {} if report.reachable else _get_last_reported_id(row)
        instance = _instance(spec, member, observed)
        diagnosis = diagnose_unresponsive_member(
            member, report, instance, peer_port_hangs=row.name in probes.hung
        )
        if status == MemberStatus.UNREACHABLE and not diagnosis:
            diagnosis = diagnose_unreachable_member(
                spec, member, observed, report, has_peers=row.name in connected
            )
        facts |= diagnosis or diagnose_down_member(row, status, instance, driver)
        if not report.reachable:
            cause = facts.get("cause", "")
            facts |= diagnose_member_address(row, spec, observed, driver, cause)
        data_facts = diagnose_member_data(
            spec, member, observed, is_repair_paused=cluster.is_repair_paused
        )
        facts |= {} if is_newer else data_facts
        facts |= diagnose_member_home(spec, member, observed, report, driver)
        if member.is_stopped and not report.reachable:
            facts |= _stopped_by_user_facts(row)
        observations.append(Observation(member=row, status=status.value, facts=facts))
        if member.counts_toward_size:
            now = _build_member_state(row.name, status, report, facts)
            host = observed.hosts[member.host].facts
            is_new = host.code in _NEW_MACHINE_CODES
            now = replace(now, host=member.host, is_host_new=is_new)
            lacks_disk = host.lacks_disk and now.cause == HOST_UNREACHABLE
            now = replace(now, lacks_disk=lacks_disk)
            members.append(replace(now, is_stopped=member.is_stopped))
    links = find_broken_links(spec, verified.reports, active_peers)
    result = _build_result(check, observed, verified, members, links)
    return replace(result, members=tuple(observations))


def instance_signature(observed: ObservedCluster) -> int:
    """Return a checksum that changes when a member is restarted or reconfigured."""
    details = sorted(
        (instance.id, instance.started_at, instance.restart_policy)
        for host in observed.hosts.values()
        for instance in host.instances.values()
    )
    return zlib.crc32(repr(details).encode())


def _get_last_reported_id(row: Member) -> MemberHealthFacts:
    """Return the stored ID as `last_id`; only a member that answers has an `id`."""
    stored = Observation.objects.filter(member=row).first()
    facts: MemberHealthFacts = stored.member_facts if stored else {}
    return {"last_id": facts.get("id") or facts.get("last_id", "")}


def _stopped_by_user_facts(row: Member) -> MemberHealthFacts:
    """Return the facts of a member stopped by a user, in place of a diagnosis."""
    when = row.stopped_at.strftime("%Y-%m-%d %H:%M") if row.stopped_at else ""
    reason = say(
        "Stopped by {who} ({when} UTC). The panel will not restart the member until a "
        "user starts it.",
        who=row.stopped_by,
        when=when,
    )
    return {"why": reason.as_json(), "advice": None, "cause": "stopped", "evidence": []}


def _proxy(
    row: Member,
    spec: ClusterSpec,
    observed: ObservedCluster,
    driver: Driver,
    *,
    is_proxy: bool | None,
) -> Observation:
    """Observe a proxy, which is outside the quorum and the cluster's health."""
    member = spec.member(row.name)
    unreachable = MemberReport(endpoint=spec.endpoint(member), reachable=False)
    status = (
        MemberStatus.PROXY if is_proxy else _status(spec, member, observed, unreachable)
    )
    facts = _member_facts(spec, member, observed, {member.name: unreachable})
    facts |= diagnose_down_member(
        row, status, _instance(spec, member, observed), driver
    )
    facts["role"] = Role.PROXY.value
    return Observation(member=row, status=status.value, facts=facts)


def _status(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    report: MemberReport,
    *,
    has_other_volume: bool = False,
) -> MemberStatus:
    host = observed.hosts[member.host]
    if not host.facts.usable and not report.reachable:
        return MemberStatus.UNREACHABLE
    status = member_status(
        _instance(spec, member, observed),
        has_data=has_other_volume or bool(find_data_volume(spec, member, observed)),
        report=report,
    )
    is_taken = report.port_holder and status == MemberStatus.UNSTARTED
    return MemberStatus.UNREACHABLE if is_taken else status


def _may_have_newer_volume(
    cluster: Cluster, spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> bool:
    """Return whether an outdated definition can explain a volume without data.

    A restore or a recovery after the panel's backup gave the member another volume.
    """
    instance = _instance(spec, member, observed)
    if instance is None or find_data_volume(spec, member, observed):
        return False
    return bool(provenance.find_unrecorded(cluster, [instance]))


def _instance(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> ObservedInstance | None:
    return observed.hosts[member.host].instances.get(spec.instance(member))


def _member_facts(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    reports: Mapping[str, MemberReport],
) -> MemberHealthFacts:
    report = reports[member.name]
    if report.error == NO_TUNNEL and observed.hosts[member.host].facts.usable:
        # SSH works, but the machine's own connection to the member timed out.
        report = replace(report, error="unavailable")
    instance = _instance(spec, member, observed)
    facts: MemberHealthFacts = {
        "started_at": instance.started_at if instance else "",
        "exit_code": _exit_code(instance),
        "instance": instance.id if instance else "",
        "operation": instance.labels.get(f"{LABEL}.operation", "") if instance else "",
        "serves": report.serves,
        "why": _describe_error(report).as_json() if report.error else None,
    }
    if not report.reachable:
        return facts
    is_running = instance is not None and instance.state == RunState.RUNNING
    if report.serves and observed.hosts[member.host].facts.usable and not is_running:
        facts["runs_outside"] = True
    listed = next((m for m in report.members if m.id == report.member_id), None)
    return facts | {
        "id": as_hex(report.member_id),
        "cluster_id": as_hex(report.cluster_id),
        "is_leader": report.leader_id == report.member_id != 0,
        "role": "learner" if report.is_learner else "voter",
        "version": report.version,
        "db_size": report.db_size,
        "db_size_in_use": report.db_size_in_use,
        "raft_index": report.raft_index,
        "revision": report.revision,
        "alarms": list(report.alarms),
        "peer_urls": list(listed.peer_urls) if listed else [],
        "client_urls": list(listed.client_urls) if listed else [],
    }


def _describe_error(report: MemberReport) -> Text:
    if report.reachable and report.error in READ_TIMEOUTS:
        return say("It answers, but its reads time out: it cannot reach a quorum.")
    return quote(report.error)


def _exit_code(instance: ObservedInstance | None) -> int | None:
    """Return the exit code only after an exit; Docker reports one while running."""
    has_ended = instance is not None and instance.state == RunState.EXITED
    return instance.exit_code if instance is not None and has_ended else None


def _build_member_state(
    name: str, status: MemberStatus, report: MemberReport, facts: MemberHealthFacts
) -> MemberHealth:
    return MemberHealth(
        name=name,
        status=status,
        serves=report.serves,
        error=report.error,
        advice=Text.from_json(facts.get("advice")),
        cause=facts.get("cause", ""),
        is_port_taken=bool(report.port_holder),
        lacks_address=facts.get("lacks_address", False),
        is_emptied=status == MemberStatus.STARTED
        and facts.get("cause") == DATA_REMOVED,
    )


def _build_result(
    check: HealthCheck,
    observed: ObservedCluster,
    verified: CheckedReports,
    members: Sequence[MemberHealth],
    links: Sequence[Link],
) -> CheckResult:
    """Derive the cluster's status from those of its members."""
    cluster, spec = check.cluster, check.spec
    before = RevisionWatermark.from_facts(check.start.previous)
    known = get_expected_cluster_id(cluster, spec)
    emptied = [member.name for member in members if member.is_emptied]
    now = timezone.now().isoformat()
    reached = before.advance(_revision(verified), now, verified.reports.values())
    divergence = NO_DIVERGENCE if check.start.is_quick else find_divergence(cluster)
    unequal = track_revisions(cluster, check.start, verified.reports)
    if unequal.is_confirmed:
        names = list_names(verified.reports.values())
        divergence = divergence._replace(positions=name_positions(unequal, names))
    is_lost = _is_login_lost(cluster)
    has_login = bool(cluster.sealed_login) and not is_lost
    login = find_auth_issues(
        verified.reports, has_login=has_login, is_undecryptable=is_lost
    )
    found = (
        *find_health_issues(spec, verified, known, emptied, reached, divergence),
        *find_partition_issues(
            spec, links, check.start.previous.get("broken_links", ())
        ),
        *login,
    )
    membership = (
        Comparison()
        if check.start.is_quick
        else check_membership(
            cluster, spec, observed, verified.reports, check.start.previous
        )
    )
    found = (*membership.issues, *found)
    lists = (report.members for report in verified.reports.values())
    space = get_space_usage(spec, verified.reports)
    all_serve = all(member.serves for member in members)
    restarts = all_serve or _restarts_automatically(cluster)
    summary = summarize_health(
        members,
        found,
        restarts=restarts,
        is_published=spec.is_published,
        others_serve=membership.serves and bool(membership.issues),
        listed_voters=sum(not m.is_learner for m in next(filter(None, lists), ())),
    )
    summary, stop_warnings = account_for_stop(
        summary, spec, check.members, members, observed, check.start.time
    )
    if summary.state == ClusterState.HEALTHY:
        zones = {row.host.name: row.host.zone for row in check.members}
        summary = replace(summary, why=describe_host_losses(spec, zones))
    found_drift = describe_drift(
        spec, observed, verified, known, _next_version(cluster, spec, verified)
    )
    facts = summary.as_json() | {
        "brief": build_health_brief(
            summary, members, found, restarts=restarts
        ).as_json(),
        "serving": sum(member.serves for member in members),
        "db_size": max(
            (r.db_size for r in verified.reports.values() if r.serves), default=None
        ),
        "space": asdict(space) if space else None,
        "found_id": as_hex(verified.found_id) if verified.found_id else "",
        "drift": [line.as_json() for line in found_drift],
        "no_restart": [m.name for m in find_members_without_restart(spec, observed)],
        "odd": divergence.members,
        "no_majority": divergence.no_majority,
        **unequal.as_facts(),
        **link_facts(links, check.start.previous),
        "host_warnings": [
            warning.as_json()
            for warning in (
                *stop_warnings,
                *find_host_warnings(spec, observed, verified.reports),
            )
        ],
        "corrupt": corrupt_members(spec, verified.reports),
        "disk_room": _find_disk_room(spec, observed),
        "is_compacted": is_compacted(cluster, space, _revision(verified)),
        "authentication": max(
            (r.wants_login for r in verified.reports.values() if r.serves), default=None
        ),
        "instances": instance_signature(observed),
        "by_hand": _serialize_external_changes(
            find_membership_drift(spec, verified, known)
        ),
        **membership.as_facts(),
    }
    # A member sync cannot resolve these.
    if membership.split or (membership.outdated and membership.outdated.unrecorded):
        facts |= {
            "drift": [],
            "by_hand": _serialize_external_changes(MembershipDrift()),
        }
    return CheckResult(
        cluster=cluster,
        start=check.start,
        observation=Observation(
            cluster_id=cluster.pk, status=summary.state.value, facts=facts
        ),
        members=(),
        reached=reached,
        space=space,
        revision=_revision(verified),
    )


def _find_disk_room(spec: ClusterSpec, observed: ObservedCluster) -> int | None:
    counts = Counter(member.host for member in spec.peers)
    disks = ((observed.hosts[host].facts.disk_free, n) for host, n in counts.items())
    return min((free // n for free, n in disks if free is not None), default=None)


def _is_login_lost(cluster: Cluster) -> bool:
    try:
        _ = cluster.login
    except LoginLostError:
        return True
    return False


def _next_version(cluster: Cluster, spec: ClusterSpec, verified: CheckedReports) -> str:
    """Return the version that an upgrade is installing, or has installed since this
    check began. It is only read if a member runs another one than `spec` has."""
    if all(
        report.version in {"", spec.version} for report in verified.reports.values()
    ):
        return ""
    running = Operation.objects.filter(cluster=cluster, state__in=ACTIVE_STATES).first()
    if running and "version_then" in running.request:
        return str(running.request["version_then"])
    rows = Cluster.objects.filter(pk=cluster.pk)
    return rows.values_list("version", flat=True).first() or ""


def _serialize_external_changes(found: MembershipDrift) -> ManualChanges:
    """List externally added or removed members, for an align operation."""
    unknown_members = [
        {"id": as_hex(m.id), "name": m.name, "url": next(iter(m.peer_urls), "")}
        for m in found.unknown
    ]
    return {"strangers": unknown_members, "missing": list(found.missing)}


def _revision(verified: CheckedReports) -> int:
    """Return the highest reported revision; 0 if the cluster ID is unexpected."""
    revisions = [
        report.revision for report in verified.reports.values() if report.serves
    ]
    return 0 if verified.found_id else max(revisions, default=0)


def _restarts_automatically(cluster: Cluster) -> bool:
    """Return whether the sweep restarts members: formed, and repair not paused."""
    return not cluster.is_repair_paused and has_formed(cluster)
