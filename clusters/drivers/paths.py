"""The optional driver protocol for checking network paths before members exist."""

import errno
import socket
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from clusters.core.etcd.access import Endpoint
from clusters.core.network.paths import Blockage

# Long enough for two retransmissions of a lost SYN.
DIAL_SECONDS = 4
# The last is the error for a packet that the sender's own firewall drops.
_NO_ROUTE = ("no route to host", "is unreachable", "not permitted")

Blocked = Mapping[Endpoint, Blockage]


@dataclass(frozen=True, kw_only=True, slots=True)
class ProbeSpec:
    """A temporary stand-in for members: it accepts connections on `listen`.

    `image` is the members' image, on hosts that run containers. Unless it `answers`,
    such a probe only holds the ports.
    """

    name: str
    listen: tuple[Endpoint, ...] = ()
    image: str = ""
    answers: bool = True


@runtime_checkable
class PathDriver(Protocol):
    """Probes, which listen and connect from the same place as a member would."""

    def open_probe(self, probe: ProbeSpec) -> bool:
        """Start a probe, replacing one of that name; False if the host cannot run it.

        Raise BackendError if a port cannot be bound. A probe that is never closed ends
        and disappears by itself.
        """
        ...

    def dial(self, name: str, targets: Sequence[Endpoint]) -> Blocked | None:
        """Return the targets that an open probe cannot reach; None if it cannot try."""
        ...

    def dial_from_panel(self, targets: Sequence[Endpoint]) -> Blocked:
        """Return the targets on this host that the worker cannot reach directly."""
        ...

    def close_probe(self, name: str) -> None:
        """Remove the probe, if it exists, and release its ports."""
        ...


class DirectDialer:
    """The `dial_from_panel` method of drivers for real machines."""

    def dial_from_panel(self, targets: Sequence[Endpoint]) -> Blocked:
        with ThreadPoolExecutor(max_workers=max(len(targets), 1)) as threads:
            results = zip(targets, threads.map(_connect, targets), strict=True)
            return {target: found for target, found in results if found}


def classify_dial_error(message: str) -> Blockage:
    """Return the blockage that a system's error message describes."""
    lowered = message.lower()
    if "connection refused" in lowered:
        return Blockage.REFUSED
    if any(words in lowered for words in _NO_ROUTE):
        return Blockage.NO_ROUTE
    return Blockage.TIMEOUT


def _connect(target: Endpoint) -> Blockage | None:
    try:
        socket.create_connection((target.host, target.port), DIAL_SECONDS).close()
    except TimeoutError:
        return Blockage.TIMEOUT
    except OSError as error:
        is_refused = error.errno == errno.ECONNREFUSED
        return Blockage.REFUSED if is_refused else Blockage.NO_ROUTE
    return None
