"""Response serializers for client certificates."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
)

from clusters.api.responses.base import Answer


class CertificateAnswer(Answer):
    """A client certificate."""

    serial = CharField(help_text="Serial number, hexadecimal.")
    name = CharField()
    for_gateway = BooleanField(help_text="True if it has no common name.")
    status = CharField(
        help_text="`valid`, `expired`, `revoked`, or `untrusted` after a CA rotation."
    )
    generation = IntegerField(help_text="Number of the CA that signed it.")
    expires_at = DateTimeField()
    created_at = DateTimeField()
    created_by = CharField()
    revoked_at = DateTimeField(allow_null=True)
    revoked_by = CharField()


class CaAnswer(Answer):
    """The certificates that clients verify the members with."""

    ca = CharField(help_text="CA certificates as PEM: the file `ca.crt`.")


class IssuedCertificateAnswer(CertificateAnswer, CaAnswer):
    """A new client certificate with its key."""

    certificate = CharField(help_text="The certificate as PEM: the file `client.crt`.")
    key = CharField(
        help_text="The private key as PEM: the file `client.key`. It is not stored, "
        "and never returned again."
    )
