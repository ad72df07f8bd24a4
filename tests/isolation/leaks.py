"""Find the ways out of a network namespace, without sending a packet."""

import socket
import struct
from collections.abc import Iterator
from pathlib import Path

# From linux/netlink.h, rtnetlink.h, if_link.h and net_namespace.h.
_NLMSG_ERROR, _NLMSG_DONE = 2, 3
_NLM_F_REQUEST, _NLM_F_ACK, _NLM_F_DUMP = 1, 4, 0x300
_RTM_GETLINK, _RTM_GETNSID = 18, 90
_IFLA_IFNAME, _IFLA_LINK_NETNSID = 3, 37
_NETNSA_NSID, _NETNSA_FD = 1, 3
_MESSAGE, _ATTRIBUTE = struct.Struct("IHH8x"), struct.Struct("HH")


def find_default_routes(process: int | str = "thread-self") -> list[str]:
    def read(name: str) -> list[list[str]]:
        file = Path(f"/proc/{process}/net/{name}")
        is_absent = name == "ipv6_route" and not file.exists()  # IPv6 is turned off
        return [] if is_absent else list(map(str.split, file.read_text().splitlines()))

    ipv4 = [row[0] for row in read("route") if row[7] == "00000000"]
    # The kernel's own route that rejects everything else is on loopback.
    ipv6 = [row[-1] for row in read("ipv6_route") if row[1] == "00" and row[-1] != "lo"]
    return [
        f"it has an {family} default route through {device}"
        for family, devices in (("IPv4", ipv4), ("IPv6", ipv6))
        for device in devices
    ]


def find_links_to(host: int) -> list[str]:
    """Name the interfaces whose other end is in the namespace of a file descriptor."""
    # First, because listing the links assigns an ID to the namespace of each peer.
    links = list(_ask(_RTM_GETLINK, _NLM_F_DUMP, bytes(16)))
    (answer,) = _ask(
        _RTM_GETNSID, _NLM_F_ACK, bytes(4), struct.pack("HHi", 8, _NETNSA_FD, host)
    )
    return [
        f"{link[_IFLA_IFNAME][:-1].decode()} leads to the host's namespace"
        for link in links
        if link.get(_IFLA_LINK_NETNSID) == answer[_NETNSA_NSID]
    ]


def _ask(
    request: int, flags: int, header: bytes, attributes: bytes = b""
) -> Iterator[dict[int, bytes]]:
    """Yield the attributes of each answer, whose header is as long as the request's."""
    body = header + attributes
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW) as kernel:
        length = _MESSAGE.size + len(body)
        kernel.send(_MESSAGE.pack(length, request, _NLM_F_REQUEST | flags) + body)
        while True:
            for kind, message in _split(kernel.recv(1 << 16), _MESSAGE):
                if kind in {_NLMSG_ERROR, _NLMSG_DONE}:
                    if code := struct.unpack_from("i", message)[0]:
                        raise OSError(-code, "netlink refused the request")
                    return
                yield dict(_split(message[len(header) :], _ATTRIBUTE))


def _split(data: bytes, header: struct.Struct) -> Iterator[tuple[int, bytes]]:
    """Yield the type and content of each record; records are aligned to four bytes."""
    while data:
        length, kind, *_ = header.unpack_from(data)
        yield kind, data[header.size : length]
        data = data[(length + 3) & ~3 :]
