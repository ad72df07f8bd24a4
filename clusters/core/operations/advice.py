"""Advice that several failures of operations share.

It is stored with the failure and read later. Whether a member that is down needs a
start, a restart or a replacement can change until then, so the advice points to the
cluster's next step, which is worked out when it is shown.
"""

from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say

# Not "try again": a retry is refused once the repair, a later operation, has succeeded.
REPAIR_FIRST = say(
    "Take the next step that the cluster's page shows, then make this request again."
)
TRY_AGAIN = say(
    "Try again: the new operation starts from the current state, and does only what "
    "is still missing."
)
UNKNOWN_EXIT = say(
    "The panel does not recognize the cause. The last log lines are below. Correct "
    "what they report, then try again."
)
_REACH_MEMBERS = say(
    "Start the members on their machines, or correct the endpoints with “Change the "
    "connection”. Then try again."
)


def with_command(advice: Text, command: str) -> Text:
    """Append the `etcdpanel` command line that belongs to the advice."""
    return say("{advice} Command: {command}", advice=advice, command=command)


def repair_first(spec: ClusterSpec) -> Text:
    """Return the advice for a step that found members down, or an alarm."""
    advice = REPAIR_FIRST if spec.is_managed else _REACH_MEMBERS
    return with_command(advice, f"etcdpanel cluster show {spec.name}")
