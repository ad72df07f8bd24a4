"""Cluster list rows: each definition with its last observed state."""

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.db.models import F, Prefetch, QuerySet

from clusters.core.advice.backups import SAS_EXPIRING
from clusters.core.advice.space import SHORTAGE_LABELS
from clusters.core.errors import NotFoundError
from clusters.core.etcd.releases import Version, get_advisories
from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.status import ClusterState
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.reconfiguration.upgrades import is_behind
from clusters.core.spec import HostKind
from clusters.core.text import NOTHING, Text, say
from clusters.core.tls_state import TlsState
from clusters.models import Cluster, HandedOverCluster, Member, Operation
from clusters.models.clusters.load_facts import has_lease_gain
from clusters.models.db.compiled import compiled_once
from clusters.models.operation import ACTIVE_STATES
from clusters.queries.advice.backups import backup_annotations
from clusters.queries.advice.views import FindingView, finding_view
from clusters.queries.health.cluster_warnings import (
    ClusterWarning,
    cluster_findings,
    warning_view,
)
from clusters.queries.health.recommended_actions import RecommendedActionView
from clusters.queries.health.summaries import (
    IS_FRESH,
    HealthSummaryView,
    get_health_summary,
)
from clusters.queries.health.superseded import has_superseded_members
from clusters.queries.texts import translate

PAGE_SIZE = 50
_MAX_READS = 3
# Findings about a destination itself, which are the same for every cluster.
_DESTINATION_CODES = ("destination_failing", SAS_EXPIRING)
_TLS_LABELS = {
    "off": say("no TLS"),
    "mixed": say("TLS and plain HTTP"),
    "on": say("mutual TLS"),
    "rotating": say("mutual TLS, rotating CAs"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class AdvisoryView:
    """An advisory about the cluster's etcd release, shown on all of its pages."""

    code: str
    text: str
    source: str


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterRow:
    """One cluster in a list. `is_held` means that its operation is paused.

    `unchecked` counts the voters of an external cluster that the panel has no endpoint
    for; they are not among the `serving` ones. Such a cluster should have
    `missing_voters` more than its `size`.
    """

    name: str
    size: int
    version: str
    bootstrap: str
    host_kind: str
    hosts: tuple[str, ...]
    verdict: HealthSummaryView
    marks: tuple[AdvisoryView, ...]
    # The released name of `is_repair_paused`.
    hands_off: bool
    serving: int | None
    seen_at: datetime | None
    created_at: datetime
    operation: str | None
    operation_kind: str | None
    is_held: bool
    next_act: RecommendedActionView | None = None
    warnings: tuple[ClusterWarning, ...] = ()
    tls: bool = False
    tls_state: str = "off"
    server_names: tuple[str, ...] = ()
    is_managed: bool = True
    is_protected: bool = False
    unchecked: int = 0
    missing_voters: int = 0
    operation_variant: str | None = None
    findings: tuple[FindingView, ...] = ()

    @property
    def is_repair_paused(self) -> bool:
        return self.hands_off

    @property
    def expected_size(self) -> int:
        return self.size + self.missing_voters

    @property
    def export_format(self) -> str:
        """Return the format to offer first; units keep their data only as units."""
        return "systemd" if HostKind(self.host_kind).capabilities.units else "compose"

    @property
    def shortage(self) -> FindingView | None:
        return next((f for f in self.findings if f.code in SHORTAGE_LABELS), None)

    @property
    def leading_finding(self) -> FindingView | None:
        """Return the finding that the next step resolves, which the banner shows."""
        code = self.next_act.finding if self.next_act else ""
        return next((one for one in self.findings if one.code == code), None)

    @property
    def other_findings(self) -> list[FindingView]:
        """Return those that neither the banner nor the health summary shows."""
        others = (one for one in self.findings if one is not self.leading_finding)
        return [one for one in others if one.code not in SPACE_CODES]

    @property
    def can_upgrade(self) -> bool:
        return self.is_managed and is_behind(self.version)

    @property
    def tls_label(self) -> str:
        if not self.is_managed and self.tls_state == "on":
            return "TLS"  # which need not be mutual
        return translate(_TLS_LABELS[self.tls_state])


def split_destination_findings[RowT: ClusterRow](
    rows: Sequence[RowT],
) -> tuple[tuple[RowT, ...], tuple[FindingView, ...]]:
    """Return the rows without warnings about destinations, and each of those once."""
    found = (one for row in rows for one in row.findings)
    shared = {one.text: one for one in found if one.code in _DESTINATION_CODES}
    return tuple(map(_without_destination_warnings, rows)), tuple(shared.values())


def _without_destination_warnings[RowT: ClusterRow](row: RowT) -> RowT:
    own = (one for one in row.warnings if one.code not in _DESTINATION_CODES)
    return replace(row, warnings=tuple(own))


def cluster_row(name: str) -> ClusterRow:
    cluster = find_cluster(name)
    return ClusterRow(**row_fields([cluster], active_operations({name}))[0])


def with_observation(*, of_members: bool = False) -> QuerySet[Cluster]:
    """Return clusters with their members, hosts and observations preloaded."""
    return without_members().prefetch_related(members_lookup(of_members=of_members))


def members_lookup(*, of_members: bool = False) -> Prefetch:
    related = ("host", "observation") if of_members else ("host",)
    return Prefetch("members", Member.objects.select_related(*related))


def without_members() -> QuerySet[Cluster]:
    """Return the part of `with_observation` that can be compiled once."""
    rows = Cluster.objects.select_related(
        "observation", "created_by", "snapshot_schedule", "external__via"
    )
    return rows.annotate(
        is_fresh=IS_FRESH,
        has_lease_gain=has_lease_gain(),
        has_superseded=has_superseded_members(),
        **backup_annotations(),
    )


def cluster_options(name: str) -> Mapping[str, Any]:
    """Return the etcd options that were set; all others use etcd's defaults."""
    options: Mapping[str, Any] = find_cluster(name).options
    return options


def container_settings(name: str) -> Mapping[str, Any]:
    """Return the container settings, or {} if the members are processes."""
    cluster = find_cluster(name)
    has_containers = HostKind(cluster.host_kind).capabilities.containers
    return {n: getattr(cluster, n) for n in SETTINGS} if has_containers else {}


@compiled_once
def _read_cluster(name: str) -> QuerySet[Cluster]:
    return without_members().filter(name=name).order_by()


@compiled_once
def _members_of(cluster_id: uuid.UUID) -> QuerySet[Member]:
    rows = Member.objects.filter(cluster=cluster_id).annotate(
        cluster_seen_at=F("cluster__observation__seen_at")
    )
    return rows.select_related("host__observation", "observation")


def _prefetch_members(cluster: Cluster) -> None:
    """Do what `prefetch_related` does, which would compile its query every time."""
    members = _members_of(cluster.pk)
    for member in members:
        member.cluster = cluster
    related = cluster.members.all()
    vars(related).update(_result_cache=members, _prefetch_done=True)
    vars(cluster)["_prefetched_objects_cache"] = {"members": related}


def find_cluster(name: str) -> Cluster:
    """Return one cluster, loaded as by `with_observation(of_members=True)`.

    It is read again if a health check was stored between its row and its members.
    """
    for _ in range(_MAX_READS):
        cluster = _load_cluster(name)
        observation = getattr(cluster, "observation", None)
        seen_at = observation.seen_at if observation else None
        if all(vars(m)["cluster_seen_at"] == seen_at for m in cluster.members.all()):
            break
    return cluster


def _describe_hand_over(name: str) -> Text:
    if not (
        name.isprintable() and HandedOverCluster.objects.filter(name=name).exists()
    ):
        return NOTHING
    return say(
        "It was handed over. Connect it as an external cluster, or take it back from "
        "the page of one of its hosts."
    )


def _load_cluster(name: str) -> Cluster:
    cluster = next(iter(_read_cluster(name)), None)
    if cluster is None:
        raise NotFoundError(
            say("There is no cluster named {name}.", name=name[:60]),
            code="no_such_cluster",
            advice=_describe_hand_over(name),
        )
    _prefetch_members(cluster)
    return cluster


@compiled_once
def _read_active_operations(names: frozenset[str]) -> QuerySet[Operation]:
    return Operation.objects.filter(cluster_name__in=names, state__in=ACTIVE_STATES)


def active_operations(names: set[str]) -> dict[str, Operation]:
    return {row.cluster_name: row for row in _read_active_operations(frozenset(names))}


def observed_facts(cluster: Cluster) -> ClusterHealthFacts:
    observation = getattr(cluster, "observation", None)
    return observation.cluster_facts if observation else {}


def fresh_facts(cluster: Cluster) -> ClusterHealthFacts:
    """Return what the last check found, or nothing if it is too old to be trusted."""
    return observed_facts(cluster) if vars(cluster)["is_fresh"] else {}


def row_fields(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> list[dict[str, Any]]:
    """Return the ClusterRow fields for each cluster, including its findings."""
    found = cluster_findings(clusters, running)
    rows = [base_row_fields(c, running.get(c.name)) for c in clusters]
    for row in rows:
        own = found[row["name"]]
        row["findings"] = tuple(finding_view(row["name"], one) for one in own)
        row["warnings"] = tuple(
            warning_view(f) for f in own if f.code not in SPACE_CODES
        )
        for finding in (one for one in row["findings"] if one.code in SPACE_CODES):
            row["verdict"] = _with_finding(row["verdict"], finding)
    return rows


def _with_finding(summary: HealthSummaryView, found: FindingView) -> HealthSummaryView:
    """Give a health issue the sentence and the advice of its finding."""
    what, do = found.text, found.remedies[0].text
    notes = tuple(
        replace(note, what=what, do=do) if note.code == found.code else note
        for note in summary.notes
    )
    if summary.code != found.code or notes != summary.notes:
        return replace(summary, notes=notes)
    return replace(summary, what=what, do=f"{summary.do} {do}".strip())


def base_row_fields(cluster: Cluster, running: Operation | None) -> dict[str, Any]:
    observation = getattr(cluster, "observation", None)
    return {
        "name": cluster.name,
        "size": cluster.size,
        "version": cluster.version,
        "bootstrap": cluster.bootstrap,
        "host_kind": cluster.host_kind,
        "hosts": _hosts(cluster),
        "verdict": get_health_summary(cluster, running),
        "marks": release_advisories(cluster.version),
        "hands_off": cluster.is_repair_paused,
        "serving": serving_count(cluster),
        "seen_at": observation.seen_at if observation else None,
        "created_at": cluster.created_at,
        "operation": str(running.pk) if running else None,
        "operation_kind": running.kind if running else None,
        "operation_variant": running.variant if running else None,
        "is_held": running is not None and running.paused_at is not None,
        "server_names": tuple(cluster.server_names),
        "is_managed": cluster.is_managed,
        "is_protected": cluster.is_protected,
        "unchecked": observed_facts(cluster).get("unchecked", 0),
        "missing_voters": get_expected_size(cluster) - cluster.size,
        **_tls_fields(cluster),
    }


def _tls_fields(cluster: Cluster) -> dict[str, Any]:
    if cluster.is_managed:
        tls = TlsState.from_json(cluster.tls)
        state = "rotating" if tls.is_rotating else tls.mode.value
        return {"tls": tls.has_certificates, "tls_state": state}
    secure = [url.startswith("https://") for url in cluster.external.endpoints]
    state = ("on" if all(secure) else "mixed") if any(secure) else "off"
    return {"tls": any(secure), "tls_state": state}


def get_expected_size(cluster: Cluster) -> int:
    """Return how many voters it should have; an external cluster may have fewer."""
    return max(cluster.size, observed_facts(cluster).get("expected_size", 0))


def serving_count(cluster: Cluster) -> int | None:
    """Return the number of serving members, or None if unknown or stale."""
    if (
        not vars(cluster)["is_fresh"]
        or cluster.observation.status == ClusterState.UNKNOWN
    ):
        return None
    serving: int | None = observed_facts(cluster).get("serving")
    return serving


def _hosts(cluster: Cluster) -> tuple[str, ...]:
    return tuple(dict.fromkeys(member.host.name for member in cluster.members.all()))


def release_advisories(version_text: str) -> tuple[AdvisoryView, ...]:
    version = Version.parse(version_text)
    if version is None:
        return ()
    return tuple(
        AdvisoryView(code=a.code, text=translate(a.text), source=a.source)
        for a in get_advisories(version)
    )
