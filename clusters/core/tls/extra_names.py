"""Validate and normalize the extra names that a user adds to server certificates."""

import ipaddress
import re
from collections.abc import Iterable, Iterator

import idna

from clusters.core.errors import Problem
from clusters.core.text import Text, say

MAX_SERVER_NAMES = 32
MAX_NAME_LENGTH = 253
FIELD = "server_names"

# Docker and Compose allow underscores in host names, and TLS clients accept them.
_LABEL = re.compile(r"[a-z0-9_]([-a-z0-9_]{0,61}[a-z0-9_])?")


def normalize_server_names(written: Iterable[str]) -> tuple[str, ...]:
    """Return the names as certificates have them: in lowercase ASCII, each once."""
    return tuple(dict.fromkeys(map(_normalize, written)))


def server_name_problems(written: Iterable[str]) -> Iterator[Problem]:
    """Yield a problem for each name that a certificate cannot have."""
    names = normalize_server_names(written)
    if len(names) > MAX_SERVER_NAMES:
        text = say(
            "There are {count} extra server names; the limit is {most}. A wildcard "
            "such as *.example.com covers many.",
            count=len(names),
            most=MAX_SERVER_NAMES,
        )
        yield Problem(field=FIELD, code="server_names_too_many", text=text)
        return
    for name in names:
        if error := _find_error(name):
            yield Problem(field=FIELD, code="server_name_invalid", text=error)


def parse_address(name: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    """Return the IP address that a name is; None for a host name."""
    try:
        return ipaddress.ip_address(name)
    except ValueError:
        return None


def _normalize(written: str) -> str:
    name = written.strip()
    if address := parse_address(name.removeprefix("[").removesuffix("]")):
        return str(address)
    wildcard = "*." if name.startswith("*.") else ""
    host = name.removeprefix(wildcard)
    if not host.isascii():
        try:
            host = idna.encode(host, uts46=True).decode()
        except UnicodeError:
            return name
    return wildcard + host.lower().removesuffix(".")


def _find_error(name: str) -> Text | None:
    address = parse_address(name)
    if address and not address.is_unspecified and "%" not in name:
        return None
    labels = name.removeprefix("*.").split(".")
    if "*" in name and ("*" in "".join(labels) or not labels[1:]):
        return say(
            "“{name}”: a wildcard must be the whole first part of a name with at least "
            "three parts, such as *.example.com.",
            name=name[:60],
        )
    is_host_name = all(map(_LABEL.fullmatch, labels)) and not labels[-1].isdecimal()
    if is_host_name and len(name) <= MAX_NAME_LENGTH:
        return None
    return say(
        "“{name}” is not a host name or IP address that clients can dial. Write it "
        "without a scheme or port, such as etcd.example.com: at most 253 characters, "
        "and 63 between two dots.",
        name=name[:60],
    )
