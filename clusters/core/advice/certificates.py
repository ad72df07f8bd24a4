"""Judge a cluster's certificates. Times are Unix timestamps."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf

from clusters.core.advice.evidence import Certificate, Evidence
from clusters.core.clock import DAY, format_time
from clusters.core.cluster_finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.health import unknown_cas
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count
from clusters.core.tls.expiry import (
    CA_NOTICE_FACTOR,
    CRITICAL_DAYS,
    NOTICE_DAYS,
    RENEWAL_DAYS,
)

SERVER, CLIENT = "server_certificate_expiring", "client_certificate_expiring"
# For each code, the certificates that it is about, and its label.
CODES = {
    "ca_expired": ("ca", say("CA expired")),
    "ca_expiring": ("ca", say("CA expiring")),
    SERVER: ("members", say("server certificate expiring")),
    "renewal_failed": ("members", say("renewal failed")),
    "renewal_overdue": ("members", say("renewal overdue")),
    "tls_files_overdue": ("members", say("TLS files overdue")),
    unknown_cas.INCOMPLETE: ("clients", say("unknown CA trusted")),
    CLIENT: ("clients", say("client certificate expiring")),
}
_DELIVERY_GRACE = 60
# A single failure may only have met a member that an operation was recreating.
_MIN_FAILURES = 2
_MAX_NAMES = 5


@dataclass(frozen=True, kw_only=True, slots=True)
class Delivery(Certificate):
    """A managed member's certificate, and the attempts to update its TLS files."""

    pending_since: float = inf
    failures: int = 0
    why: Text = NOTHING
    advice: Text = NOTHING
    trusts_unknown_ca: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class CertificateFacts:
    """The certificates in use. `issued` are the panel's for clients, earliest first."""

    name: str
    now: float
    evidence: Evidence
    is_managed: bool = False
    is_rotating: bool = False
    deliveries: Sequence[Delivery] = ()
    issued: Sequence[Certificate] = ()


def expires_soon(
    at: float, now: float, days: float = NOTICE_DAYS, *, is_ca: bool = False
) -> bool:
    return at < now + days * DAY * (CA_NOTICE_FACTOR if is_ca else 1)


def judge_certificates(
    facts: CertificateFacts, days: float = NOTICE_DAYS
) -> Iterator[Finding]:
    """Yield the findings for a notice period of `days`."""

    def due(found: Sequence[Certificate], *, is_ca: bool = False) -> list[Certificate]:
        return [
            c for c in found if expires_soon(c.expires_at, facts.now, days, is_ca=is_ca)
        ]

    evidence = facts.evidence
    if found := due(evidence.authorities, is_ca=True):
        yield _authorities(facts, found)
    # A certificate that expires with its CA cannot be renewed.
    limit = min((ca.expires_at for ca in evidence.authorities), default=inf)
    renewable = [one for one in facts.deliveries if one.expires_at < limit]
    if unrenewed := [one for one in renewable if _is_unrenewed(one, facts.now)]:
        yield _unrenewed(facts, unrenewed)
    elif found := due((*evidence.server_certificates, *renewable)):
        what = _describe(facts, say("A server certificate"), found)
        yield _finding(facts, SERVER, what, _server_remedy(facts), found)
    others = (one for one in facts.deliveries if one not in unrenewed)
    if late := [one for one in others if _is_late(one, facts.now)]:
        yield _late_files(facts, late)
    yield from _unknown_ca(facts)
    if found := due(facts.issued):
        yield _issued(facts, found)
    if found := due(evidence.client_certificates):
        what = _describe(
            facts,
            say("The panel's client certificate").or_standalone(
                say("Your client certificate")
            ),
            found,
        )
        do = say(
            "Get a new client certificate and change the connection. Without it, "
            "health checks and backups stop."
        ).or_standalone(
            say(
                "Replace the files of --cert and --key, for every client that uses "
                "them."
            )
        )
        remedy = Remedy(text=do, kind=RemedyKind.CHANGE_CONNECTION)
        yield _finding(facts, CLIENT, what, remedy, found)


def _finding(
    facts: CertificateFacts,
    code: str,
    what: Text,
    remedy: Remedy,
    found: Sequence[Certificate],
) -> Finding:
    first = min((one.expires_at for one in found), default=inf)
    is_critical = expires_soon(first, facts.now, CRITICAL_DAYS)
    return Finding(
        code=code,
        label=CODES[code][1],
        severity=Severity.CRITICAL if is_critical else Severity.WARNING,
        text=what,
        evidence=tuple(
            say("{name}: valid until {date}.", name=one.name, date=_date([one]))
            for one in found
        ),
        remedies=(remedy,),
        subject=tuple(one.fingerprint for one in found),
        at=first,
    )


def _authorities(facts: CertificateFacts, found: Sequence[Certificate]) -> Finding:
    has_expired = any(ca.expires_at <= facts.now for ca in found)
    code = "ca_expired" if has_expired else "ca_expiring"
    what = _describe(facts, say("A CA"), found)
    if not facts.is_managed:
        return _finding(facts, code, what, Remedy(text=_replace_ca(found)), found)
    do = say("Rotate the CAs, then issue new certificates for all clients.")
    flags = ["at_once"] if has_expired else ["finish"] if facts.is_rotating else []
    if has_expired:
        what = say(
            "The cluster's CA expired on {date}. Members refuse all new connections, "
            "including the panel's; open ones continue.",
            date=_date(found),
        )
        do = say("Rotate the CAs at once, then issue new certificates for all clients.")
    elif facts.is_rotating:
        do = say("Finish the CA rotation before then.")
    switches = (f"--{flag.replace('_', '-')}" for flag in flags)
    remedy = panel_remedy(facts.name, do, RemedyKind.ROTATE_CA, *switches)
    return _finding(facts, code, what, replace(remedy, flags=tuple(flags)), found)


def _replace_ca(expiring: Sequence[Certificate]) -> Text:
    if all(ca.is_intermediate for ca in expiring):
        return say(
            "Renew the intermediate CA, and replace it in each member's --cert-file "
            "and in every CA file that has it. If it gets a new key, replace the "
            "certificates that it signed too. Then change the connection if its files "
            "have the old one."
        ).or_standalone(
            say(
                "Renew the intermediate CA in each member's --cert-file and in every "
                "CA file. If it gets a new key, replace the certificates that it "
                "signed too."
            )
        )
    return say(
        "Add a new CA to the file of --trusted-ca-file, replace all certificates, then "
        "change the connection."
    ).or_standalone(
        say(
            "Add a new CA to the files of --trusted-ca-file and of all clients, then "
            "replace all certificates."
        )
    )


def _server_remedy(facts: CertificateFacts) -> Remedy:
    if facts.is_managed:  # only with a notice period that begins before the renewal
        do = say("The panel renews it {count} days before then.", count=RENEWAL_DAYS)
        return panel_remedy(facts.name, do, RemedyKind.SHOW_CERTIFICATES)
    do = say("Replace the files of --cert-file and --key-file on each member.")
    kubeadm = say(
        "With kubeadm, run `kubeadm certs renew all` and restart the control plane."
    )
    may_apply = facts.evidence.has_kubernetes is not False
    return Remedy(text=join_sentences(do, kubeadm) if may_apply else do)


def _is_late(one: Delivery, now: float) -> bool:
    is_failing = one.failures >= _MIN_FAILURES
    return one.pending_since < (inf if is_failing else now - _DELIVERY_GRACE)


def _is_unrenewed(one: Delivery, now: float) -> bool:
    grace_days = 0 if _is_late(one, now) else 1
    return expires_soon(one.expires_at, now, RENEWAL_DAYS - grace_days)


def _unrenewed(facts: CertificateFacts, found: Sequence[Delivery]) -> Finding:
    what = say(
        "The certificates of {names} have not been renewed; the first is valid until "
        "{date}.",
        names=_names(found),
        date=_date(found),
    )
    cause, remedy = _explain(facts, found)
    code = "renewal_failed" if cause else "renewal_overdue"
    return replace(_finding(facts, code, what, remedy, found), cause=cause)


def _late_files(facts: CertificateFacts, found: Sequence[Delivery]) -> Finding:
    what = say(
        "The current TLS files have not reached {names}. Until they do, a certificate "
        "that was just revoked is accepted there, and new server names are not served.",
        names=_names(found),
    )
    cause, remedy = _explain(facts, found)
    return replace(_finding(facts, "tls_files_overdue", what, remedy, ()), cause=cause)


def _unknown_ca(facts: CertificateFacts) -> Iterator[Finding]:
    if not (found := [one for one in facts.deliveries if one.trusts_unknown_ca]):
        return
    what = unknown_cas.describe_incomplete(_names(found))
    do = unknown_cas.INCOMPLETE_ADVICE
    remedy = panel_remedy(facts.name, do, RemedyKind.SHOW_CERTIFICATES)
    yield _finding(facts, unknown_cas.INCOMPLETE, what, remedy, ())


def _explain(facts: CertificateFacts, found: Sequence[Delivery]) -> tuple[Text, Remedy]:
    """Return the first recorded cause, and its remedy."""
    cause, do = NOTHING, say("Check that the panel's worker is running.")
    if failed := next((one for one in found if one.why), None):
        cause = say("{name}: {why}", name=failed.name, why=failed.why)
        do = join_sentences(failed.advice, say("The panel keeps trying."))
    return cause, panel_remedy(facts.name, do, RemedyKind.SHOW_CERTIFICATES)


def _issued(facts: CertificateFacts, found: Sequence[Certificate]) -> Finding:
    """Never critical, since the panel cannot tell whether a client still uses one."""
    what = _describe(facts, say("A client certificate"), found)
    do = say(
        "Issue a new certificate with the same name and give it to the client, or "
        "revoke the old one if it is no longer used."
    )
    remedy = panel_remedy(facts.name, do, RemedyKind.LIST_CERTIFICATES)
    subject = len({one.name for one in found}), _names(found), _date(found)
    finding = _finding(facts, CLIENT, what, remedy, found)
    return replace(finding, severity=Severity.WARNING, subject=subject)


def _describe(
    facts: CertificateFacts, kind: Text, found: Sequence[Certificate]
) -> Text:
    left = min(one.expires_at for one in found) - facts.now
    what = say("{what} ({names})", what=kind, names=_names(found))
    if left <= 0:
        return say("{what} expired on {date}.", what=what, date=_date(found))
    return say_count(
        max(round(left / DAY), 1),
        "{what} expires in {count} day, on {date}.",
        "{what} expires in {count} days, on {date}.",
        what=what,
        date=_date(found),
    )


def _names(found: Sequence[Certificate]) -> str:
    names = list(dict.fromkeys(one.name for one in found))
    return ", ".join(names[:_MAX_NAMES]) + (", …" if names[_MAX_NAMES:] else "")


def _date(found: Sequence[Certificate]) -> str:
    first = format_time(min(one.expires_at for one in found))
    return f"{first.rpartition(':')[0]} UTC"
