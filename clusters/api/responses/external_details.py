"""Response serializer for the connection to an external cluster."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.external.details import ExternalView


@derived_from(ExternalView)
class ExternalAnswer(Answer):
    """How the panel connects to an external cluster. Secrets are never returned."""

    endpoints = described("The only client URLs that the panel dials.")
    metrics_urls = described("The metrics URL of each endpoint that has one.")
    via = described("The SSH host of the tunnel; otherwise empty.")
    server_name = described(
        "The name expected in the members' certificates; empty: the host of each "
        "endpoint."
    )
    user = described("The etcd user; otherwise empty.")
    has_ca = described("A CA certificate is stored.")
    has_certificate = described("A client certificate and its key are stored.")
    has_password = described("A password is stored.")
    are_credentials_lost = described(
        "The credentials cannot be decrypted: the panel's secret key has changed."
    )
    allows_maintenance = described("Whether maintenance is allowed.")
    allows_key_writes = described("Whether writing keys is allowed.")
