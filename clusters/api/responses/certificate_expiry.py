"""Response serializers for a cluster's CAs and member certificates."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.tls.expiry import (
    AuthorityRow,
    CertificateExpiry,
    MemberCertificateRow,
)


@derived_from(AuthorityRow, exclude=["first_to_expire"])
class AuthorityAnswer(Answer):
    """A client CA and a peer CA that the members trust."""

    generation = described("Increases with each CA rotation.")
    is_issuer = described("True if it signs the members' certificates.")
    is_supplied = described("True if a user supplied the client CA.")
    fingerprint = described("SHA-256 of the client CA, hexadecimal.")


@derived_from(MemberCertificateRow)
class MemberCertificateAnswer(Answer):
    """The server certificate that a member was last given."""

    status = described("`current`, `pending`, `failing` or `expired`.")
    generation = described("Number of the CA that signed it.")
    serial = described("Serial number, hexadecimal.")
    renews_at = described("Null if it expires with its CA.")
    confirmed_at = described("When the member was last seen to serve it.")
    error = described("Why the last update of its TLS files failed.")


@derived_from(CertificateExpiry)
class CertificateExpiryAnswer(Answer):
    """A cluster's CAs and member certificates; empty without TLS."""

    server_names = described("Extra names in the server certificates.")
    authorities = AuthorityAnswer(many=True)
    members = MemberCertificateAnswer(many=True)
