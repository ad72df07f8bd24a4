"""The rule `certificate_expiring`: CAs, members, clients and external clusters."""

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from clusters.core.alerts.conditions import Absence, list_names
from clusters.core.alerts.rules import RuleName, Severity
from clusters.core.checkup.certificates import external_ca_advice
from clusters.core.checkup.evidence import Certificate, Evidence
from clusters.core.text import Text, say
from clusters.core.tls.expiry import CA_NOTICE_FACTOR, CRITICAL_DAYS
from clusters.core.tls_state import TlsState
from clusters.models import CertificateAuthority, CheckupEvidence, Cluster, TlsDelivery
from clusters.queries.alerts.conditions.context import Context, cluster_condition
from clusters.queries.health.certificate_warnings import ca_warning, client_warnings

_RULE = RuleName.CERTIFICATE_EXPIRING
RULES = (_RULE,)


def find_expiring_certificates(context: Context) -> None:
    clusters = {cluster.pk: cluster for cluster in context.clusters}
    states = {
        pk: state
        for pk, cluster in clusters.items()
        if (state := TlsState.from_json(cluster.tls)).has_certificates
    }
    notice = timedelta(days=context.rules[_RULE].limit)
    if states:
        _report_managed(context, clusters, states, notice)
    external = [pk for pk, cluster in clusters.items() if not cluster.is_managed]
    rows = CheckupEvidence.objects.filter(cluster__in=external)
    for pk, values in rows.values_list("cluster", "values"):
        _report_external(context, clusters[pk], Evidence.from_json(values), notice)


def _report_managed(
    context: Context,
    clusters: Mapping[uuid.UUID, Cluster],
    states: dict[uuid.UUID, TlsState],
    notice: timedelta,
) -> None:
    ca_expiry = _find_ca_expiry(states, context.now + CA_NOTICE_FACTOR * notice)
    for pk, expires_at in ca_expiry.items():
        found = ca_warning(expires_at, is_rotating=states[pk].is_rotating)
        _report(context, clusters[pk], "ca", (found.summary, found.advice), expires_at)
    _report_members(context, {pk: clusters[pk] for pk in states}, ca_expiry, notice)
    for pk, found in client_warnings(states, notice):
        _report(context, clusters[pk], "clients", (found.summary, found.advice), None)


def _report(
    context: Context,
    cluster: Cluster,
    detail: str,
    texts: tuple[Text, Text],
    expires_at: datetime | None,
) -> None:
    condition = cluster_condition(_RULE, cluster, texts, tab="security", detail=detail)
    if expires_at and expires_at < context.now + timedelta(days=CRITICAL_DAYS):
        condition = replace(condition, severity=Severity.CRITICAL)
    context.findings.add(condition)


def _find_ca_expiry(
    states: Mapping[uuid.UUID, TlsState], limit: datetime
) -> dict[uuid.UUID, datetime]:
    rows = CertificateAuthority.objects.filter(cluster__in=states, expires_at__lt=limit)
    columns = rows.values_list("cluster", "generation", "expires_at")
    return {pk: at for pk, number, at in columns if number == states[pk].issuer}


def _report_members(
    context: Context,
    clusters: Mapping[uuid.UUID, Cluster],
    ca_expiry: Mapping[uuid.UUID, datetime],
    notice: timedelta,
) -> None:
    rows = TlsDelivery.objects.filter(
        member__cluster__in=clusters, expires_at__lt=context.now + notice
    )
    columns = rows.values_list("member__cluster", "member__name", "expires_at")
    expiring: dict[uuid.UUID, dict[str, datetime]] = {}
    for pk, name, expires_at in columns:
        # A certificate that expires with its CA is covered by the CA's alert.
        if expires_at and (pk not in ca_expiry or expires_at < ca_expiry[pk]):
            expiring.setdefault(pk, {})[name] = expires_at
    advice = say(
        "The panel renews these certificates unless their CA expires with them. The "
        "Security tab shows why it has not."
    )
    for pk, members in expiring.items():
        first = min(members.values())
        cause = say(
            "The certificates of {names} have not been renewed; the first is valid "
            "until {date}.",
            names=list_names(members),
            date=f"{first:%Y-%m-%d}",
        )
        _report(context, clusters[pk], "members", (cause, advice), first)


def _report_external(
    context: Context, cluster: Cluster, evidence: Evidence, notice: timedelta
) -> None:
    if evidence.unread_endpoints:
        for detail in ("members", "ca"):
            context.findings.mark(Absence.UNKNOWN, f"{cluster.pk}/{detail}", _RULE)
    kinds = (
        ("members", evidence.server_certificates, notice),
        ("clients", evidence.client_certificates, notice),
        ("ca", evidence.authorities, CA_NOTICE_FACTOR * notice),
    )
    for detail, certificates, period in kinds:
        limit = (context.now + period).timestamp()
        if expiring := [one for one in certificates if one.expires_at < limit]:
            first = datetime.fromtimestamp(min(one.expires_at for one in expiring), UTC)
            texts = _describe_external(detail, expiring, f"{first:%Y-%m-%d}")
            _report(context, cluster, detail, texts, first)


def _describe_external(
    detail: str, expiring: Sequence[Certificate], date: str
) -> tuple[Text, Text]:
    names = list_names(one.name for one in expiring)
    if detail == "members":
        return say(
            "Server certificates need replacing: {names}. The first is valid until "
            "{date}.",
            names=names,
            date=date,
        ), say("Replace the files of --cert-file and --key-file on each member.")
    if detail == "clients":
        return say(
            "The panel's client certificate {names} is valid only until {date}.",
            names=names,
            date=date,
        ), say(
            "Get a new client certificate and change the connection. Without it, "
            "health checks and backups stop."
        )
    return say(
        "The CA {names} is valid only until {date}.", names=names, date=date
    ), external_ca_advice(expiring)
