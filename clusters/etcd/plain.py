"""One question over HTTP, answered whole within its time or not at all."""

import re
import socket
import time
from collections.abc import Mapping
from dataclasses import dataclass

from clusters.core.etcd.access import Trust
from clusters.etcd.certificates import tls_context

# /metrics has some 200 kB.
_MOST_BYTES = 8 * 1024**2
_PIECE = 1 << 16
_BLANK_LINE = b"\r\n\r\n"
_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)


@dataclass(frozen=True, kw_only=True, slots=True)
class Answer:
    """Names of headers are in small letters."""

    status: int
    headers: Mapping[str, str]
    body: str


def get(endpoint: str, path: str, seconds: float, trust: Trust | None = None) -> Answer:
    """What HOST:PORT answers; OSError when it is no answer, or comes too slowly.

    The time is that of the whole answer: who sends a byte now and then gains nothing.
    """
    ends = time.monotonic() + seconds
    host, _, port = endpoint.rpartition(":")
    with _connect(host, int(port), seconds, trust) as wire:
        # 1.0, so that the end of the answer is the end of the connection.
        wire.sendall(f"GET {path} HTTP/1.0\r\nHost: {endpoint}\r\n\r\n".encode())
        return _parsed(_whole(wire, ends))


def _connect(
    host: str, port: int, seconds: float, trust: Trust | None
) -> socket.socket:
    wire = socket.create_connection((host, port), timeout=seconds)
    if trust is None:
        return wire
    with wire:
        return tls_context(trust).wrap_socket(wire, server_hostname=trust.name or host)


def _whole(wire: socket.socket, ends: float) -> bytes:
    """As long as it says to be, for some close the connection only later."""
    answer = b""
    while len(answer) < _MOST_BYTES:
        if (left := ends - time.monotonic()) <= 0:
            raise TimeoutError
        wire.settimeout(left)
        piece = wire.recv(_PIECE)
        answer += piece
        if not piece or _is_whole(answer):
            return answer
    raise OSError("more than an answer")


def _is_whole(answer: bytes) -> bool:
    head, found, body = answer.partition(_BLANK_LINE)
    length = _LENGTH.search(head)
    return bool(found) and length is not None and len(body) >= int(length[1])


def _parsed(answer: bytes) -> Answer:
    head, _, body = answer.partition(_BLANK_LINE)
    first, *lines = head.decode("latin-1").split("\r\n")
    protocol, _, rest = first.partition(" ")
    if not protocol.startswith("HTTP/") or not rest[:3].isdecimal():
        raise OSError("no answer of HTTP")
    headers = (line.partition(":") for line in lines)
    return Answer(
        status=int(rest[:3]),
        headers={name.strip().lower(): value.strip() for name, _, value in headers},
        body=body.decode(errors="replace"),
    )
