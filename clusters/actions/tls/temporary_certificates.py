"""Issue the short-lived client certificate of one etcdctl call."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from django.utils import timezone

from clusters.actions.audit import record
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.actions.tls.client_certificates import find_signer
from clusters.core.auth.state import AuthState
from clusters.core.errors import SpecError
from clusters.core.text import say
from clusters.core.tls.temporary_certificates import (
    DEFAULT_MINUTES,
    default_common_name,
    validate_temporary_request,
)
from clusters.models import AuthObservation, Cluster
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class TemporaryCertificate:
    """A certificate and its key as PEM. `note` warns if etcd will refuse its user."""

    name: str
    serial: str
    expires_at: datetime
    certificate: str
    key: str = field(repr=False)
    note: str


@action(
    "certificate.issue_temporary",
    Policy.CHANGE_MANAGED_CLUSTER,
    cluster="cluster_name",
    target="name",
)
def issue_temporary_certificate(
    actor: Actor, cluster_name: str, *, name: str = "", minutes: int = DEFAULT_MINUTES
) -> TemporaryCertificate:
    """Sign a certificate for `name`, by default the etcd user named after the actor.

    Only the audit log records it, so it is not listed and raises no expiry alert.
    """
    from clusters.pki.certificates import Subject, issue
    from clusters.pki.inspection import describe

    cluster = find_cluster(cluster_name)
    name = name or default_common_name(actor.user.get_username() if actor.user else "")
    if problems := tuple(validate_temporary_request(name, minutes)):
        raise SpecError(problems)
    subject, lifetime = Subject(common_name=name), timedelta(minutes=minutes)
    pair = issue(find_signer(cluster), subject, timezone.now(), lifetime)
    leaf = describe(pair.certificate)
    details = {"serial": leaf.serial, "expires_at": leaf.not_after.isoformat()}
    record(actor, cluster=cluster, target=name, new=details)
    return TemporaryCertificate(
        name=name,
        serial=leaf.serial,
        expires_at=leaf.not_after,
        certificate=pair.certificate,
        key=pair.key,
        note=_describe_missing_access(cluster, name),
    )


def _describe_missing_access(cluster: Cluster, name: str) -> str:
    known = AuthObservation.objects.filter(cluster=cluster).first()
    state = AuthState.from_json(known.state) if known else AuthState()
    if not state.enabled or state.has_access(name):
        return ""
    text = say(
        "Authentication is on, and the etcd user {user} had no permissions when the "
        "panel last checked. Give it a role with etcdpanel etcd-user add or etcdpanel "
        "etcd-user grant-role, or choose another user with --as.",
        user=name,
    )
    return translate(text)
