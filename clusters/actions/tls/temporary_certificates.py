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
    LOCAL_NAME,
    default_common_name,
    validate_temporary_request,
)
from clusters.queries.authentication import last_known_auth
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
    """Sign a certificate for `name`, by default the actor's etcd user.

    Only the audit log records it, so it is not listed and raises no expiry alert.
    """
    from clusters.pki.certificates import Subject, issue
    from clusters.pki.inspection import describe

    cluster = find_cluster(cluster_name)
    state, _seen_at = last_known_auth(cluster_name) or (AuthState(), None)
    name = name or _choose_user(actor, state)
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
        note=_describe_missing_access(state, name),
    )


def _choose_user(actor: Actor, state: AuthState) -> str:
    """Return the user named after the actor, or the shared one in its absence."""
    own = default_common_name(actor.user.get_username() if actor.user else "")
    is_shared = state.enabled and own not in state.users and LOCAL_NAME in state.users
    return LOCAL_NAME if is_shared else own


def _describe_missing_access(state: AuthState, name: str) -> str:
    if not state.enabled or state.has_access(name):
        return ""
    text = say(
        "Authentication is on, and the etcd user {user} had no permissions when the "
        "panel last checked. Give it a role with etcdpanel etcd-user add or etcdpanel "
        "etcd-user grant-role, or choose another user with --as.",
        user=name,
    )
    return translate(text)
