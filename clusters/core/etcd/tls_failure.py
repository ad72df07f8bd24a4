"""The errors of a probe that failed in the TLS handshake."""

from enum import StrEnum


class TlsFailure(StrEnum):
    """Why the panel could not open a connection to a member that is listening."""

    EXPIRED = "member certificate expired"
    NOT_YET_VALID = "member certificate not yet valid"
    UNKNOWN_AUTHORITY = "member certificate from an unknown authority"
    NAME_MISMATCH = "member certificate for another name"
    INVALID = "member certificate invalid"
    REFUSED = "panel certificate refused"
    PORT_IS_HTTP = "port serves http, not https"
    PORT_IS_HTTPS = "port serves https, not http"
