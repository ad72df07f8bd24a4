"""Rules about certificates that expire."""

from collections.abc import Sequence

from clusters.core.advice.finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.checkup.evidence import Certificate
from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import DAY, ItemCode, Results, Unchecked
from clusters.core.text import Text, say, say_count
from clusters.core.tls.expiry import CA_NOTICE_DAYS, CRITICAL_DAYS, NOTICE_DAYS

_NOT_READ = Unchecked(say("The panel has not read the certificates yet."))


def check_server_certificates(facts: ClusterFacts) -> Results:
    evidence = facts.evidence
    text = say(
        "The panel renews these certificates unless their CA expires with them. The "
        "Security tab shows why it has not."
    )
    fix = panel_remedy(facts.name, text, RemedyKind.SHOW_CERTIFICATES)
    if not facts.is_managed:
        text = say("Replace the files of --cert-file and --key-file on each member.")
        if evidence.has_kubernetes is not False:
            kubeadm = say(
                "With kubeadm, run `kubeadm certs renew all` and restart the control "
                "plane."
            )
            text = say("{first} {second}", first=text, second=kubeadm)
        fix = Remedy(text=text)
    what = say("A server certificate")
    yield from _expiring(
        ItemCode.SERVER_CERTIFICATE,
        facts,
        evidence.server_certificates,
        NOTICE_DAYS,
        what,
        fix,
    )
    yield from _unread(facts)


def check_client_certificates(facts: ClusterFacts) -> Results:
    if facts.issued_certificates:
        text = say("Issue a new certificate with the same name, or revoke the old one.")
        yield Finding(
            code=ItemCode.CLIENT_CERTIFICATE,
            severity=Severity.WARNING,
            text=say("A client certificate has expired or expires soon"),
            evidence=(facts.issued_certificates,),
            remedies=(panel_remedy(facts.name, text, RemedyKind.LIST_CERTIFICATES),),
            subject=tuple(facts.issued_certificates.params.values()),
        )
    what = say("The panel's client certificate")
    text = say(
        "Get a new client certificate and change the connection. Without it, health "
        "checks and backups stop."
    )
    found = facts.evidence.client_certificates
    yield from _expiring(
        ItemCode.CLIENT_CERTIFICATE, facts, found, NOTICE_DAYS, what, Remedy(text=text)
    )
    if _awaits_evidence(facts):
        yield _NOT_READ


def check_authorities(facts: ClusterFacts) -> Results:
    text = say("Rotate the CAs, then issue new certificates for all clients.")
    fix = panel_remedy(facts.name, text, RemedyKind.ROTATE_CA)
    if not facts.is_managed:
        limit = facts.now + CA_NOTICE_DAYS * DAY
        expiring = [ca for ca in facts.evidence.authorities if ca.expires_at < limit]
        fix = Remedy(text=external_ca_advice(expiring))
    what = say("A CA")
    yield from _expiring(
        ItemCode.CA, facts, facts.evidence.authorities, CA_NOTICE_DAYS, what, fix
    )
    yield from _unread(facts)


def check_peer_certificates(_facts: ClusterFacts) -> Results:
    yield Unchecked(
        say(
            "The panel does not dial peer ports. A member with an expired peer "
            "certificate cannot rejoin after a restart. On each member, check the "
            "file of --peer-cert-file: {command}",
            command="openssl x509 -noout -enddate -in FILE",
        )
    )


def external_ca_advice(expiring: Sequence[Certificate]) -> Text:
    """Return how to replace an external cluster's CAs. A root needs the most work."""
    if all(ca.is_intermediate for ca in expiring):
        return say(
            "Renew the intermediate CA, and replace it in each member's --cert-file "
            "and in every CA file that has it. If it gets a new key, replace the "
            "certificates that it signed too. Then change the connection if its files "
            "have the old one."
        )
    return say(
        "Add a new CA to the file of --trusted-ca-file, replace all certificates, then "
        "change the connection."
    )


def _unread(facts: ClusterFacts) -> Results:
    if facts.evidence.unread_endpoints:
        urls = ", ".join(facts.evidence.unread_endpoints)
        yield Unchecked(say("No certificate could be read at {urls}.", urls=urls))
    elif _awaits_evidence(facts):
        yield _NOT_READ


def _awaits_evidence(facts: ClusterFacts) -> bool:
    """Return whether an endpoint uses TLS and no worker has read its certificates."""
    evidence = facts.evidence
    is_read = evidence.server_certificates or evidence.unread_endpoints
    has_tls = any(url.startswith("https:") for url in facts.endpoints)
    return has_tls and not is_read


def _expiring(
    code: ItemCode,
    facts: ClusterFacts,
    certificates: Sequence[Certificate],
    days: int,
    what: Text,
    fix: Remedy,
) -> Results:
    found = [one for one in certificates if one.expires_at < facts.now + days * DAY]
    if not found:
        return
    first = min(one.expires_at for one in found)
    is_critical = first < facts.now + CRITICAL_DAYS * DAY
    yield Finding(
        code=code,
        severity=Severity.CRITICAL if is_critical else Severity.WARNING,
        text=_title(facts, what, first),
        evidence=tuple(_describe(facts, one) for one in found),
        remedies=(fix,),
        subject=tuple(one.fingerprint for one in found),
    )


def _title(facts: ClusterFacts, what: Text, expires_at: float) -> Text:
    if expires_at <= facts.now:
        return say("{what} has expired", what=what)
    return say_count(
        _days_left(facts, expires_at),
        "{what} expires in {count} day",
        "{what} expires in {count} days",
        what=what,
    )


def _days_left(facts: ClusterFacts, expires_at: float) -> int:
    return max(round((expires_at - facts.now) / DAY), 1)


def _describe(facts: ClusterFacts, certificate: Certificate) -> Text:
    name, date = certificate.name, facts.format_date(certificate.expires_at)
    if certificate.expires_at <= facts.now:
        return say("{name}: expired on {date}.", name=name, date=date)
    return say_count(
        _days_left(facts, certificate.expires_at),
        "{name}: expires on {date}, in {count} day.",
        "{name}: expires on {date}, in {count} days.",
        name=name,
        date=date,
    )
