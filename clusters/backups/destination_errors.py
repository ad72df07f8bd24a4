"""Translation of backup destination errors into error codes and advice."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from obstore import exceptions as obstore_errors

from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import Text, quote, say

UNSUPPORTED = "place_unsupported"
_STATUS = re.compile(r"status code: (\d{3})")
# S3 errors also carry a code: <Code>SignatureDoesNotMatch</Code>.
_CODE = re.compile(r"<Code>([A-Za-z]{1,60})</Code>")
_FORBIDDEN, _NOT_FOUND, _FULL = ("401", "403"), "404", "507"
_DEBUG_SUFFIX = re.compile(r"\n\s*Debug source:.*", re.DOTALL)
# The client's errors are nested, and only the innermost one gives the cause.
_CERTIFICATE = re.compile(r"InvalidCertificate\(\s*(\w{1,60})")
_INNERMOST = re.compile(r'(?:message|error): "([^"]{1,200})"')
_NO_SPACE = "No space left on device"
_WRONG_REGION = re.compile(
    "redirect without LOCATION|<Code>(PermanentRedirect|AuthorizationHeaderMalformed"
    "|IllegalLocationConstraintException|InvalidRegion)"
)
_NOT_S3 = re.compile("invalid list response", re.IGNORECASE)
# Some servers reject an unsupported header with 400 instead of 501.
_UNKNOWN_HEADER = re.compile(
    "not ?implemented|unsupported|not supported", re.IGNORECASE
)


@contextmanager
def translate_store_errors() -> Iterator[None]:
    """Convert object store client errors into BackendError or Unavailable.

    If "not found" is an expected result, the caller catches it inside this block.
    """
    try:
        yield
    except (obstore_errors.BaseError, OSError, ValueError) as error:
        raise _match_address_error(str(error)) or _translate_message(
            str(error)
        ) from error


def _match_address_error(message: str) -> BackendError | None:
    if _WRONG_REGION.search(message):
        return BackendError(
            say("The bucket is in another region."),
            code="region_wrong",
            advice=say("Remove this destination and add it with the bucket's region."),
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
    if status_code in _FORBIDDEN or "Permission denied" in message:
        return _access_denied_error(code[1] if code else status_code)
    if status_code == _NOT_FOUND and "NoSuchUpload" not in message:
        return BackendError(
            say("There is no such bucket."),
            code="bucket_missing",
            advice=say("Create it, or correct the address."),
        )
    if status_code == _FULL or _NO_SPACE in message:
        text = say("There is no space left.")
        return Unavailable(text, code="place_full")
    if status_code:
        detail = f"{status_code} {code[1] if code else ''}".strip()
        text = say("The server answered with an error: {what}.", what=detail)
        is_unsupported = status_code == "501" or (
            status_code == "400" and _UNKNOWN_HEADER.search(message)
        )
        return Unavailable(text, code=UNSUPPORTED if is_unsupported else "place_failed")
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
    if inner := _INNERMOST.findall(message):
        return str(inner[-1])
    return _DEBUG_SUFFIX.sub("", message).rpartition(" - ")[2].strip()
