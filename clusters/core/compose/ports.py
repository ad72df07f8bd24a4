"""Parser for a service's `ports`, in Compose's short and long syntax."""

from collections.abc import Mapping
from dataclasses import dataclass

from clusters.core.network.urls import is_ip_address

_MAX_PORT = 65_535
_MAX_RANGE_SIZE = 100


@dataclass(frozen=True, kw_only=True, slots=True)
class PublishedPort:
    """A container port on its host. `outside` 0 is any port, `address` "" is all."""

    inside: int
    outside: int = 0
    address: str = ""


def read_port(written: object) -> tuple[PublishedPort, ...] | None:
    """Parse one entry of `ports`, ignoring non-TCP ports; None if it is invalid."""
    if isinstance(written, Mapping):
        return _read_long_syntax(written)
    if isinstance(written, bool) or not isinstance(written, str | int):
        return None
    mapping, _, protocol = str(written).strip().partition("/")
    # Split from the right, as Docker does: an IPv6 address contains colons.
    address, outside, inside = ["", "", *mapping.rsplit(":", 2)][-3:]
    return _read(inside, outside, address, protocol)


def _read_long_syntax(
    written: Mapping[str, object],
) -> tuple[PublishedPort, ...] | None:
    inside, outside = written.get("target", ""), written.get("published") or ""
    address, protocol = written.get("host_ip") or "", written.get("protocol") or ""
    return _read(str(inside), str(outside), str(address), str(protocol))


def _read(
    inside: str, outside: str, address: str, protocol: str
) -> tuple[PublishedPort, ...] | None:
    address = address.removeprefix("[").removesuffix("]")
    if address and not is_ip_address(address):
        return None
    if (protocol or "tcp").lower() != "tcp":
        return ()
    return _pairs(inside, outside, address)


def _pairs(inside: str, outside: str, address: str) -> tuple[PublishedPort, ...] | None:
    """Pair the ports of two ranges, as in `23791-23793:2379-2381`."""
    targets = _range(inside)
    if not targets or len(targets) > _MAX_RANGE_SIZE:
        return None
    ports = _range(outside) if outside else (0,) * len(targets)
    if len(targets) == 1 and len(ports) > 1:
        ports = (0,)  # any port of the range
    if len(targets) != len(ports):
        return None
    return tuple(
        PublishedPort(inside=target, outside=port, address=address)
        for target, port in zip(targets, ports, strict=True)
    )


def _range(written: str) -> range:
    """Parse a port or port range; the result is empty if it is invalid."""
    first, _, last = written.partition("-")
    last = last or first
    is_number = (
        first.isascii() and first.isdigit() and last.isascii() and last.isdigit()
    )
    if not is_number or max(len(first), len(last)) > len(str(_MAX_PORT)):
        return range(0)
    low, high = int(first), int(last)
    return range(low, high + 1) if 1 <= low <= high <= _MAX_PORT else range(0)
