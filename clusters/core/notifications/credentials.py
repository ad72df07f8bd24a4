"""Find the user name and password in a URL that does not percent-encode them."""

import re
from ipaddress import ip_address
from urllib.parse import quote, unquote

from clusters.core.text import say

ENCODING_ADVICE = say(
    "The URL can be read in more than one way. Percent-encode these characters in a "
    "user name, password or recipient: {codes}",
    codes=", ".join(f"{each} → {quote(each, safe='')}" for each in "@/?#&;%"),
)

_URL = re.compile(
    r"(?P<scheme>[^:]*)://((?P<credentials>[^/?#]*)@)?(?P<server>[^/?#]*)(?P<rest>.*)"
)
_PORT = re.compile(r":\d*$")
_NAME_AND_PORT = re.compile(r"[\w-]+:([0-9]{1,5})")
_MAX_PORT = 65535
_DOMAIN_NAME = re.compile(r"localhost|[\w.-]+\.([a-z]{2,}|[A-Z]{2,}|xn--[\w-]+)\.?")


def encode_credentials(url: str) -> str:
    """Encode the credentials, which end at the last `@` and split at the first `:`."""
    parts = _URL.fullmatch(url)
    if parts is None or not parts["credentials"]:
        return url
    encoded = ":".join(
        re.sub(r"[@:\[\]\\]", lambda found: quote(found[0]), each)
        for each in parts["credentials"].split(":", 1)
    )
    return f"{parts['scheme']}://{encoded}@{parts['server']}{parts['rest']}"


def has_stray_percent(url: str) -> bool:
    """Return whether a `%` in the credentials looks like an encoding of no text."""
    parts = _URL.fullmatch(url)
    return parts is not None and "\ufffd" in unquote(parts["credentials"] or "")


def may_end_in_password(url: str, *, trusts_server: bool = True) -> bool:
    """Return whether what looks like the server may be the start of a password.

    A `/`, `?` or `#` in a password ends the server's part of a URL early. The real
    server then follows a later `@`, which may also be part of a recipient. With
    `trusts_server`, return False for a domain name, an address or a name with a port.
    """
    parts = _URL.fullmatch(url)
    if parts is None:
        return False
    server = parts["server"]
    if ":" not in f"{parts['credentials']}{server.rpartition(']')[2]}":
        return False
    path, _, query = parts["rest"].partition("?")
    option_names = [each.partition("=")[0] for each in query.split("&")]
    if "@" in option_names[0] or "@" in re.sub(r"/#", "", path).partition("#")[2]:
        return True
    if ":" not in server:
        path = path.replace("/@", "/")  # the start of a user's or channel's name
    is_trusted = trusts_server and _is_clearly_a_server(server)
    return "@" in path + "".join(option_names) and not is_trusted


def redact_server(url: str, server: str) -> str:
    """Return the URL's scheme and `server`, unless that may be part of a password."""
    is_hidden = may_end_in_password(url, trusts_server=False)
    return f"{url.partition('://')[0]}://{'' if is_hidden else server}"


def _is_clearly_a_server(server: str) -> bool:
    if found := _NAME_AND_PORT.fullmatch(server):
        return 0 < int(found[1]) <= _MAX_PORT
    host = _PORT.sub("", server)
    try:
        ip_address(host.strip("[]"))
    except ValueError:
        return _DOMAIN_NAME.fullmatch(host) is not None
    return True
