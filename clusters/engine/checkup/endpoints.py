"""Read an external cluster's settings and certificates, without writing to it."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from clusters.core.advice.evidence import (
    Certificate,
    Evidence,
    find_unsupported_flags,
    parse_flags,
)
from clusters.core.clock import DAY
from clusters.core.etcd.access import Credentials, MemberAccess
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.external.members import member_specs
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import Survey
from clusters.core.quantities import parse_integer
from clusters.engine.checkup.history import CALL_SECONDS, read_history
from clusters.etcd.certificates import system_roots
from clusters.etcd.command_line import read_command_line
from clusters.etcd.connection import Connection, EtcdConnection
from clusters.etcd.external.v2_keys import read_v2_usage
from clusters.etcd.kubernetes import with_kubernetes

# A member logs each client that it rejects, so this is probed rarely.
ANONYMOUS_PROBE_INTERVAL = DAY
_TIMED_OUT = {"endpoint_silent", "endpoint_unreachable"}


def read_evidence(
    settings: ConnectionSettings,
    accesses: Mapping[str, MemberAccess],
    survey: Survey,
    before: Evidence,
    now: float,
) -> Evidence:
    """Return fresh evidence; if no member serves, only the certificates are new."""
    etcd = EtcdConnection(accesses.__getitem__)
    evidence = _with_certificates(before, etcd, settings, survey)
    serving = [
        answer
        for answer in survey.answers
        if answer.report.serves and answer.report.cluster_id == survey.cluster_id
    ]
    if not serving:
        return evidence
    # Only the leader's auto-compaction takes effect.
    chosen = max(serving, key=lambda a: a.report.leader_id == a.report.member_id)
    arguments = read_command_line(accesses[chosen.url], CALL_SECONDS)
    flags = parse_flags(arguments)
    evidence = replace(
        with_kubernetes(evidence, accesses[chosen.url], CALL_SECONDS),
        history=read_history(accesses[chosen.url], before.history, now),
        flags=flags,
        unsupported_flags=find_unsupported_flags(arguments),
        v2=read_v2_usage(accesses, survey, CALL_SECONDS),
        quota=parse_integer(flags.get("quota-backend-bytes", "")) or None,
        has_authentication=any(answer.report.wants_login for answer in serving),
    )
    secure = next((a.url for a in serving if a.url.startswith("https:")), None)
    if secure is None or now - before.anonymous_probe_at < ANONYMOUS_PROBE_INTERVAL:
        return evidence
    is_required = _requires_certificate(accesses[secure])
    return replace(evidence, requires_certificate=is_required, anonymous_probe_at=now)


def _requires_certificate(access: MemberAccess) -> bool | None:
    """Return whether a member that serves the panel refuses an anonymous client."""
    trust = access.credentials.trust
    if trust is None or not trust.cert:
        return False
    credentials = Credentials(trust=replace(trust, cert="", key=""))
    anonymous = EtcdConnection(lambda _: replace(access, credentials=credentials))
    report = anonymous.probe(access.client.url, CALL_SECONDS)
    if report.reachable:
        return False
    return True if report.error == TlsFailure.REFUSED else None


def _with_certificates(
    evidence: Evidence,
    etcd: Connection,
    settings: ConnectionSettings,
    survey: Survey,
) -> Evidence:
    from clusters.pki.chains import find_issuers, split_certificates

    urls = [url for url in settings.endpoints if url.startswith("https:")]
    names = {m.external_url: m.name for m in member_specs(survey.members)}
    problems = {a.url: a.problem.code for a in survey.answers if a.problem}

    def read(url: str) -> str:
        if problems.get(url) in _TIMED_OUT:
            return ""
        return etcd.served_certificate(url, "client", CALL_SECONDS)

    with ThreadPoolExecutor(max(len(urls), 1)) as threads:
        served = dict(zip(urls, threads.map(read, urls), strict=True))
    roots = settings.ca or (system_roots() if urls else "")
    issuers = {url: _describe_all(find_issuers(served[url], roots)) for url in urls}
    servers = {
        url: replace(
            leaf,
            name=names.get(url, url),
            issuers=tuple(ca.fingerprint for ca in issuers[url]),
        )
        for url in urls
        for leaf in _describe_all([served[url]])
    }
    client = split_certificates(settings.certificate)
    # The CAs in the client's own file are reported with its certificate.
    above_client = [
        ca for ca in find_issuers(settings.certificate, settings.ca) if ca not in client
    ]
    in_use = [ca for url in urls for ca in issuers[url]] + _describe_all(above_client)
    return replace(
        evidence,
        server_certificates=tuple(servers.values()),
        client_certificates=tuple(_describe_all(client)),
        authorities=tuple(dict.fromkeys(in_use)) or _longest_lasting(settings.ca),
        unread_endpoints=tuple(url for url in urls if url not in servers),
    )


def _longest_lasting(bundle: str) -> tuple[Certificate, ...]:
    """Return the CA that counts if none is known to be in use."""
    from clusters.pki.chains import split_certificates

    found = _describe_all(split_certificates(bundle))
    return (max(found, key=lambda ca: ca.expires_at),) if found else ()


def _describe_all(pems: Sequence[str]) -> list[Certificate]:
    """Describe the first certificate of each text, if it can be parsed."""
    return list(filter(None, map(_describe, pems)))


def _describe(pem: str) -> Certificate | None:
    from clusters.pki.inspection import describe, list_identities

    try:
        info = describe(pem)
        subject, issuer, _ = list_identities(info.pem)[0]
    except ValueError:
        return None
    return Certificate(
        name=info.label,
        fingerprint=info.fingerprint,
        expires_at=info.not_after.timestamp(),
        subject=subject,
        is_intermediate=subject != issuer,
    )
