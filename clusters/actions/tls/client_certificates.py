"""Issue and revoke client certificates."""

from dataclasses import asdict
from datetime import timedelta
from typing import TYPE_CHECKING

from django.db import transaction
from django.utils import timezone

from clusters.actions.audit import record
from clusters.actions.authentication import read_unknown_auth
from clusters.actions.lookup import cluster_not_found_error, find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.actions.tls.delivery import request_delivery
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import ConflictError, SpecError, field_error
from clusters.core.text import NOTHING, say
from clusters.core.tls.client_certificates import (
    DEFAULT_DAYS,
    MAX_CERTIFICATES,
    issuing_generation,
    trusted_by_any,
    validate_request,
)
from clusters.core.tls.revocation import Connections, stay_open_warning
from clusters.core.tls.temporary_certificates import LOCAL_NAME
from clusters.models import CertificateAuthority, ClientCertificate, Cluster
from clusters.models.certificate import TlsKeysLostError
from clusters.models.tls.authorities import signing_pair
from clusters.queries.advisory import report_advisory
from clusters.queries.authentication import is_auth_enabled, last_known_auth
from clusters.queries.health.superseded import find_revocation_warning
from clusters.queries.members.revocation_restart import explain_no_restart
from clusters.queries.tls.certificate_access import find_certificate_warnings
from clusters.queries.tls.client_certificates import (
    IssuedCertificate,
    build_row,
    ca_bundle,
    find_certificate,
    tls_not_enabled_error,
)

if TYPE_CHECKING:
    from clusters.pki.certificates import KeyPair

_ISSUE = "certificate.issue"


@action(_ISSUE, Policy.CHANGE_MANAGED_CLUSTER, cluster="cluster_name", target="name")
def issue_certificate(
    actor: Actor,
    cluster_name: str,
    *,
    name: str,
    for_gateway: bool = False,
    days: int = DEFAULT_DAYS,
) -> IssuedCertificate:
    """Sign a certificate for a new key, and warn if etcd would allow it nothing.

    It expires after `days`, or with its CA if that is earlier.
    """
    cluster, name = find_cluster(cluster_name), name.strip()
    if problems := tuple(validate_request(name, days)):
        raise SpecError(problems)
    require_issuer(cluster)
    # The last known state: issuing must work without a worker or a quorum.
    read_unknown_auth(actor, cluster_name)
    _refuse_panel_user(cluster_name, "" if for_gateway else name)
    if is_auth_enabled(cluster_name):
        report_advisory(
            find_certificate_warnings(cluster_name, name, for_gateway=for_gateway)
        )
    return sign_certificate(
        actor, cluster_name, name, for_gateway=for_gateway, days=days
    )


def _refuse_panel_user(cluster_name: str, name: str) -> None:
    state, _seen_at = last_known_auth(cluster_name) or (AuthState(), None)
    if name == LOCAL_NAME and ROOT in state.users.get(name, ()):
        text = say("The name {name} is reserved for the panel's own user.", name=name)
        raise field_error("name", "name_reserved", text)


def sign_certificate(
    actor: Actor, cluster_name: str, name: str, *, for_gateway: bool, days: int
) -> IssuedCertificate:
    """Sign and store the certificate of a valid request, but not its key."""
    from clusters.pki.certificates import Subject, issue
    from clusters.pki.inspection import describe

    with transaction.atomic():
        cluster = Cluster.objects.select_for_update().filter(name=cluster_name).first()
        if cluster is None:
            raise cluster_not_found_error(cluster_name)
        authority, signer = require_issuer(cluster)
        subject = Subject(common_name="" if for_gateway else name)
        pair = issue(signer, subject, timezone.now(), timedelta(days=days))
        leaf = describe(pair.certificate)
        row = ClientCertificate.objects.create(
            authority=authority,
            name=name,
            for_gateway=for_gateway,
            serial=leaf.serial,
            certificate=pair.certificate,
            expires_at=leaf.not_after,
            created_by=actor.name,
        )
        new = {
            "serial": row.serial,
            "expires_at": row.expires_at,
            "for_gateway": for_gateway,
        }
        record(actor, _ISSUE, target=name, cluster=cluster, new=new)
        return IssuedCertificate(
            **asdict(build_row(row, trusted_by_any(cluster.to_spec()))),
            ca=ca_bundle(cluster_name),
            certificate=pair.certificate,
            key=pair.key,
        )


@action(
    "certificate.revoke",
    Policy.CHANGE_MANAGED_CLUSTER,
    cluster="cluster_name",
    target="serial",
)
def revoke_certificate(
    actor: Actor,
    cluster_name: str,
    serial: str,
    *,
    no_restart: bool = False,
    is_unused: bool = False,
) -> None:
    """Add a certificate to the members' revocation list, unless it is on it.

    A rolling restart then ends its open connections, or an advisory warning says why
    not: a revocation never waits, not even for an acceptance. The key of one that
    `is_unused` has reached no client.
    """
    cluster = find_cluster(cluster_name)
    row = find_certificate(cluster, serial)
    connections, reason = Connections.OPEN, NOTHING
    if is_unused or cluster.to_spec().is_stopped:
        connections = Connections.CLOSED
    elif not no_restart and not (reason := explain_no_restart(cluster_name, serial)):
        connections = Connections.CLOSING
    with transaction.atomic():
        rows = ClientCertificate.objects.filter(pk=row.pk)
        if rows.filter(revoked_at=None).update(
            revoked_at=timezone.now(), revoked_by=actor.name, connections=connections
        ):
            request_delivery(cluster)
            new = {"serial": row.serial}
            record(actor, target=row.name, cluster=cluster, new=new)
    if rows.filter(connections__in=(Connections.OPEN, Connections.UNKNOWN)).exists():
        report_advisory([stay_open_warning(cluster_name, reason)])
    if warning := find_revocation_warning(cluster_name):
        report_advisory([warning])


def require_issuer(cluster: Cluster) -> tuple[CertificateAuthority, KeyPair]:
    """Return the CA for one more certificate, and its key; else raise ConflictError."""
    spec = cluster.to_spec()
    authority = _find_issuer(cluster, issuing_generation(spec))
    _require_below_limit(cluster, trusted_by_any(spec))
    return authority, _signer(authority)


def find_signer(cluster: Cluster) -> KeyPair:
    """Return the client CA that all members trust; ConflictError if it cannot sign."""
    return _signer(_find_issuer(cluster, issuing_generation(cluster.to_spec())))


def _find_issuer(cluster: Cluster, generation: int | None) -> CertificateAuthority:
    authority = cluster.authorities.filter(generation=generation or 0).first()
    if authority is None:
        raise tls_not_enabled_error(cluster.name)
    if authority.expires_at <= timezone.now():
        raise ConflictError(
            say("The CA of {name} has expired.", name=cluster.name),
            code="ca_expired",
            advice=say("Rotate the CAs on the Security tab."),
        )
    return authority


def _signer(authority: CertificateAuthority) -> KeyPair:
    try:
        return signing_pair(authority, "client")
    except TlsKeysLostError as error:
        raise ConflictError(error.text, code=error.code, advice=error.advice) from error


def _require_below_limit(cluster: Cluster, trusted: frozenset[int]) -> None:
    valid = ClientCertificate.objects.filter(
        authority__cluster=cluster,
        authority__generation__in=trusted,
        revoked_at=None,
        expires_at__gt=timezone.now(),
    )
    if valid.count() >= MAX_CERTIFICATES:
        raise ConflictError(
            say(
                "{name} has {most} valid client certificates, which is the limit.",
                name=cluster.name,
                most=MAX_CERTIFICATES,
            ),
            code="too_many_certificates",
            advice=say("Revoke those that are no longer used."),
        )
