"""What the panel says when a cluster's members use CAs that it has no record of."""

from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary
from clusters.core.text import Text, say

CODE = "ca_unknown"
CAUSE = say(
    "The members serve certificates of a CA that the panel has no record of. Its "
    "database may be older than the last CA rotation. The panel cannot check the "
    "cluster, and does not repair or change it: a member with the old CAs would be cut "
    "off."
)
ADVICE = say("Restore a newer backup of the panel, or replace the CAs at once.")
ADVICE_IF_OUTDATED = say(
    "Restore a newer backup of the panel. If there is none, adopt the running members, "
    "then replace the CAs at once: the data stays, and every client needs a new "
    "certificate."
)
# Members also trust such a CA, but still serve certificates of a known one.
INCOMPLETE = "ca_keys_incomplete"
INCOMPLETE_ADVICE = say(
    "Restore a newer backup of the panel. If there is none, issue new certificates to "
    "the clients that got one during that rotation, then restart these members."
)


def describe_incomplete(members: str) -> Text:
    return say(
        "An unfinished CA rotation added a CA to {members} that the panel has no "
        "record of. A member refuses that CA's client certificates once the panel "
        "restarts it.",
        members=members,
    )


def choose_advice(*, is_outdated: bool) -> Text:
    """Return the way out; an outdated definition blocks the replacement of the CAs."""
    return ADVICE_IF_OUTDATED if is_outdated else ADVICE


def summarize(*, is_outdated: bool) -> HealthSummary:
    advice = choose_advice(is_outdated=is_outdated)
    return HealthSummary(state=ClusterState.UNKNOWN, what=CAUSE, do=advice, code=CODE)
