"""Socket transport to the fake backend, for tests.

The fake backend is a separate server (tests/drivers/world.py): it outlives workers as a
real engine or store does, counts calls, and fails on demand. Each call uses one
connection: one line of JSON as the request, one or more as the response.
"""

import json
import socket
from collections.abc import Generator
from contextlib import closing
from typing import Any

from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import quote, say

# Error codes with which the fake backend simulates being unreachable.
_UNAVAILABLE_CODES = frozenset(
    {"engine_unreachable", "store_unreachable", "members_unavailable"}
)
_TIMEOUT_SECONDS = 60.0


def call_fake(socket_path: str, method: str, *args: Any) -> Any:
    """Call the fake backend and return its result; raise BackendError on failure."""
    with closing(
        stream_responses(socket_path, method, _TIMEOUT_SECONDS, *args)
    ) as lines:
        response = next(lines)
    if response is None:
        raise _unreachable_error("no answer")
    return response["ok"]


def stream_responses(
    socket_path: str, method: str, timeout: float, *args: Any
) -> Generator[dict[str, Any] | None, None, None]:
    """Yield each response line, and None whenever `timeout` passes without one."""
    with socket.socket(socket.AF_UNIX) as sock:
        try:
            sock.connect(socket_path)
            sock.sendall(json.dumps({"verb": method, "args": args}).encode() + b"\n")
        except OSError as error:
            raise _unreachable_error(error.strerror or str(error)) from error
        sock.settimeout(timeout)
        buffer = b""
        while True:
            try:
                chunk = sock.recv(1 << 16)
            except TimeoutError:
                yield None
                continue
            except OSError as error:
                raise _unreachable_error(error.strerror or str(error)) from error
            if not chunk:
                raise _unreachable_error("it hung up")
            *lines, buffer = (buffer + chunk).split(b"\n")
            for line in lines:
                yield _raise_for_error(json.loads(line))


def _raise_for_error(response: dict[str, Any]) -> dict[str, Any]:
    if "no" not in response:
        return response
    if response["code"] in _UNAVAILABLE_CODES:
        raise _unreachable_error(response["no"], response["code"])
    raise BackendError(quote(response["no"]), code=response["code"])


def _unreachable_error(reason: str, code: str = "engine_unreachable") -> Unavailable:
    return Unavailable(
        say("The fake engine does not answer: {why}.", why=quote(reason)),
        code=code,
        advice=say("Start it again."),
    )
