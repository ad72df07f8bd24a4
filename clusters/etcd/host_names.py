"""Host names: lookups with a time limit, and the address rules for their results."""

import math
import os
import socket
import threading
import time
from ipaddress import IPv6Address, ip_address

from clusters.core.network.urls import address_problem, is_ip_address
from clusters.core.text import Text

_CACHE_SECONDS = 60.0
_LOOKUP_SECONDS = 2.0


class _Name:
    """The addresses of one name. A thread looks them up: getaddrinfo has no timeout."""

    def __init__(self, name: str, family: int) -> None:
        self._name, self._family = name, family
        self._addresses: tuple[str, ...] = ()
        self._lock = threading.Lock()
        self._lookup: threading.Thread | None = None
        self._started_at = -math.inf

    def resolve(self) -> tuple[str, ...]:
        with self._lock:
            is_expired = time.monotonic() - self._started_at > _CACHE_SECONDS
            lookup = self._lookup
            if lookup is None or (is_expired and not lookup.is_alive()):
                lookup = threading.Thread(target=self._look_up, name="dns", daemon=True)
                lookup.start()
                self._lookup, self._started_at = lookup, time.monotonic()
        lookup.join(max(self._started_at + _LOOKUP_SECONDS - time.monotonic(), 0))
        return self._addresses

    def _look_up(self) -> None:
        try:
            found = socket.getaddrinfo(
                self._name, None, self._family, socket.SOCK_STREAM
            )
        except OSError, UnicodeError:
            found = []
        self._addresses = tuple(str(entry[4][0]) for entry in found)


# By process ID too, because a fork could inherit a lock while it is held.
_names: dict[tuple[int, str, int], _Name] = {}


class ForbiddenAddressError(OSError):
    """The host name resolves to an address that the panel never connects to."""

    def __init__(self, reason: Text) -> None:
        self.reason = reason
        super().__init__(str(reason))


def look_up(host: str, family: int = socket.AF_UNSPEC) -> tuple[str, ...]:
    """Return the addresses of a name or address, cached for a minute.

    While a lookup is overdue, return the previous addresses, if any, without waiting.
    """
    key = (os.getpid(), host, family)
    return _names.setdefault(key, _Name(host, family)).resolve()


def resolved_address_problem(host: str) -> Text | None:
    """Return why the panel may not connect to an address of the name, or None.

    An IP address passes: it was checked when entered, or a member is bound to it.
    """
    if is_ip_address(host.strip("[]")):
        return None
    found = [address.partition("%")[0] for address in look_up(host)]
    # A machine's own name, or one from mDNS, has such addresses beside its usual ones.
    usual = [address for address in found if not _is_ipv6_link_local(address)]
    return next(filter(None, map(address_problem, usual or found)), None)


def require_allowed_name(host: str) -> None:
    if problem := resolved_address_problem(host):
        raise ForbiddenAddressError(problem)


def _is_ipv6_link_local(address: str) -> bool:
    ip = ip_address(address)
    return isinstance(ip, IPv6Address) and ip.is_link_local and not ip.ipv4_mapped
