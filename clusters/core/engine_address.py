"""The address of a Docker engine, in the form that the Docker client accepts.

The scheme tcp, its port and the default socket may be left out, as with the client.
"""

import ipaddress
import re
from urllib.parse import SplitResult, urlsplit

from clusters.core.errors import BackendError
from clusters.core.text import quote, say

DEFAULT_SOCKET = "/var/run/docker.sock"
DEFAULT_PORT = 2375
UNIX = "unix://"
# Of these the client, and the panel, learns that an engine is reached over TLS.
TLS_VARIABLES = ("DOCKER_CERT_PATH", "DOCKER_TLS_VERIFY", "DOCKER_TLS")

# The client wants two slashes at least; hosts are stored with one, too.
_SOCKET = re.compile(r"unix:/+", re.IGNORECASE)
# Linux takes no longer one for a socket.
_MAX_PATH_LENGTH = 107
_HOST = re.compile(r"[\w.-]+|[\da-f:.]+(?:%[\w.-]+)?")
# What people write in place of an address, and how it begins when it is one.
_CORRECTIONS = (
    (re.compile(r"(?=/)"), UNIX),
    (re.compile(r"(?:https?|tcp):/{0,2}(?!/)"), "tcp://"),
    (re.compile(r"ssh:/*|(?=[^/]+@)"), "ssh://"),
)


def engine_url(written: str) -> str:
    """The whole address; BackendError, with what to write, when it is none."""
    host = written.strip()
    if not host:
        raise _invalid(host)
    if socket := _SOCKET.match(host):
        path = host[socket.end() :] or DEFAULT_SOCKET.lstrip("/")
        if len(f"/{path}".encode()) > _MAX_PATH_LENGTH:
            raise _too_long()
        return f"{UNIX}/{path}"
    parts = _split(host)
    if parts.scheme == "ssh":
        return f"ssh://{parts.netloc}"
    return f"tcp://{_host_and_port(parts)}{parts.path.rstrip('/')}"


def is_local_url(url: str) -> bool:
    """Whether nobody else can listen in on the way to an address over tcp."""
    host = urlsplit(url).hostname or ""
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def _split(host: str) -> SplitResult:
    """The parts of an address over a network; what has no scheme is one of tcp."""
    if "://" not in host and host.startswith(("unix:", "ssh:")):
        raise _invalid(host)
    try:
        parts = urlsplit(host if "://" in host else f"tcp://{host}")
        port = parts.port
    except ValueError as error:
        raise _invalid(host) from error
    if parts.password:
        raise _with_password()
    is_valid = port != 0 and not parts.query and not parts.fragment
    if not is_valid or not _HOST.fullmatch(parts.hostname or "localhost"):
        raise _invalid(host)
    if parts.scheme == "ssh" and parts.hostname:
        if parts.path.strip("/"):
            raise _socket_over_ssh(parts)
        return parts
    is_only_path = not parts.hostname and parts.path.strip("/")
    if parts.scheme != "tcp" or parts.username or is_only_path:
        raise _invalid(host)
    return parts


def _host_and_port(parts: SplitResult) -> str:
    host = parts.hostname or "localhost"
    return f"{f'[{host}]' if ':' in host else host}:{parts.port or DEFAULT_PORT}"


def _invalid(host: str) -> BackendError:
    advice = say("Use unix:///PATH, tcp://HOST:PORT or ssh://USER@HOST.")
    suggestion = _suggest_address(host)
    if suggestion != host:
        advice = say("Write it as {address}.", address=quote(suggestion, 100))
    return BackendError(
        say("“{address}” is not a valid engine address.", address=quote(host, 100)),
        code="docker_address_invalid",
        advice=advice,
    )


def _suggest_address(host: str) -> str:
    """The address that is probably meant; what was written when none is."""
    for pattern, prefix in _CORRECTIONS:
        if found := pattern.match(host):
            return f"{prefix}{host[found.end() :]}"
    return host


def _too_long() -> BackendError:
    return BackendError(
        say(
            "The path of a socket can have at most {limit} characters.",
            limit=_MAX_PATH_LENGTH,
        ),
        code="docker_address_invalid",
        advice=say("Create a symbolic link with a shorter path, and use that path."),
    )


def _with_password() -> BackendError:
    return BackendError(
        say("The address of an engine cannot contain a password."),
        code="docker_address_invalid",
        advice=say(
            "Remove it: over SSH, the panel logs in with a key of the user that runs "
            "it."
        ),
    )


def _socket_over_ssh(parts: SplitResult) -> BackendError:
    return BackendError(
        say(
            "Over SSH, the panel cannot choose the engine's socket ({path}).",
            path=quote(parts.path, 100),
        ),
        code="docker_address_invalid",
        advice=say(
            "Use ssh://{host}, and select the engine on that machine with: docker "
            "context use NAME.",
            host=quote(parts.netloc, 100),
        ),
    )
