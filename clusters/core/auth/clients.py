"""The known clients of a cluster, and which of them authentication would refuse."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import Problem
from clusters.core.text import Text, say
from clusters.core.tls.temporary_certificates import LOCAL_NAME
from clusters.core.tls_state import TlsMode

_MAX_LISTED = 20


@dataclass(frozen=True, kw_only=True, slots=True)
class Clients:
    """How a cluster's clients connect.

    `names` and `gateway_names` are those of its valid certificates with and without a
    common name. `had_certificates` includes revoked and expired ones, whose connections
    may still be open. `panel_user` is the user of the panel's stored credentials.
    `shares_local_name` means that a client may be connected as the panel's local user.
    """

    tls: TlsMode
    cluster: str = ""
    names: tuple[str, ...] = ()
    gateway_names: tuple[str, ...] = ()
    had_certificates: bool = False
    shares_local_name: bool = False
    has_supplied_ca: bool = False
    is_adopted: bool = False
    panel_user: str = ""

    def without_access(self, state: AuthState) -> tuple[str, ...]:
        """Return the certificate names that are no user, or one with no permission."""
        return tuple(name for name in self.names if not state.has_access(name))

    def may_use_passwords(self, state: AuthState) -> bool:
        """Return False if each user has a certificate, and each certificate a user."""
        own = {ROOT, LOCAL_NAME, self.panel_user}
        without_certificate = state.users.keys() - {*own, *self.names}
        return bool(
            self.tls != TlsMode.ON
            or self.has_supplied_ca
            or self.gateway_names
            or without_certificate
            or self.without_access(state)
        )


def enabling_warnings(clients: Clients, state: AuthState) -> Iterator[Problem]:
    """Yield a warning for each kind of client that enabling would affect."""
    if refused := clients.without_access(state):
        yield refused_certificates_warning(refused)
    if clients.shares_local_name and ROOT in state.users.get(LOCAL_NAME, ()):
        text = say(
            "The user {name} has the role root, so a client whose certificate has that "
            "name can administer the cluster, even on a connection from before it was "
            "revoked or expired. To prevent that, remove the user ({remove}).",
            name=LOCAL_NAME,
            remove=f"etcdpanel etcd-user remove {clients.cluster} {LOCAL_NAME}",
        )
        yield warning("certificate_becomes_root", text)
    if clients.gateway_names:
        text = say(
            "Clients with these gateway certificates will be refused until they log "
            "in with a user and a password: {names}.",
            names=join_names(clients.gateway_names),
        )
        yield warning("gateway_needs_password", text)
    if refused or clients.gateway_names:
        text = say(
            "Go clients that are already connected with a password, and whose "
            "certificate does not name a user, get “permission denied” until they "
            "restart."
        )
        yield warning("go_clients_must_restart", text)
    if clients.has_supplied_ca:
        text = say(
            "The panel does not know certificates that your CA issued elsewhere. They "
            "will be refused unless their common name is a user with a role."
        )
        yield warning("unknown_certificates", text)
    if clients.tls != TlsMode.ON:
        text = say(
            "Every client that connects over http without a user and a password will "
            "be refused. The panel cannot tell which clients these are."
        )
        yield warning("anonymous_clients_refused", text)
        text = say(
            "Over http, passwords and tokens travel in clear text. Enable TLS to "
            "protect them."
        )
        yield warning("passwords_in_clear_text", text)


def gateway_warning(cluster: str, tls: TlsMode) -> Problem:
    """Warn about HTTP clients, which the panel cannot tell from the others."""
    text = say(
        "With authentication on, clients of etcd's HTTP gateway, such as curl, Patroni "
        "and APISIX, are refused even if their certificate is named after a user, and "
        "Patroni loses its leader. Each needs a gateway certificate ({issue}) and a "
        "user with a password ({add}).",
        issue=f"etcdpanel certificate issue {cluster} NAME --for-gateway",
        add=f"etcdpanel etcd-user add {cluster} NAME --role ROLE",
    )
    if tls == TlsMode.OFF:
        text = say(
            "With authentication on, clients of etcd's HTTP gateway, such as curl, "
            "Patroni and APISIX, are refused until they log in, and Patroni loses its "
            "leader. Each needs a user with a password ({add}).",
            add=f"etcdpanel etcd-user add {cluster} NAME --role ROLE",
        )
    return warning("gateway_clients_refused", text)


def refused_certificates_warning(names: Sequence[str]) -> Problem:
    text = say(
        "Clients with these certificates will be refused, because the name is not a "
        "user or the user has no permissions: {names}.",
        names=join_names(names),
    )
    return warning("certificates_refused", text)


def no_root_password_warning() -> Problem:
    text = say(
        "The user root will have no password, so only this panel can administer the "
        "cluster. Deleting the cluster deletes the panel's password too, although its "
        "snapshots need one. Set a root password to keep access."
    )
    return warning("no_root_password", text)


def disabling_warning(clients: Clients) -> Problem:
    text = say("Anyone who can reach the cluster can then read and write every key.")
    if clients.tls == TlsMode.ON:
        text = say(
            "Anyone with a client certificate can then read and write every key."
        )
    then = say(
        "Remove the passwords from clients: some fail with “authentication is not "
        "enabled” when they log in."
    )
    text = say("{first} {then}", first=text, then=then)
    return warning("disables_authentication", text)


def warning(code: str, text: Text) -> Problem:
    return Problem(field="accept", code=code, text=text, can_accept=True)


def advisory_warning(code: str, text: Text) -> Problem:
    return replace(warning(code, text), is_advisory=True)


def join_names(names: Sequence[str]) -> str:
    rest = len(names) - _MAX_LISTED
    return ", ".join(names[:_MAX_LISTED]) + (f", … (+{rest})" if rest > 0 else "")
