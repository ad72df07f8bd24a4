"""What the panel says and allows when it cannot decrypt a cluster's TLS keys."""

from collections.abc import Sequence

from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary
from clusters.core.text import NOTHING, say

CODE = "secret_key_lost"
CAUSE = say(
    "The panel cannot decrypt this cluster's TLS keys because its secret key has "
    "changed. Running members keep serving their clients, but the panel cannot check, "
    "repair, back up or change the cluster."
)
ADVICE = say(
    "Add the previous key to ETCDPANEL_SECRET_KEY_FALLBACKS and restart the panel. If "
    "that key is gone, replace the CAs at once on the Security tab: the data stays, "
    "and every client needs a new certificate."
)
MEMBER_CAUSE = say("The panel cannot check this member without the TLS keys.")

# These operations neither connect to the members nor sign with the stored keys.
_NEED_NO_KEYS = frozenset({"delete", "disconnect", "clean_up", "prove", "replace_ca"})


def needs_keys(kind: str) -> bool:
    return kind not in _NEED_NO_KEYS


def summarize(not_running: Sequence[str]) -> HealthSummary:
    """Summarize a cluster of which only the hosts' reports are known."""
    stopped = say("Not running: {names}.", names=", ".join(not_running))
    return HealthSummary(
        state=ClusterState.UNKNOWN,
        what=CAUSE,
        why=stopped if not_running else NOTHING,
        do=ADVICE,
        code=CODE,
    )
