"""The sentences that accompany several snippets."""

from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.core.tls.snippets.target import Target

_GATEWAY = say(
    "With authentication on, this needs a gateway certificate and a user with a "
    "password."
)
_BEFORE_LOGIN = say(
    "This stops working when authentication is enabled, unless you first follow the "
    "steps on the page that enables it."
)
_PREFER_CERTIFICATES = say(
    "Prefer TLS with client certificates: without TLS, the password travels "
    "unencrypted, and clients must log in again whenever a member restarts."
)


def variables_advice(target: Target) -> Text:
    """Name the variables that a login reads."""
    if target.user:
        return say(
            "Set the variable ETCD_PASSWORD to the password of {user} first.",
            user=target.user,
        )
    return say("Set the variables ETCD_USER and ETCD_PASSWORD first.")


def library_advice(target: Target) -> Text:
    """Return the help for a program that uses a gRPC library."""
    if not target.needs_password:
        return NOTHING
    return join_sentences(variables_advice(target), _PREFER_CERTIFICATES)


def gateway_advice(target: Target) -> Text:
    """Say what authentication means for a client of the HTTP gateway."""
    if not target.wants_login:
        return _BEFORE_LOGIN
    return _GATEWAY if target.has_tls else NOTHING
