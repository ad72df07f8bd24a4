"""The last known users and roles of a cluster, and the log of changes to them."""

from typing import Any, ClassVar

from django.db import models
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.auth.calls import AuthCall, Method
from clusters.core.auth.change import ChangeKind
from clusters.core.auth.clients import Clients
from clusters.core.auth.descriptions import describe_call
from clusters.core.errors import Unavailable
from clusters.core.text import say
from clusters.core.tls.client_certificates import trusted_by_any
from clusters.core.tls.revocation import Connections
from clusters.core.tls.temporary_certificates import LOCAL_NAME
from clusters.core.tls_state import TlsState
from clusters.models.certificate import ClientCertificate
from clusters.models.cluster import Cluster
from clusters.models.operation import ACTIVE_STATES, Operation, Via
from clusters.models.secrets.credentials import LoginLostError

# How releases up to 0.6.0 stored these events, whatever their wording is now
_RELEASED_PASSWORD_EVENTS = (
    "Add the user {user} with a password",
    "Change the password of {user}",
)


class AuthObservation(models.Model):
    """A `core.auth.state.AuthState`, shown while etcd cannot be asked.

    No change is ever decided on it.
    """

    cluster = models.OneToOneField(
        Cluster, on_delete=models.CASCADE, related_name="auth_observation"
    )
    state = models.JSONField()
    seen_at = models.DateTimeField()

    class Meta:
        default_permissions = ()

    def __str__(self) -> str:
        return str(self.cluster_id)


class AuthEvent(models.Model):
    """One call that changed users or roles; stored before the call is made.

    Unless it `is_confirmed`, etcd's answer never arrived.
    """

    cluster = models.ForeignKey(
        Cluster, on_delete=models.CASCADE, related_name="auth_events"
    )
    text = models.JSONField()
    actor_name = models.CharField(max_length=150)
    via = models.CharField(max_length=10, choices=Via.choices)
    is_confirmed = models.BooleanField(default=False)
    at = models.DateTimeField(db_default=Now())

    class Meta:
        ordering: ClassVar = ["-pk"]
        default_permissions = ()

    def __str__(self) -> str:
        return f"{self.cluster_id} #{self.pk}"

    @staticmethod
    def describe(call: AuthCall) -> dict[str, Any]:
        """Return the `text` of a call, with the user whose password it sets.

        `models.auth_history` reads the keys `added` and `owed`.
        """
        is_added = call.method == Method.ADD_USER and call.password
        is_set = is_added or call.method == Method.CHANGE_PASSWORD
        user = call.user if is_set else ""
        text = describe_call(call).as_json() | {"password_of": user}
        if call.method == Method.ADD_USER:
            text["added"] = call.user
        if call.restores is not None:
            text["owed"] = {"user": call.user, "roles": list(call.restores)}
        return text

    @property
    def password_of(self) -> str:
        """The user who got a password, or ""."""
        if "password_of" in self.text:
            return str(self.text["password_of"])
        is_set = self.text["text"] in _RELEASED_PASSWORD_EVENTS
        return str(self.text["params"]["user"]) if is_set else ""


def known_clients(cluster: Cluster) -> Clients:
    """Return the cluster's valid client certificates and the panel's own user."""
    tls = TlsState.from_json(cluster.tls)
    issued = ClientCertificate.objects.filter(authority__cluster=cluster)
    valid = issued.filter(
        authority__generation__in=tls.trusted,
        revoked_at=None,
        expires_at__gt=timezone.now(),
    )
    rows = sorted(set(valid.values_list("name", "for_gateway")))
    # etcd checks a certificate only at the handshake, so invalid ones count too.
    local = issued.filter(name=LOCAL_NAME, for_gateway=False)
    connected = local.exclude(connections=Connections.CLOSED)
    generations = set(connected.values_list("authority__generation", flat=True))
    supplied = cluster.authorities.filter(generation__in=tls.trusted, is_supplied=True)
    try:
        login = cluster.login
    except LoginLostError:
        login = None
    return Clients(
        tls=tls.mode,
        cluster=cluster.name,
        names=tuple(name for name, for_gateway in rows if not for_gateway),
        gateway_names=tuple(name for name, for_gateway in rows if for_gateway),
        had_certificates=bool(rows) or issued.exists(),
        shares_local_name=bool(
            generations and generations & trusted_by_any(cluster.to_spec())
        ),
        has_supplied_ca=supplied.exists(),
        is_adopted=bool(cluster.adopted),
        panel_user=login.user if login else "",
    )


def blocking_operation(cluster: Cluster, kind: ChangeKind) -> Operation | None:
    """Return the active operation that rules out this kind of change, if any.

    Users can change during anything that keeps the data, such as a paused upgrade.
    Turning authentication on or off changes how an operation must connect, which only
    automatic ones can afford: they run again.
    """
    active = cluster.operations.filter(state__in=ACTIVE_STATES).first()
    if active is None or active.rules.pauses_health_checks:
        return active
    is_automatic = active.via == Via.PANEL and active.rules.is_preemptible
    is_switch = kind in {ChangeKind.ENABLE, ChangeKind.DISABLE}
    return active if is_switch and not (is_automatic or active.is_drill) else None


def unconfirmed_error() -> Unavailable:
    return Unavailable(
        say("The change was not confirmed in time. It may be partly or fully applied."),
        code="auth_unconfirmed",
        advice=say("Check the users and roles, then repeat what is missing."),
    )
