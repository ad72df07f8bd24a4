"""Send a few bytes to an endpoint and read the reply, to learn what listens there."""

import ssl
import time
from contextlib import ExitStack, suppress

from clusters.core.etcd.access import Endpoint
from clusters.etcd.deadline import seconds_left
from clusters.etcd.dialing import open_socket

# The connection preface of HTTP/2, with an empty SETTINGS frame.
HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
_MAX_REPLY_BYTES = 4096


def is_http2(reply: bytes) -> bool:
    """Return whether the reply begins with a SETTINGS frame."""
    return reply[:1] == b"\0" and reply[3:4] == b"\4"


def http_request(path: str) -> bytes:
    return f"GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode()


def exchange(
    endpoint: Endpoint,
    request: bytes,
    seconds: float,
    context: ssl.SSLContext | None = None,
    server_name: str = "",
) -> bytes:
    """Return the first bytes of the reply, or b"" if the server closes the connection.

    Raise OSError if the connection or the handshake fails or times out.
    """
    deadline = time.monotonic() + seconds
    host = endpoint.dial_address.rpartition(":")[0]
    with ExitStack() as stack:
        sock = stack.enter_context(open_socket(host, endpoint.port, seconds))
        if context is not None:
            sock = stack.enter_context(
                context.wrap_socket(sock, server_hostname=server_name or None)
            )
        sock.settimeout(seconds_left(deadline))
        sock.sendall(request)
        return sock.recv(_MAX_REPLY_BYTES)


def try_exchange(
    endpoint: Endpoint,
    request: bytes,
    seconds: float,
    context: ssl.SSLContext | None = None,
) -> bytes:
    """Return the first bytes of the reply, or b"" on any failure."""
    with suppress(OSError):
        return exchange(endpoint, request, seconds, context)
    return b""
