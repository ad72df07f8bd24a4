"""Problems of a cluster that its members' health does not show, such as late backups.

Every interface shows them beside the state, and `list-clusters --check` fails on any.
To add one, yield it from its subject in core/advice/, or from `find_warnings`.
It also raises an alert (queries/alerts/conditions/warnings.py).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from django.db.models import Q

from clusters.core.advice.backups import judge_backups, judge_cluster_drills
from clusters.core.advice.certificates import judge_certificates
from clusters.core.cluster_finding import Finding, RemedyKind, build_warning
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.members.bind_notes import describe_interrupted
from clusters.core.members.tls_notes import describe_unfinished
from clusters.core.text import Text, say
from clusters.models import Cluster, Host, Operation
from clusters.models.operation import OperationKind
from clusters.queries.advice.backups import all_destinations, load_backups
from clusters.queries.advice.certificates import load_certificates
from clusters.queries.advice.host_disks import find_full_disks
from clusters.queries.advice.isolation import NOT_JUDGED, isolated, select_unjudged
from clusters.queries.advice.load import load_warnings
from clusters.queries.advice.space import find_shortages
from clusters.queries.health.superseded import superseded_warnings
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterWarning:
    """One problem: a stable `code`, a short `label`, what is wrong and what to do.

    `operation` is the ID of the failed operation, if the problem is one.
    """

    code: str
    label: str
    what: str
    do: str
    operation: str = ""


WarningIterator = Iterator[tuple[Cluster, Finding]]
PAUSED = build_warning(
    "operation_paused",
    say("operation paused"),
    say("A paused operation blocks automatic repair and scheduled snapshots."),
    say("Resume or cancel the operation."),
)


def warning_view(found: Finding) -> ClusterWarning:
    return ClusterWarning(
        code=str(found.code),
        label=translate(found.label),
        what=translate(found.summary),
        do=translate(found.advice),
        operation=found.operation,
    )


def cluster_findings(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> dict[str, list[Finding]]:
    """Return findings by cluster name, worst first, for rows from `with_observation`.

    The number of queries does not depend on the number of clusters. A row without its
    annotations is logged and not judged.
    """
    by_name: dict[str, list[Finding]] = {c.name: [] for c in clusters}
    remaining = [c for c in clusters if not _is_being_deleted(running.get(c.name))]
    # The alert rules about space judge these with their own thresholds.
    pairs = isolated(find_shortages, remaining) + isolated(find_full_disks, remaining)
    pairs += find_warnings(clusters, running)
    for cluster, found in sorted(pairs, key=lambda pair: -pair[1].severity.rank):
        by_name[cluster.name].append(found)
    return by_name


def find_warnings(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> WarningIterator:
    remaining = [c for c in clusters if not _is_being_deleted(running.get(c.name))]
    paused = {name for name, operation in running.items() if operation.paused_at}
    yield from ((cluster, PAUSED) for cluster in clusters if cluster.name in paused)

    def own(rows: Sequence[Cluster]) -> WarningIterator:
        return ((c, one) for c in rows for one in _own_warnings(c, running.get(c.name)))

    for judge in (own, _superseded_members, _certificates, _backups, load_warnings):
        yield from isolated(judge, remaining)
    yield from ((cluster, NOT_JUDGED) for cluster in select_unjudged(remaining))


def _certificates(clusters: Sequence[Cluster]) -> WarningIterator:
    for cluster, certificates in load_certificates(clusters):
        yield from ((cluster, one) for one in judge_certificates(certificates))


def _backups(clusters: Sequence[Cluster]) -> WarningIterator:
    for cluster, backups in load_backups(clusters, all_destinations()):
        yield from ((cluster, one) for one in judge_backups(backups))
        drills = judge_cluster_drills(backups)
        yield from ((cluster, one) for one in drills if one.label)


def _is_being_deleted(operation: Operation | None) -> bool:
    return operation is not None and operation.rules.state == ClusterState.DELETING


def _own_warnings(cluster: Cluster, operation: Operation | None) -> Iterator[Finding]:
    """Yield those that the health check stored, and unfinished rolling changes."""
    facts = cluster.observation.cluster_facts if vars(cluster)["is_fresh"] else {}
    for stored in facts.get("host_warnings", ()):
        label, what, do = (Text.from_json(stored[k]) for k in ("label", "what", "do"))
        has_no_access = stored["code"] == IssueCode.AUTH_ON
        kind = RemedyKind.CHANGE_CONNECTION if has_no_access else RemedyKind.MANUAL
        yield build_warning(stored["code"], label, what, do, kind)
    if operation is None or "tls_then" not in operation.request:
        members = cluster.members.all()
        has_tls = cluster.tls or any(member.tls for member in members)
        if has_tls and (found := describe_unfinished(cluster.to_spec(members))):
            yield found
    is_binding = operation is not None and operation.kind == OperationKind.BIND
    if not is_binding and any(m.bind_address for m in cluster.members.all()):
        yield describe_interrupted(cluster.to_spec(cluster.members.all()))


def _superseded_members(clusters: Sequence[Cluster]) -> WarningIterator:
    affected = {c.pk: c for c in clusters if vars(c)["has_superseded"]}
    if not affected:
        return
    for row, found in superseded_warnings(Q(cluster__in=affected)):
        if row.cluster_id is not None:
            yield affected[row.cluster_id], found


def host_warnings(host: Host) -> tuple[ClusterWarning, ...]:
    """Return a host's warnings, which also cover the members of deleted clusters."""
    found = superseded_warnings(Q(host=host))
    return tuple(warning_view(warning) for _, warning in found)
