"""Response serializer for the connection to an external cluster."""

from rest_framework.serializers import BooleanField, CharField, ListField

from clusters.api.responses.base import Answer


class ExternalAnswer(Answer):
    """How the panel connects to an external cluster. Secrets are never returned."""

    endpoints = ListField(
        child=CharField(), help_text="The only URLs that the panel dials."
    )
    via = CharField(help_text="The SSH host of the tunnel; otherwise empty.")
    server_name = CharField(
        help_text="The name expected in the members' certificates; empty: the host of "
        "each endpoint."
    )
    user = CharField(help_text="The etcd user; otherwise empty.")
    has_ca = BooleanField(help_text="A CA certificate is stored.")
    has_certificate = BooleanField(
        help_text="A client certificate and its key are stored."
    )
    has_password = BooleanField(help_text="A password is stored.")
    are_credentials_lost = BooleanField(
        help_text="The credentials cannot be decrypted: the panel's secret key has "
        "changed."
    )
    allows_maintenance = BooleanField(help_text="Whether maintenance is allowed.")
    allows_key_writes = BooleanField(help_text="Whether writing keys is allowed.")
