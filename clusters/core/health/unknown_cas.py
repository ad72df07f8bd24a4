"""What the panel says when a cluster's members use CAs that it has no record of."""

from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary
from clusters.core.text import NOTHING, say

CODE = "ca_unknown"
CAUSE = say(
    "The members serve certificates of a CA that the panel has no record of. Its "
    "database may be older than the last CA rotation. The panel cannot check the "
    "cluster, and does not repair or change it: a member with the old CAs would be cut "
    "off."
)
ADVICE = say("Restore a newer backup of the panel, or replace the CAs at once.")
SUMMARY = HealthSummary(
    state=ClusterState.UNKNOWN, what=CAUSE, why=NOTHING, do=ADVICE, code=CODE
)
