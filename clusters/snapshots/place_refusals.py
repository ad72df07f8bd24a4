"""What a place refuses, in a sentence with a code."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from obstore import exceptions as refusals

from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import Text, quote, say

UNSUPPORTED = "place_unsupported"
_STATUS = re.compile(r"status code: (\d{3})")
# An S3 server says more than its status: <Code>SignatureDoesNotMatch</Code>.
_CODE = re.compile(r"<Code>([A-Za-z]{1,60})</Code>")
_FORBIDDEN, _NOT_FOUND, _FULL = ("401", "403"), "404", "507"
_DEBUG_SUFFIX = re.compile(r"\n\s*Debug source:.*", re.DOTALL)
# The client tells its layers first, and the cause only in the innermost one.
_CERTIFICATE = re.compile(r"InvalidCertificate\(\s*(\w{1,60})")
_INNERMOST = re.compile(r'(?:message|error): "([^"]{1,200})"')
_NO_SPACE = "No space left on device"
_WRONG_REGION = re.compile(
    "redirect without LOCATION|<Code>(PermanentRedirect|AuthorizationHeaderMalformed"
    "|IllegalLocationConstraintException|InvalidRegion)"
)
_NOT_S3 = re.compile("invalid list response", re.IGNORECASE)
# Some servers refuse a header with 400 instead of 501.
_UNKNOWN_HEADER = re.compile(
    "not ?implemented|unsupported|not supported", re.IGNORECASE
)


@contextmanager
def translate_store_errors() -> Iterator[None]:
    """Turn the errors of the client into BackendError or Unavailable.

    Where "not found" is an answer, the caller catches it inside of this block.
    """
    try:
        yield
    except (refusals.BaseError, OSError, ValueError) as error:
        raise _match_address_error(str(error)) or _translate_message(
            str(error)
        ) from error


def _match_address_error(words: str) -> BackendError | None:
    if _WRONG_REGION.search(words):
        return BackendError(
            say("The bucket is in another region."),
            code="region_wrong",
            advice=say("Remove this destination and add it with the bucket's region."),
        )
    if _NOT_S3.search(words):
        return BackendError(
            say("The server does not answer like an S3 server."),
            code="endpoint_wrong",
            advice=say("Use the URL of its S3 API, without the bucket."),
        )
    return None


def _translate_message(words: str) -> BackendError:
    status = _STATUS.search(words)
    code = _CODE.search(words)
    number = status[1] if status else ""
    if number in _FORBIDDEN or "Permission denied" in words:
        return _access_denied_error(code[1] if code else number)
    if number == _NOT_FOUND and "NoSuchUpload" not in words:
        return BackendError(
            say("There is no such bucket."),
            code="bucket_missing",
            advice=say("Create it, or correct the address."),
        )
    if number == _FULL or _NO_SPACE in words:
        text = say("There is no space left.")
        return Unavailable(text, code="place_full")
    if number:
        what = f"{number} {code[1] if code else ''}".strip()
        text = say("The server answered with an error: {what}.", what=what)
        lacks = number == "501" or (number == "400" and _UNKNOWN_HEADER.search(words))
        return Unavailable(text, code=UNSUPPORTED if lacks else "place_failed")
    text = say(
        "The server does not answer: {why}", why=quote(_extract_cause(words), 200)
    )
    return Unavailable(text, code="place_silent")


def _access_denied_error(what: str) -> BackendError:
    of_bucket = say("Check the key and its permissions.")
    of_folder = say("Give the panel's user write permission for this folder.")
    why: Text | str = quote(what, 60) if what else ""
    return BackendError(
        say("Access was refused ({why}).", why=why or "permission denied"),
        code="place_refused",
        advice=of_bucket if what else of_folder,
    )


def _extract_cause(words: str) -> str:
    if found := _CERTIFICATE.search(words):
        return f"invalid certificate ({found[1]})"
    if inner := _INNERMOST.findall(words):
        return str(inner[-1])
    return _DEBUG_SUFFIX.sub("", words).rpartition(" - ")[2].strip()
