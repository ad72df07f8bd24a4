"""Warnings about certificates that expire, and TLS files that members did not get."""

import uuid
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime, timedelta
from itertools import groupby

from django.db.models import Case, Exists, F, OuterRef, Q, When
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.advice.finding import (
    Finding,
    build_warning,
)
from clusters.core.text import Text, say, say_count
from clusters.core.tls.expiry import CA_NOTICE_DAYS, NOTICE_DAYS
from clusters.core.tls_state import TlsState
from clusters.models import (
    CertificateAuthority,
    ClientCertificate,
    Cluster,
    TlsDelivery,
)
from clusters.models.member_files import RENEW_BEFORE

CLIENT_NOTICE = timedelta(days=NOTICE_DAYS)
CA_NOTICE = timedelta(days=CA_NOTICE_DAYS)
DELIVERY_GRACE = timedelta(minutes=1)
RENEWAL_GRACE = timedelta(days=1)
# A single failure may only have met a member that an operation was recreating.
MIN_FAILURES = 2
_MAX_NAMES = 5

Found = Iterator[tuple[uuid.UUID, Finding]]


def certificate_warnings(clusters: Sequence[Cluster]) -> Found:
    """Yield warnings by cluster ID, in three queries, or none without TLS."""
    states = {c.pk: TlsState.from_json(c.tls) for c in clusters}
    states = {pk: state for pk, state in states.items() if state.has_certificates}
    if not states:
        return
    soon = Now() + RENEW_BEFORE
    rows = CertificateAuthority.objects.filter(cluster__in=states, expires_at__lt=soon)
    columns = rows.values_list("cluster", "generation", "expires_at")
    ca_expiry = {pk: at for pk, number, at in columns if number == states[pk].issuer}
    for pk, expires_at in ca_expiry.items():
        if expires_at < timezone.now() + CA_NOTICE:
            yield pk, ca_warning(expires_at, is_rotating=states[pk].is_rotating)
    yield from _delivery_warnings(states, ca_expiry)
    yield from client_warnings(states, CLIENT_NOTICE)


def ca_warning(expires_at: datetime, *, is_rotating: bool) -> Finding:
    if expires_at <= timezone.now():
        return build_warning(
            code="ca_expired",
            label=say("CA expired"),
            what=say(
                "The cluster's CA expired on {date}. Members refuse all new "
                "connections, including the panel's; open ones continue.",
                date=_date(expires_at),
            ),
            do=say(
                "Rotate the CAs at once, on the Security tab or with `rotate-ca "
                "--at-once`. Then issue new certificates for all clients."
            ),
        )
    return build_warning(
        code="ca_expiring",
        label=say("CA expiring"),
        what=say(
            "The cluster's CA expires on {date}, and with it every certificate that "
            "it signed.",
            date=_date(expires_at),
        ),
        do=say("Finish the CA rotation before then.")
        if is_rotating
        else say("Rotate the CAs on the Security tab before then."),
    )


def _delivery_warnings(
    cluster_ids: Collection[uuid.UUID], ca_expiry: dict[uuid.UUID, datetime]
) -> Found:
    is_failing = Q(failures__gte=MIN_FAILURES, pending_since__isnull=False)
    is_late = is_failing | Q(pending_since__lt=Now() - DELIVERY_GRACE)
    is_overdue = Q(expires_at__lt=Now() + (RENEW_BEFORE - RENEWAL_GRACE))
    rows = (
        TlsDelivery.objects.filter(member__cluster__in=cluster_ids)
        .annotate(is_late=Case(When(is_late, then=True), default=False))
        .filter(Q(is_late=True) | is_overdue)
        .select_related("member")
        .order_by("member__cluster", "member__ordinal")
    )
    for pk, group in groupby(rows, lambda row: row.member.cluster_id):
        own = list(group)
        # A certificate that expires with its CA cannot be renewed.
        limit = ca_expiry.get(pk, timezone.now() + RENEW_BEFORE)
        expiring = [row for row in own if row.expires_at and row.expires_at < limit]
        late = [row for row in own if vars(row)["is_late"] and row not in expiring]
        if expiring:
            yield pk, _renewal_warning(expiring)
        if late:
            yield pk, _late_files_warning(late)


def _renewal_warning(rows: Sequence[TlsDelivery]) -> Finding:
    has_failed = any(row.failure for row in rows)
    what = say(
        "The certificates of {names} have not been renewed; the first is valid until "
        "{date}.",
        names=_names([row.member.name for row in rows]),
        date=_date(min(row.expires_at for row in rows if row.expires_at)),
    )
    what, do = _explain(what, rows)
    if has_failed:
        label = say("renewal failed")
        return build_warning(code="renewal_failed", label=label, what=what, do=do)
    label = say("renewal overdue")
    return build_warning(code="renewal_overdue", label=label, what=what, do=do)


def _late_files_warning(rows: Sequence[TlsDelivery]) -> Finding:
    what = say(
        "The current TLS files have not reached {names}. Until they do, a certificate "
        "that was just revoked is accepted there, and new server names are not served.",
        names=_names([row.member.name for row in rows]),
    )
    what, do = _explain(what, rows)
    label = say("TLS files overdue")
    return build_warning(code="tls_files_overdue", label=label, what=what, do=do)


def _explain(what: Text, rows: Sequence[TlsDelivery]) -> tuple[Text, Text]:
    """Add the first recorded cause, and return the message with its advice."""
    failed = next((row for row in rows if row.failure), None)
    if failed is None:
        return what, say("Check that the panel's worker is running.")
    what = say(
        "{what} {member}: {why}",
        what=what,
        member=failed.member.name,
        why=Text.from_json(failed.failure["why"]),
    )
    retries = say("The panel keeps trying.")
    advice = Text.from_json(failed.failure["advice"])
    both = say("{first} {second}", first=advice, second=retries)
    return what, both if advice else retries


def client_warnings(states: dict[uuid.UUID, TlsState], notice: timedelta) -> Found:
    """Warn until a certificate is superseded or revoked, or long expired."""
    current = ClientCertificate.objects.filter(revoked_at=None)
    successors = current.filter(
        authority__cluster=OuterRef("authority__cluster"),
        name=OuterRef("name"),
        for_gateway=OuterRef("for_gateway"),
        expires_at__gt=OuterRef("expires_at"),
    )
    rows = current.filter(
        ~Exists(successors),
        authority__cluster__in=states,
        expires_at__range=(Now() - CLIENT_NOTICE, Now() + notice),
    ).exclude(expires_at__gte=F("authority__expires_at"))  # the CA's warning covers it
    columns = rows.order_by("authority__cluster", "expires_at").values_list(
        "authority__cluster", "authority__generation", "name", "expires_at"
    )
    trusted = (row for row in columns if row[1] in states[row[0]].trusted)
    for pk, group in groupby(trusted, lambda row: row[0]):
        yield pk, _client_warning([(name, at) for _, _, name, at in group])


def _client_warning(expiring: Sequence[tuple[str, datetime]]) -> Finding:
    names = list(dict.fromkeys(name for name, _ in expiring))
    return build_warning(
        code="client_certificate_expiring",
        label=say("client certificate expiring"),
        what=say_count(
            len(names),
            "The client certificate {names} is valid only until {date}.",
            "The client certificates {names} need replacing; the first is valid only "
            "until {date}.",
            names=_names(names),
            date=_date(expiring[0][1]),
        ),
        do=say(
            "Issue a new certificate with the same name and give it to the client, or "
            "revoke the old one if it is no longer used."
        ),
    )


def _names(names: Sequence[str]) -> str:
    return ", ".join(names[:_MAX_NAMES]) + (", …" if names[_MAX_NAMES:] else "")


def _date(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d}"
