"""Response serializers for client certificates."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.tls.client_certificates import CertificateRow, IssuedCertificate


@derived_from(CertificateRow)
class CertificateAnswer(Answer):
    """A client certificate."""

    serial = described("Serial number, hexadecimal.")
    for_gateway = described("True if it has no common name.")
    status = described(
        "`valid`, `expired`, `revoked`, or `untrusted` after a CA rotation."
    )
    generation = described("Number of the CA that signed it.")
    connections = described(
        "Of a revoked one: `closing` until the panel has restarted the members, `open` "
        "until you do, and then `closed`. Empty if it is not revoked, or not known."
    )


class CaAnswer(Answer):
    """The certificates that clients verify the members with."""

    ca = CharField(help_text="CA certificates as PEM: the file `ca.crt`.")


@derived_from(IssuedCertificate)
class IssuedCertificateAnswer(CertificateAnswer, CaAnswer):
    """A new client certificate with its key."""

    certificate = described("The certificate as PEM: the file `client.crt`.")
    key = described(
        "The private key as PEM: the file `client.key`. It is not stored, and never "
        "returned again."
    )
