"""The statement in a plan about how the new cluster's traffic is protected."""

from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say


def describe_tls(spec: ClusterSpec, *, has_supplied_ca: bool) -> Text:
    """Say how the cluster's traffic is protected."""
    if has_supplied_ca:
        return say(
            "Mutual TLS. Your CA signs the server and client certificates, and every "
            "client certificate that it has signed is accepted. The panel creates the "
            "peer CA."
        )
    if spec.has_certificates:
        return say(
            "Mutual TLS. The panel creates a client CA and a peer CA, and renews the "
            "members' certificates. Each client needs a certificate."
        )
    if spec.is_store:
        return say(
            "A discovery store has no TLS. It holds only the names and addresses of "
            "the members that register."
        )
    return say(
        "No TLS: traffic is not encrypted, and clients need no certificate. You can "
        "turn on TLS now or later."
    )
