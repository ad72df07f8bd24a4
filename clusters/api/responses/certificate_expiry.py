"""Response serializers for a cluster's CAs and member certificates."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer


class AuthorityAnswer(Answer):
    """A client CA and a peer CA that the members trust."""

    generation = IntegerField(help_text="Increases with each CA rotation.")
    is_issuer = BooleanField(help_text="True if it signs the members' certificates.")
    is_supplied = BooleanField(help_text="True if a user supplied the client CA.")
    is_expired = BooleanField()
    common_name = CharField()
    fingerprint = CharField(help_text="SHA-256 of the client CA, hexadecimal.")
    expires_at = DateTimeField()


class MemberCertificateAnswer(Answer):
    """The server certificate that a member was last given."""

    member = CharField()
    status = CharField(help_text="`current`, `pending`, `failing` or `expired`.")
    generation = IntegerField(help_text="Number of the CA that signed it.")
    serial = CharField(help_text="Serial number, hexadecimal.")
    expires_at = DateTimeField()
    renews_at = DateTimeField(
        allow_null=True, help_text="Null if it expires with its CA."
    )
    delivered_at = DateTimeField(allow_null=True)
    confirmed_at = DateTimeField(
        allow_null=True, help_text="When the member was last seen to serve it."
    )
    error = CharField(help_text="Why the last update of its TLS files failed.")


class CertificateExpiryAnswer(Answer):
    """A cluster's CAs and member certificates; empty without TLS."""

    server_names = ListField(
        child=CharField(), help_text="Extra names in the server certificates."
    )
    authorities = AuthorityAnswer(many=True)
    members = MemberCertificateAnswer(many=True)
