"""What a revocation does to open connections: etcd checks only at the handshake."""

from enum import StrEnum

from clusters.core.errors import Problem, advisory_problem
from clusters.core.text import Text, join_sentences, say

# In the request of a restart that the panel began: the serials that it is for.
RESTART_FOR = "revoked_certificates"
STAY_OPEN = "connections_stay_open"

WILL_RESTART = say(
    "To end open connections, the members restart one at a time, as soon as each has "
    "the revocation list and no other operation runs."
)


class Connections(StrEnum):
    """The state of the connections that a certificate had when it was revoked."""

    # Not revoked, or not by this panel and release
    UNKNOWN = ""
    CLOSING = "closing"
    OPEN = "open"
    CLOSED = "closed"


def offer_restart(cluster: str) -> Text:
    return say(
        "To end them, restart the members ({command}).",
        command=f"etcdpanel cluster restart {cluster}",
    )


def stay_open_warning(cluster: str, reason: Text) -> Problem:
    stay = say("Open connections stay open.")
    text = join_sentences(stay, reason, offer_restart(cluster))
    return advisory_problem("serial", STAY_OPEN, text)
