"""TLS to a Docker engine with a host's stored certificates, which stay in memory."""

import errno
import socket
import ssl
from typing import Any

import requests.adapters
import urllib3.exceptions

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.access import Trust
from clusters.core.exception_chain import iter_causes
from clusters.core.text import Text, Value, quote, say
from clusters.etcd.certificates import build_ssl_context

_NO_ROUTE = frozenset({errno.EHOSTUNREACH, errno.ENETUNREACH, errno.EHOSTDOWN})


class TrustAdapter(requests.adapters.HTTPAdapter):
    """A requests adapter that trusts only the given CA and presents the given key."""

    def __init__(self, trust: Trust, pool_size: int) -> None:
        try:
            self._context = build_ssl_context(trust)
        except (ssl.SSLError, ValueError, TypeError) as error:
            raise _unusable_error(error) from error
        super().__init__(pool_maxsize=pool_size)

    def build_connection_pool_key_attributes(self, *args: Any, **kwargs: Any) -> Any:
        host, _settings = super().build_connection_pool_key_attributes(*args, **kwargs)
        return host, {"ssl_context": self._context, "cert_reqs": "CERT_REQUIRED"}

    def cert_verify(self, *args: Any, **kwargs: Any) -> None:
        """Do nothing: requests would add its bundle of public CAs to the context."""


def translate_error(error: BaseException, url: Value) -> Unavailable | None:
    """Return the error for an unreachable machine or a failed handshake, if it is."""
    causes = tuple(iter_causes(error))
    for cause in causes:
        if isinstance(cause, ssl.SSLError):
            return _handshake_error(cause, url)
    if any(map(_is_unreachable, causes)):
        return Unavailable(
            say("The machine at {url} does not answer.", url=url),
            code="host_unreachable",
            advice=say(
                "Check that the machine is running, that its address is correct, and "
                "that no firewall blocks the engine's port."
            ),
        )
    return None


def _is_unreachable(error: BaseException) -> bool:
    # NewConnectionError is a subclass, and also stands for a refused connection.
    return (
        type(error) is urllib3.exceptions.ConnectTimeoutError
        or isinstance(error, socket.gaierror)
        or (isinstance(error, OSError) and error.errno in _NO_ROUTE)
    )


def _handshake_error(error: ssl.SSLError, url: Value) -> Unavailable | None:
    reason = getattr(error, "reason", None) or ""
    if isinstance(error, ssl.SSLCertVerificationError):
        return _tls_error(
            say(
                "The certificate of the Docker engine at {url} is not trusted: {words}",
                url=url,
                words=quote(error.verify_message, 200),
            ),
            say(
                "Give the host the CA that signed the engine's certificate, and an "
                "address that the certificate names."
            ),
        )
    if reason == "WRONG_VERSION_NUMBER":
        return _tls_error(
            say("The server at {url} does not use TLS.", url=url),
            say("Check the port: Docker uses 2376 for TLS."),
        )
    if "ALERT" not in reason and not isinstance(error, ssl.SSLEOFError):
        return None
    return _tls_error(
        say(
            "The Docker engine at {url} ended the TLS connection: {words}",
            url=url,
            words=quote(reason or str(error), 200),
        ),
        say(
            "Give the host a client certificate that has not expired and is signed by "
            "the CA in the engine's --tlscacert."
        ),
    )


def _tls_error(text: Text, advice: Text) -> Unavailable:
    return Unavailable(text, code="docker_tls_failed", advice=advice)


def _unusable_error(error: Exception) -> BackendError:
    return BackendError(
        say(
            "The host's TLS certificates cannot be loaded: {words}",
            words=quote(getattr(error, "reason", None) or str(error), 200),
        ),
        code="docker_tls_failed",
        advice=say(
            "Enter the CA, the client certificate and its key again, in PEM format "
            "and without a passphrase."
        ),
    )
