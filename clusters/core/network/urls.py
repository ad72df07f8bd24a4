"""Validation of external service URLs before the panel connects to them.

Only the plain form is accepted. Libraries parse other forms (octal or short IP
addresses, non-ASCII names, a user before the host) differently, so a connection could
reach another host than the one that was checked.
"""

import re
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network, IPv6Network, ip_address

from clusters.core.text import Text, quote, say

MAX_URL_LENGTH = 2000
_MAX_HOST_LENGTH = 253
_MAX_PORT = 65535
_DEFAULT_PORTS = {"http": 80, "https": 443}

_PARTS = re.compile(
    r"(?P<scheme>https?)://(?P<host>[^/:]+)(?::(?P<port>[^/:]*))?(?P<path>/.*)?"
)
_LABEL = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", re.IGNORECASE)
# A last label of this shape makes a resolver read the whole host as a number.
_NUMBER = re.compile(r"[0-9]+|0x[0-9a-f]*", re.IGNORECASE)
_PORT = re.compile(r"[1-9][0-9]{0,4}")
_PATH = re.compile(r"(/[A-Za-z0-9._~-]+)*/?")
_PUNYCODE = "xn--"

# A NAT64 gateway connects to the IPv4 address in the last 32 bits (RFC 6052).
_NAT64 = IPv6Network("64:ff9b::/96")
_BLOCKED_NETWORKS = (
    (IPv4Network("0.0.0.0/8"), say("it is the unspecified address")),
    (
        IPv4Network("169.254.0.0/16"),
        say("it is link-local, where cloud metadata services answer"),
    ),
    (IPv4Network("224.0.0.0/4"), say("it is a multicast address")),
    (IPv4Network("240.0.0.0/4"), say("it is reserved, or a broadcast address")),
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Address:
    """A parsed URL. `host` is lowercase and `port` is always set."""

    scheme: str
    host: str
    port: int
    path: str = ""

    @property
    def origin(self) -> str:
        """Return scheme, host and port, omitting the scheme's default port."""
        if self.port == _DEFAULT_PORTS[self.scheme]:
            return f"{self.scheme}://{self.host}"
        return f"{self.scheme}://{self.host}:{self.port}"


def parse_url(text: str) -> Address | None:
    """Parse an http or https URL; return None if it is invalid or not allowed."""
    found = _parse(text)
    return found if isinstance(found, Address) else None


def url_problem(text: str) -> Text | None:
    """Return why the panel may not connect to the URL, or None."""
    found = _parse(text)
    return None if isinstance(found, Address) else found


def address_problem(address: str) -> Text | None:
    """Return why the panel may not connect to the IP address, or None."""
    ip = ip_address(address)
    if not isinstance(ip, IPv4Address):
        mapped = IPv4Address(ip.packed[-4:]) if ip in _NAT64 else ip.ipv4_mapped
        if mapped is not None:
            return address_problem(str(mapped))
        if ip.is_link_local or ip.is_multicast or ip.is_unspecified:
            return _blocked_message(
                address, say("it is link-local, multicast or unspecified")
            )
        return None
    reasons = (reason for net, reason in _BLOCKED_NETWORKS if ip in net)
    reason = next(reasons, None)
    return None if reason is None else _blocked_message(address, reason)


def is_loopback(host: str) -> bool:
    """Return whether the host is localhost or an IPv4 loopback address."""
    if host.lower() == "localhost":
        return True
    ip = _canonical_ipv4(host)
    return ip is not None and ip.is_loopback


def is_ip_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def is_ipv4(host: str) -> bool:
    return _canonical_ipv4(host) is not None


def origin_of(url: str) -> str:
    """Return the scheme, host and port of a URL, or "" if it is invalid."""
    address = parse_url(url)
    return "" if address is None else address.origin


def same_origin(one: str, other: str) -> bool:
    return bool(origin_of(one)) and origin_of(one) == origin_of(other)


def _parse(text: str) -> Address | Text:
    problem = _character_problem(text)
    if problem is not None:
        return problem
    parts = _PARTS.fullmatch(text)
    if parts is None:
        return say("The address must have the form http://HOST:PORT.")
    port, path = parts["port"], parts["path"] or ""
    problem = _host_problem(parts["host"]) or _port_or_path_problem(port, path)
    if problem is not None:
        return problem
    return Address(
        scheme=parts["scheme"],
        host=parts["host"].lower(),
        port=_DEFAULT_PORTS[parts["scheme"]] if port is None else int(port),
        path=path,
    )


def _character_problem(text: str) -> Text | None:
    if len(text) > MAX_URL_LENGTH:
        return say(
            "The address has more than {limit} characters.", limit=MAX_URL_LENGTH
        )
    if not text.isascii() or not text.isprintable() or " " in text:
        return say(
            "The address may contain only printable ASCII characters, without spaces."
        )
    if not text.startswith(("http://", "https://")):
        return say("The address must begin with http:// or https://.")
    for character, reason in _FORBIDDEN_CHARACTERS.items():
        if character in text:
            return reason
    return None


_FORBIDDEN_CHARACTERS = {
    "@": say("The address must not contain a user name or a password (“@”)."),
    "?": say("The address must not have a query (“?”)."),
    "#": say("The address must not have a fragment (“#”)."),
    "\\": say("The address must not contain a backslash."),
    "[": say("Use a DNS name or an IPv4 address: IPv6 is not supported here."),
}


def _host_problem(host: str) -> Text | None:
    ip = _canonical_ipv4(host)
    if ip is not None:
        return address_problem(host)
    labels = host.lower().split(".")
    if _NUMBER.fullmatch(labels[-1]):
        return say(
            "“{host}” is not an IPv4 address. Use four numbers, such as 127.0.0.1.",
            host=quote(host, 80),
        )
    fits = len(host) <= _MAX_HOST_LENGTH and all(map(_LABEL.fullmatch, labels))
    if not fits or any(label.startswith(_PUNYCODE) for label in labels):
        return say("“{host}” is not a valid host name.", host=quote(host, 80))
    return None


def _port_or_path_problem(port: str | None, path: str) -> Text | None:
    if port is not None and not (_PORT.fullmatch(port) and int(port) <= _MAX_PORT):
        return say("The port must be a number from 1 to {last}.", last=_MAX_PORT)
    segments = path.split("/")
    if not _PATH.fullmatch(path) or "." in segments or ".." in segments:
        return say(
            "The path of the address may contain letters, digits and . _ ~ - between "
            "single slashes."
        )
    return None


def _canonical_ipv4(host: str) -> IPv4Address | None:
    try:
        ip = IPv4Address(host)
    except ValueError:
        return None
    return ip if str(ip) == host else None


def _blocked_message(address: str, reason: Text) -> Text:
    return say("{address} is not allowed: {reason}.", address=address, reason=reason)
