"""The next step when something on a host has a name that a cluster needs."""

from clusters.core.observed import ObservedObject
from clusters.core.text import Text, say


def name_conflict_advice(observed: ObservedObject) -> Text:
    """Return the advice; what a panel has created may hold a live cluster's data."""
    if observed.installation:
        return say(
            "Choose another name. It is part of the cluster {cluster}, which may be "
            "in use. If its panel is lost, an admin can run: etcdpanel cluster "
            "take-over {cluster}",
            cluster=observed.cluster,
        )
    return say(
        "Choose another cluster name, or remove it yourself if you no longer need it."
    )
