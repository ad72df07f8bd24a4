"""Whether adding an application may turn authentication on to enforce its prefix.

It may only if no client can be running, since authentication would lock that one out.
"""

from clusters.core.auth.clients import Clients, warning
from clusters.core.errors import Problem
from clusters.core.text import Text, say
from clusters.core.tls_state import TlsMode

NOT_ENFORCED = "prefix_not_enforced"


def find_sign_of_clients(clients: Clients, *, has_keys: bool) -> Text | None:
    """Return why the cluster may have clients, or None if it cannot have any."""
    if clients.tls != TlsMode.ON:
        return say("the cluster admits clients without a certificate")
    if clients.had_certificates:
        return say("client certificates were issued earlier")
    if clients.has_supplied_ca or clients.is_adopted:
        return say("its CA may have issued certificates that this panel does not know")
    return say("the cluster has keys") if has_keys else None


def not_enforced_warning(cluster: str, sign_of_clients: Text) -> Problem:
    text = say(
        "Authentication is off, so the prefix would not be enforced: the application "
        "could read and write every key. It is not turned on automatically, because "
        "that could lock out a running client: {why}. Enable authentication first "
        "({enable}), or accept this to prepare the clients before you do.",
        why=sign_of_clients,
        enable=f"etcdpanel auth enable {cluster}",
    )
    return warning(NOT_ENFORCED, text)
