"""The requests to adopt running members."""

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import optional_list, optional_text


class AdoptBody(StrictSerializer):
    """The differences to adopt."""

    fingerprint = optional_text(
        "The `outdated.fingerprint` you last read. The request is refused if it has "
        "changed since.",
        max_length=16,
    )


class ClusterTakeoverBody(StrictSerializer):
    """The confirmation of a takeover."""

    confirm = optional_text(
        "The name of the cluster. A dry run needs none.", max_length=100
    )
    panel = optional_text(
        "ID of the panel that created it, if several use this name.", max_length=36
    )
    accept = optional_list("Codes of accepted warnings.")
