"""Alerts as pages show them: with the first remedy of the finding they stand for."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass

from clusters.core.advice.alert_codes import get_finding_codes
from clusters.models import Alert
from clusters.queries.advice.views import FindingView, RemedyView
from clusters.queries.alerts.listing import AlertRow
from clusters.queries.cluster_rows import (
    ClusterRow,
    active_operations,
    row_fields,
    with_observation,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class AlertCard(AlertRow):
    """`codes` are those of the findings and health issues that it can stand for."""

    codes: tuple[str, ...]
    remedy: RemedyView | None


def alert_cards(
    alerts: Sequence[AlertRow], cluster: ClusterRow | None = None
) -> list[AlertCard]:
    """Use the findings of `cluster`, or else those of each alert's only cluster."""
    rows = Alert.objects.filter(pk__in=[alert.id for alert in alerts])
    codes = {
        str(pk): get_finding_codes(rule, key)
        for pk, rule, key in rows.values_list("pk", "rule", "key")
    }
    names = {
        alert.id: cluster.name if cluster else alert.clusters[0]
        for alert in alerts
        if codes.get(alert.id) and (cluster or len(alert.clusters) == 1)
    }
    found = {cluster.name: cluster.findings} if cluster else _load({*names.values()})
    return [
        _card(alert, codes.get(alert.id, ()), found.get(names.get(alert.id, ""), ()))
        for alert in alerts
    ]


def _load(names: set[str]) -> Mapping[str, Sequence[FindingView]]:
    if not names:
        return {}
    clusters = list(with_observation().filter(name__in=names))
    rows = row_fields(clusters, active_operations(names))
    return {row["name"]: row["findings"] for row in rows}


def _card(
    alert: AlertRow, codes: tuple[str, ...], findings: Sequence[FindingView]
) -> AlertCard:
    remedies = (r for one in findings if one.code in codes for r in one.remedies)
    remedy = None if alert.is_recovering else next(remedies, None)
    return AlertCard(**asdict(alert), codes=codes, remedy=remedy)
