"""Validation and redaction of the URLs of channels and of the heartbeat.

A URL is a secret, so no message here repeats it.
"""

import re
from ipaddress import ip_address
from typing import NamedTuple
from urllib.parse import SplitResult, urlsplit

from clusters.core.errors import Problem, SpecError
from clusters.core.network.urls import MAX_URL_LENGTH, address_problem
from clusters.core.notifications.credentials import (
    ENCODING_ADVICE,
    has_stray_percent,
    may_end_in_password,
    redact_server,
)
from clusters.core.text import Text, say

WEBHOOK = "Webhook"
PAGERDUTY = "PagerDuty"

_SCHEME = re.compile(r"([a-z0-9]{1,32})://", re.IGNORECASE)
# Resolvers read a name whose last label is a number as an IPv4 address.
_HOST_NAME = re.compile(
    r"([a-z0-9_-]{1,63}\.){0,20}(?!(\d+|0x[0-9a-f]*)\.?$)[a-z0-9_-]{1,63}\.?"
)
_MAX_HOST_LENGTH = 253


class ChannelAddress(NamedTuple):
    """A valid URL, the name of its service, and the form that may be shown."""

    url: str
    service: str
    redacted: str


def url_error(text: Text, code: str = "url_invalid") -> SpecError:
    return SpecError([Problem(field="url", code=code, text=text)])


def normalize_url(text: str) -> str:
    """Return the URL trimmed and with its scheme in lower case, or raise SpecError."""
    url = text.strip()
    if len(url) > MAX_URL_LENGTH:
        raise url_error(
            say("The address has more than {limit} characters.", limit=MAX_URL_LENGTH)
        )
    scheme = _SCHEME.match(url)
    if scheme is None or not url.isprintable():
        raise url_error(say("Enter one URL, with its scheme, such as https://."))
    return scheme[0].lower() + url[scheme.end() :]


def is_http(url: str) -> bool:
    return url.startswith(("http://", "https://"))


def parse_http_url(url: str) -> ChannelAddress:
    """Validate a normalized URL for plain HTTP requests, or raise SpecError."""
    if not is_http(url):
        raise url_error(say("The address must begin with http:// or https://."))
    parts = _split(url)
    if may_end_in_password(url) or has_stray_percent(url):
        raise url_error(ENCODING_ADVICE)
    host = parts.hostname or ""
    if not require_allowed_address(host) and not _is_host_name(host):
        raise url_error(say("The URL has no valid host name or IP address."))
    is_bare = parts.path in {"", "/"} and not parts.query
    origin = redact_server(url, f"{parts.netloc.rpartition('@')[2].lower()}/")
    return ChannelAddress(url, WEBHOOK, origin + ("" if is_bare else "…"))


def require_allowed_address(host: str) -> bool:
    """Return whether the host is an IP address; SpecError if it is a forbidden one."""
    try:
        address = ip_address(host.strip("[]").partition("%")[0])
    except ValueError:
        return False
    if problem := address_problem(str(address)):
        raise url_error(problem, "url_not_allowed")
    return True


def _is_host_name(host: str) -> bool:
    return len(host) <= _MAX_HOST_LENGTH and _HOST_NAME.fullmatch(host) is not None


def _split(url: str) -> SplitResult:
    if " " in url or "\\" in url:
        raise url_error(say("The URL must not contain spaces or backslashes."))
    try:
        parts = urlsplit(url)
        is_valid = parts.port != 0 and "%" not in (parts.hostname or "")
    except ValueError:
        is_valid = False
    if not is_valid:
        raise url_error(say("The URL has no valid host and port."))
    return parts
