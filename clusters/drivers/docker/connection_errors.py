"""Errors for an unreachable Docker engine, each with a code and advice."""

import errno
import os
import pwd
import ssl

from clusters.core.errors import Unavailable
from clusters.core.exception_chain import iter_causes
from clusters.core.text import Text, quote, say
from clusters.drivers.docker import stored_tls, tls
from clusters.drivers.docker.address import EngineAddress

_START_ADVICE = say("Start Docker, for example with: sudo systemctl start docker")


def translate_connection_error(
    error: BaseException, address: EngineAddress
) -> Unavailable:
    """Return the Unavailable error that matches the underlying OS or TLS error."""
    known = stored_tls.translate_error(error, address.url) if address.trust else None
    return known or _translate_cause(error, address)


def _translate_cause(error: BaseException, address: EngineAddress) -> Unavailable:
    causes = tuple(iter_causes(error))
    for cause in causes:
        if _lacks_client_certificate(cause, address):
            return _client_certificate_error(address)
        if isinstance(cause, ssl.SSLError) and address.trust is None:
            return _tls_error(cause, address)
        if isinstance(cause, ssl.SSLError) or address.tunnel is not None:
            continue  # its errno says nothing about the engine's socket
        if isinstance(cause, OSError) and cause.errno in _ERRORS_BY_ERRNO:
            return _ERRORS_BY_ERRNO[cause.errno](address)
    if is_timeout(error):
        return timeout_error(address)
    return _no_response_error(address, quote(str(causes[-1]), 200))


def is_timeout(error: BaseException) -> bool:
    """Return whether the error was caused by a timeout."""
    return any(isinstance(cause, TimeoutError) for cause in iter_causes(error))


def timeout_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say("The Docker engine at {url} responds too slowly.", url=address.display_url),
        code="docker_not_answering",
        advice=say("Check whether docker info responds. If not, restart the engine."),
    )


def api_changed_error(address: EngineAddress, message: str) -> Unavailable:
    return Unavailable(
        say(
            "The Docker engine at {url} was just upgraded or replaced: {words}",
            url=address.display_url,
            words=quote(message, 200),
        ),
        code="docker_not_answering",
        advice=say("Try again: the panel now uses the new engine."),
    )


def tls_required_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say(
            "The Docker engine at {url} accepts only TLS connections.",
            url=address.display_url,
        ),
        code="docker_tls_failed",
        advice=say(
            "Start the panel with DOCKER_CERT_PATH set to the folder with ca.pem, "
            "cert.pem and key.pem."
        ),
    )


def not_an_engine_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say("The server at {url} is not a Docker engine.", url=address.display_url),
        code="docker_not_an_engine",
        advice=say("Check the address of the host, or DOCKER_HOST."),
    )


def engine_changed_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say(
            "The Docker engine at {url} is not the same as before.",
            url=address.display_url,
        ),
        code="engine_changed",
        advice=say(
            "The panel changes nothing there. Restore the engine that has the "
            "members, or accept the new one; the members of the old one then count as "
            "lost."
        ),
    )


def _socket_missing_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say(
            "The Docker socket {path} does not exist.",
            path=address.format_location(str(address.socket)),
        ),
        code="docker_socket_absent",
        advice=say(
            "Install and start Docker. If its socket is elsewhere, set DOCKER_HOST."
        ),
    )


def _permission_error(address: EngineAddress) -> Unavailable:
    user = _current_user()
    return Unavailable(
        say(
            "{user} has no permission to use the Docker socket {path}.",
            user=user,
            path=address.format_location(str(address.socket)),
        ),
        code="docker_permission_denied",
        advice=say(
            "Add the user to the docker group (sudo usermod -aG docker {user}), log "
            "in again, and restart the panel.",
            user=user,
        ),
    )


def _connection_refused_error(address: EngineAddress) -> Unavailable:
    if address.socket is not None and not address.socket.is_socket():
        return Unavailable(
            say(
                "{path} is not a socket.",
                path=address.format_location(str(address.socket)),
            ),
            code="docker_socket_absent",
            advice=say(
                "Use the engine's socket, usually /var/run/docker.sock. If there is "
                "an empty folder at that path, Docker created it for a container that "
                "mounts the socket: remove it."
            ),
        )
    return Unavailable(
        say("No Docker engine is listening at {url}.", url=address.display_url),
        code="docker_not_answering",
        advice=_START_ADVICE,
    )


def _no_response_error(address: EngineAddress, message: Text) -> Unavailable:
    return Unavailable(
        say(
            "The Docker engine at {url} does not answer: {words}",
            url=address.display_url,
            words=message,
        ),
        code="docker_not_answering",
        advice=_START_ADVICE,
    )


def _lacks_client_certificate(error: BaseException, address: EngineAddress) -> bool:
    """Return whether the engine disconnected and the panel had no certificate."""
    if address.certificates is None or tls.has_client_certificate(address.certificates):
        return False
    is_disconnect = isinstance(error, ssl.SSLError | ConnectionError)
    return is_disconnect and not isinstance(
        error, ssl.SSLCertVerificationError | ConnectionRefusedError
    )


def _client_certificate_error(address: EngineAddress) -> Unavailable:
    return Unavailable(
        say(
            "The Docker engine at {url} closed the connection. The panel had no "
            "client certificate to present.",
            url=address.display_url,
        ),
        code="docker_tls_failed",
        advice=say(
            "If the engine requires client certificates, put cert.pem and key.pem "
            "into {folder}, readable by the panel. Otherwise check that the engine is "
            "running.",
            folder=str(address.certificates),
        ),
    )


def _tls_error(error: ssl.SSLError, address: EngineAddress) -> Unavailable:
    if error.reason == "WRONG_VERSION_NUMBER":
        return Unavailable(
            say("The server at {url} does not use TLS.", url=address.display_url),
            code="docker_tls_failed",
            advice=say(
                "Check the port: Docker uses 2376 for TLS. A local engine does not "
                "need TLS: to connect without it, start the panel without "
                "DOCKER_CERT_PATH, DOCKER_TLS_VERIFY and DOCKER_TLS."
            ),
        )
    return Unavailable(
        say(
            "The TLS connection to the Docker engine at {url} failed: {words}",
            url=address.display_url,
            words=quote(error.reason or str(error), 200),
        ),
        code="docker_tls_failed",
        advice=say(
            "The engine's certificate must be valid for its address and signed by "
            "ca.pem, and the engine must accept cert.pem."
        ),
    )


def _current_user() -> str:
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:  # a UID without a name, as in containers
        return f"uid {os.geteuid()}"


_ERRORS_BY_ERRNO = {
    errno.ENOENT: _socket_missing_error,
    errno.ENOTDIR: _socket_missing_error,
    errno.EACCES: _permission_error,
    errno.EPERM: _permission_error,
    errno.ECONNREFUSED: _connection_refused_error,
}
