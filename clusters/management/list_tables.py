"""Tables of clusters, hosts and operations for the list commands."""

from collections.abc import Iterable, Sequence

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.core.errors import Problem, SpecError
from clusters.core.health.status import ClusterState
from clusters.core.text import say
from clusters.management.tables import format_table
from clusters.models.operation import OperationState
from clusters.queries import ClusterRow, HostView
from clusters.queries.advice.views import FindingView
from clusters.queries.codes import translate_code
from clusters.queries.health.summaries import READ_ONLY, HealthSummaryView
from clusters.queries.operations.progress import OperationRow

SHORT_ID = 8
OK_STATES = (
    ClusterState.HEALTHY,
    ClusterState.CREATING,
    ClusterState.DELETING,
    ClusterState.STOPPED,
)
_WORST_FIRST = (
    ClusterState.NO_QUORUM,
    ClusterState.UNREACHABLE,
    ClusterState.DEGRADED,
    ClusterState.UNKNOWN,
    ClusterState.DELETING,
    ClusterState.CREATING,
    ClusterState.STOPPED,
    ClusterState.HEALTHY,
)


def has_problem(cluster: ClusterRow) -> bool:
    return cluster.verdict.state not in OK_STATES or bool(cluster.warnings)


def worst_first(clusters: Iterable[ClusterRow]) -> list[ClusterRow]:
    return sorted(
        clusters,
        key=lambda row: (
            _WORST_FIRST.index(ClusterState(row.verdict.state)),
            not row.warnings,
            row.name,
        ),
    )


def get_state_word(summary: HealthSummaryView) -> str:
    """Return the state as pages label it. JSON keeps `degraded`."""
    return "no_writes" if summary.label == READ_ONLY else summary.label


def cluster_table(clusters: Sequence[ClusterRow]) -> list[str]:
    headings = (_("NAME"), _("STATE"), _("MEMBERS"), _("PROBLEM"))
    rows = [headings, *map(_cluster_row, clusters)]
    if any(cluster.tls for cluster in clusters):
        rows = _with_column(rows, ["TLS", *(c.tls_state for c in clusters)])
    if not all(cluster.is_managed for cluster in clusters):
        kinds = ("managed" if c.is_managed else "external" for c in clusters)
        rows = _with_column(rows, [_("KIND"), *map(translate_code, kinds)])
    return format_table(rows)


def finding_line(finding: FindingView) -> str:
    parts = finding.text, finding.cause, finding.remedies[0].text
    return " ".join(filter(None, parts))


def _with_column(
    rows: Sequence[tuple[str, ...]], column: Sequence[str]
) -> list[tuple[str, ...]]:
    """Insert a column before the last one, which can be long."""
    return [(*row[:-1], cell, row[-1]) for row, cell in zip(rows, column, strict=True)]


def _cluster_row(cluster: ClusterRow) -> tuple[str, ...]:
    serving = "?" if cluster.serving is None else str(cluster.serving)
    if cluster.serving and cluster.unchecked:
        serving += "+"  # at least
    return (
        cluster.name,
        translate_code(get_state_word(cluster.verdict)),
        f"{serving}/{cluster.expected_size}",
        " ".join(
            dict.fromkeys([_problem(cluster), *(w.what for w in cluster.warnings)])
        ).strip(),
    )


def _problem(cluster: ClusterRow) -> str:
    """Return the cause, without the member count that has its own column."""
    summary = cluster.verdict
    if summary.state in OK_STATES:
        return ""
    if summary.state == ClusterState.UNKNOWN:
        return " ".join(filter(None, (summary.what, summary.do, summary.why)))
    return summary.what if summary.code else summary.why or summary.what


def host_table(hosts: Sequence[HostView]) -> list[str]:
    headings = (
        _("NAME"),
        _("KIND"),
        _("STATUS"),
        _("MEMBERS"),
        _("NEWEST ETCD"),
        _("FREE DISK"),
    )
    return format_table([headings, *map(_host_row, hosts)])


def _host_row(host: HostView) -> tuple[str, ...]:
    status = {None: "unknown", True: "usable", False: "unusable"}[host.usable]
    free = "-" if host.disk_free is None else filesizeformat(host.disk_free)
    return (
        host.name,
        translate_code(host.kind),
        translate_code(status),
        str(host.members),
        host.default_version if host.usable else "-",
        free.replace("\xa0", " "),
    )


def operation_table(operations: Sequence[OperationRow]) -> list[str]:
    headings = (
        _("ID"),
        _("CREATED (UTC)"),
        _("KIND"),
        _("CLUSTER"),
        _("STATE"),
        _("REASON"),
    )
    return format_table([headings, *map(_operation_row, operations)])


def _operation_row(operation: OperationRow) -> tuple[str, ...]:
    has_failed = operation.is_over and operation.state != OperationState.SUCCEEDED
    return (
        operation.id[:SHORT_ID],
        f"{operation.created_at:%Y-%m-%d %H:%M}",
        operation.kind_label,
        operation.cluster,
        translate_code(operation.condition),
        operation.explanation if has_failed else "",
    )


def validate_states(given: Iterable[str], known: Iterable[str]) -> None:
    """Raise SpecError listing the valid states if any given one is unknown."""
    names = list(known)
    if not set(given) <= set(names):
        text = say("Choose one of: {names}.", names=", ".join(names))
        raise SpecError([Problem(field="state", code="state_unknown", text=text)])
