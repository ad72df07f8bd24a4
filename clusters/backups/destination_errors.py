"""Translation of backup destination errors into error codes and advice."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from html import unescape

from obstore import exceptions as obstore_errors

from clusters.backups.machine_identity import IdentitySource, find_identity_source
from clusters.core.audit.redaction import REDACTED, redact_text
from clusters.core.backups.change_log import LOG_DAMAGED
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.backups.sas_tokens import sas_problem
from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import Text, join_sentences, quote, say

UNSUPPORTED, MISSING = "place_unsupported", "copy_missing"
_NOT_PARTIAL = "Received non-partial response when range requested"
# Error codes that mean a bad copy rather than an unreachable destination.
DAMAGED_COPY_CODES = ("copy_altered", "copy_damaged", MISSING)
# Azure deletes in batches, whose errors have the second form.
_STATUS = re.compile(r"(?:status |\()code: (\d{3})")
# Most errors also carry a code: <Code>SignatureDoesNotMatch</Code>.
_CODE = re.compile(r"<Code>([A-Za-z]{1,60})</Code>")
# The reason in an XML error, in the answer to a batch, or for HTTP on Go's TLS port
_REASON = re.compile(
    r"<Message>([^<]{1,2000})</Message>"
    r"|Bulk delete request failed for key \S+: ([^\n]{1,2000}) \(code: \d{3}\)"
    r"|(Client sent an HTTP request to an HTTPS server\.)"
)
# A batch has no error codes. Only snapshots and immutability make a delete conflict.
_IMMUTABLE = re.compile(r"failed for key \S+: (?![^\n]*snapshots)[^\n]*\(code: 409\)")
# A server may repeat a signature or a token.
_TOKEN = re.compile(r"[\w+/=%.~-]{32,}")
_SHOWS_REASON = ("place_failed", "place_refused", "region_wrong", UNSUPPORTED)
_FORBIDDEN, _NOT_FOUND, _FULL = ("401", "403"), "404", "507"
_DEBUG_SUFFIX = re.compile(r"\n\s*Debug source:.*", re.DOTALL)
# The client's errors are nested, and only the innermost one gives the cause.
_CERTIFICATE = re.compile(r"InvalidCertificate\(\s*(\w{1,60})")
_INNERMOST = re.compile(r'(?:message|error): "([^"]{1,200})"')
_NO_SPACE = re.compile(
    "No space left on device|Disk quota exceeded|QuotaExceeded<|storage cap exceeded"
)
_BROKEN_BODY = "request or response body error"
_WRONG_REGION = re.compile(
    "redirect without LOCATION|<Code>(PermanentRedirect|AuthorizationHeaderMalformed"
    "|IllegalLocationConstraintException|InvalidRegion)"
)
_INVALID_NAME = re.compile(
    r'Encountered object with invalid path: (?:Error parsing )?Path "(.*?)"'
    r"(?: contained empty|: Encountered illegal)",
    re.DOTALL,
)
_NOT_S3 = re.compile("invalid list response", re.IGNORECASE)
# Some servers reject an unsupported header with 400 instead of 501.
_UNKNOWN_HEADER = re.compile(
    "not ?implemented|unsupported|not supported", re.IGNORECASE
)
_REQUEST_URL = re.compile(r"Error performing [A-Z]+ (\S+)")
_TOKEN_FILE = re.compile(r"(Failed to read( EKS)?|Error reading federated) token file")
_TOKEN_REQUEST = "Error performing token request"  # noqa: S105 (a message)
_TOKEN_RESPONSE = re.compile(
    "Error getting token response|Invalid AssumeRoleWithWebIdentity response"
    r"|S3 error: HTTP error: .* at line \d+ column \d+"
)
# The client panics if a token cannot be put into a request.
_MALFORMED_TOKEN = re.compile("InvalidHeaderValue|InvalidUri")
_INVALID_AZURE_KEY = re.compile("Invalid Access Key|InvalidAuthenticationInfo")
_ENTRA_CODE = re.compile(r"(AADSTS\d{1,10})")
_QUERY = re.compile(r"""\?[^\s"')]+""")

_ARCHIVED = {"InvalidObjectState", "BlobArchived"}
# Refusals that more permissions would not end, by the store's error code.
_REFUSAL_ADVICE = {
    **dict.fromkeys(
        _ARCHIVED,
        say(
            "Restore the archived files, and exclude the destination from lifecycle "
            "rules that archive files."
        ),
    ),
    **dict.fromkeys(
        ("BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold"),
        say(
            "The panel replaces and deletes files. Use a container without an "
            "immutability policy or legal hold."
        ),
    ),
    "AuthorizationFailure": say(
        "Check that the storage account's firewall allows the panel's machine, and "
        "that the credentials are valid."
    ),
    "KeyBasedAuthenticationNotPermitted": say(
        "The storage account forbids account keys and the SAS tokens that they sign. "
        "Use the machine's identity."
    ),
    "ExpiredToken": say(
        "The next attempt gets new credentials. If this repeats, check the machine's "
        "clock and the lifetime of its credentials."
    ),
    **dict.fromkeys(
        (
            *("VirtualHostDomainRequired", "SecondLevelDomainForbidden"),
            *("PathStyleDomainForbidden", "InvalidPathAccess"),
        ),
        say(
            "This server needs the bucket in the host name. Add the destination with "
            "--virtual-host."
        ),
    ),
    "RequestTimeTooSkewed": say("Correct the clock of the panel's machine."),
}


class RangeIgnoredError(Unavailable):
    """The server sent a whole file, although a part was requested."""


class InvalidNameError(BackendError):
    """A listing has an object whose name the client cannot read."""


@contextmanager
def translate_store_errors(
    location: DestinationAddress | None = None,
    secrets: DestinationSecrets | None = None,
    *,
    reading: str = "",
) -> Iterator[None]:
    """Convert object store client errors into BackendError or Unavailable.

    While `reading` a file, "not found" refers to that file and not to the bucket.
    The client's error is not chained: its URLs and response bodies may hold tokens.
    """
    try:
        yield
    except BaseException as error:
        if not _is_client_error(error):
            raise
        is_missing = isinstance(error, obstore_errors.NotFoundError | FileNotFoundError)
        found = _translate(str(error), location, reading)
        # If the client resumes a broken download, a 404 becomes a generic error.
        if reading and (is_missing or found.code == "bucket_missing"):
            text = say("The copy {name} no longer exists.", name=reading)
            found = BackendError(text, code=MISSING)
        if found.code == "place_refused" and secrets and secrets.sas_token:
            found = _adapt_to_sas(found, str(error), secrets.sas_token)
        raise _with_reason(found, str(error), secrets) from None


def _with_reason(
    error: BackendError, message: str, secrets: DestinationSecrets | None
) -> BackendError:
    """Add the first line of the server's message; the others identify the request."""
    found = _REASON.search(message)
    if found is None or error.code not in _SHOWS_REASON:
        return error
    reason = unescape(found[found.lastindex or 0]).strip().partition("\n")[0]
    given = (secrets.access_key, secrets.secret_key) if secrets else ()
    for secret in sorted(filter(None, given), key=len, reverse=True):
        reason = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", REDACTED, reason)
    reason = redact_text(_TOKEN.sub(REDACTED, reason.strip()), 200)
    if not reason:
        return error
    text = join_sentences(error.text, say("The server says: “{words}”", words=reason))
    return type(error)(text, code=error.code, advice=error.advice)


def _translate(
    message: str, location: DestinationAddress | None, reading: str
) -> BackendError:
    if name := _INVALID_NAME.match(message):  # first, as a name can contain anything
        return InvalidNameError(
            say(
                "The files cannot be listed because of an object that the panel did "
                "not write. Its name begins with “{name}”.",
                name=quote(name[1], 200),
            ),
            code="place_name_invalid",
            advice=say(
                "Rename that object, or move it out of the destination's folder. No "
                "part of a name may be empty, be . or .., or have a control character."
            ),
        )
    if _IMMUTABLE.search(message):
        advice = _REFUSAL_ADVICE["BlobImmutableDueToPolicy"]
        refused = _access_denied_error("409")
        return BackendError(refused.text, code=refused.code, advice=advice)
    found = _match_address_error(message) or _translate_message(message)
    if location and location.is_azure:
        found = _adapt_to_azure(found, message)
    if location and location.machine_identity:
        found = _adapt_to_identity(found, message, location)
    code = _CODE.search(message)
    if not (code and code[1] in _REFUSAL_ADVICE and found.code == "place_refused"):
        return found
    text = found.text
    if reading and code[1] in _ARCHIVED:
        text = say("{name} is in an archive tier and cannot be read.", name=reading)
    return BackendError(text, code=found.code, advice=_REFUSAL_ADVICE[code[1]])


def _is_client_error(error: BaseException) -> bool:
    """Include the client's panic, which is no Exception and cannot be imported."""
    expected = obstore_errors.BaseError, OSError, ValueError
    return isinstance(error, expected) or type(error).__name__ == "PanicException"


def _adapt_to_azure(error: BackendError, message: str) -> BackendError:
    if invalid := _INVALID_AZURE_KEY.search(message):
        return _access_denied_error(invalid[0])
    if error.code == "bucket_missing":
        text = say("There is no such container.")
        return BackendError(text, code=error.code, advice=error.advice)
    if error.code in {"endpoint_wrong", "region_wrong"}:
        return BackendError(
            say("The server does not answer like Azure Blob Storage."),
            code="endpoint_wrong",
            advice=say("Use the account's Blob service URL, without the container."),
        )
    return error


def _adapt_to_sas(error: BackendError, message: str, token: str) -> BackendError:
    if problem := sas_problem(token, datetime.now(UTC).timestamp()):
        return BackendError(error.text, code=error.code, advice=problem.text)
    code = _CODE.search(message)
    if _IMMUTABLE.search(message) or (code and code[1] in _REFUSAL_ADVICE):
        return error
    advice = say(
        "Check that the SAS token is valid for this container, and may read, "
        "write, delete and list."
    )
    return BackendError(error.text, code=error.code, advice=advice)


def _adapt_to_identity(
    error: BackendError, message: str, location: DestinationAddress
) -> BackendError:
    """Name the source, and tell its own failure from the store's refusal."""
    source = find_identity_source(location)
    if why := _find_source_failure(message, source, location):
        return source.unavailable_error(why)
    is_rejected = "<Code>InvalidToken" in message  # S3 sends it with status 400
    if is_rejected or (error.code == "place_refused" and _STATUS.search(message)):
        text = say(
            "Access with {source} was refused ({why}).",
            source=source.name,
            why=_describe_status(message),
        )
        advice = (
            say(
                "Give the identity the role Storage Blob Data Contributor for the "
                "container."
            )
            if location.is_azure
            else say(
                "Allow the role to list the bucket, and to read, write and delete its "
                "objects."
            )
        )
        if "<Code>AuthenticationFailed" in message:  # the token itself was rejected
            advice = _REFUSAL_ADVICE["ExpiredToken"]
        return BackendError(text, code="place_refused", advice=advice)
    return error


def _find_source_failure(
    message: str, source: IdentitySource, location: DestinationAddress
) -> Text | None:
    if _TOKEN_FILE.search(message):
        return say("Its token file cannot be read.")
    if _TOKEN_RESPONSE.search(message):
        return say("Its answer holds no credentials.")
    if _MALFORMED_TOKEN.search(message) and not _STATUS.search(message):
        return say("Its token contains a line break or another invalid character.")
    if _is_token_request(message, source, location):
        return quote(_describe_status(message) or _extract_cause(message), 200)
    return None


def _is_token_request(
    message: str, source: IdentitySource, location: DestinationAddress
) -> bool:
    if location.is_azure:
        return _TOKEN_REQUEST in message
    url = _REQUEST_URL.search(message)
    # The S3 client hides only the URL of STS, which may share the bucket's server.
    is_sts = "endpoint_url_sts" in source.config
    return bool(url and url[1].startswith("REDACTED" if is_sts else source.url))


def _describe_status(message: str) -> str:
    """Return the HTTP status and the error code, but nothing else of the response."""
    code = _CODE.search(message) or _ENTRA_CODE.search(message)
    return " ".join(found[1] for found in (_STATUS.search(message), code) if found)


def _match_address_error(message: str) -> BackendError | None:
    if _WRONG_REGION.search(message):
        return BackendError(
            say("The bucket is in another region."),
            code="region_wrong",
            advice=say("Remove this destination and add it with the bucket's region."),
        )
    if "<Code>InvalidAuthenticationInfo" in message:
        return BackendError(
            say("The server answers like Azure Blob Storage, not like S3."),
            code="endpoint_wrong",
            advice=say("Add it again with its storage account (--storage-account)."),
        )
    if _NOT_S3.search(message):
        return BackendError(
            say("The server does not answer like an S3 server."),
            code="endpoint_wrong",
            advice=say("Use the URL of its S3 API, without the bucket."),
        )
    return None


def _translate_message(message: str) -> BackendError:
    status = _STATUS.search(message)
    code = _CODE.search(message)
    status_code = status[1] if status else ""
    if status_code == _FULL or _NO_SPACE.search(message):  # a quota may come as 403
        return Unavailable(say("There is no space left."), code="place_full")
    is_refused = status_code in _FORBIDDEN or (code and code[1] in _REFUSAL_ADVICE)
    if is_refused or "Permission denied" in message:
        return _access_denied_error(code[1] if code else status_code)
    if status_code == _NOT_FOUND and "NoSuchUpload" not in message:
        return BackendError(
            say("There is no such bucket."),
            code="bucket_missing",
            advice=say("Create it, or correct the address."),
        )
    if status_code:
        detail = _describe_status(message)
        text = say("The server answered with an error: {what}.", what=detail)
        is_unsupported = status_code == "501" or (
            status_code == "400" and _UNKNOWN_HEADER.search(message)
        )
        return Unavailable(text, code=UNSUPPORTED if is_unsupported else "place_failed")
    return _connection_error(message)


def _connection_error(message: str) -> Unavailable:
    if _NOT_PARTIAL in message:
        return RangeIgnoredError(
            say("The connection broke, and the server cannot continue a download."),
            code="place_silent",
            advice=say("Check the link to the server, and any proxy in between."),
        )
    if _BROKEN_BODY in message:
        return Unavailable(
            say("The connection broke or stalled during a transfer."),
            code="place_silent",
            advice=say("Check the link to the server, and any proxy in between."),
        )
    text = say(
        "The server does not answer: {why}", why=quote(_extract_cause(message), 200)
    )
    return Unavailable(text, code="place_silent")


def _access_denied_error(detail: str) -> BackendError:
    bucket_advice = say("Check the key and its permissions.")
    folder_advice = say("Give the panel's user write permission for this folder.")
    reason: Text | str = quote(detail, 60) if detail else ""
    return BackendError(
        say("Access was refused ({why}).", why=reason or "permission denied"),
        code="place_refused",
        advice=bucket_advice if detail else folder_advice,
    )


def _extract_cause(message: str) -> str:
    if found := _CERTIFICATE.search(message):
        return f"invalid certificate ({found[1]})"
    message = _QUERY.sub("", message)  # it may be a SAS or a web identity token
    if inner := _INNERMOST.findall(message):
        return str(inner[-1])
    return _DEBUG_SUFFIX.sub("", message).rpartition(" - ")[2].strip()


def is_damage(error: BackendError) -> bool:
    """Return whether reading failed because the file is damaged or missing."""
    return error.code in {*DAMAGED_COPY_CODES, LOG_DAMAGED, "snapshot_damaged"}


def retry_if_damaged[T](read: Callable[[], T]) -> T:
    """Repeat a read that reports damage, which may have happened in transit."""
    try:
        return read()
    except BackendError as error:
        if not is_damage(error):
            raise
    return read()
