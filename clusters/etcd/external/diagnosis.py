"""Find out why a gRPC call to an endpoint failed.

gRPC's messages mostly omit the cause, so the endpoint is dialed again without it. No
password is sent.
"""

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint, MemberAccess, Trust, Tunnel
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.external import endpoint_errors as errors
from clusters.core.observed import NO_TUNNEL, MemberReport, PortHolder
from clusters.core.spec import PEER_PORT
from clusters.etcd.certificates import build_ssl_context, read_served_certificate
from clusters.etcd.connection import client_arguments
from clusters.etcd.dialing import FORBIDDEN_SOCKET, open_socket
from clusters.etcd.external.exchange import (
    HTTP2_PREFACE,
    http_request,
    is_http2,
    try_exchange,
)
from clusters.etcd.external.tls_diagnosis import diagnose_handshake, grpc_tls_problem
from clusters.etcd.host_names import ForbiddenAddressError
from clusters.etcd.probe_failures import summarize_error

_UNRESOLVED_MESSAGES = ("DNS resolution failed", "errors resolving", "Name or service")
# A diagnosis takes several connections, of which few can time out.
_TIMEOUTS = 4
_MIN_SECONDS = 1.0
_REPORT_ERRORS = {
    "endpoint_refused": "connection refused",
    "endpoint_unresolved": "name not resolved",
    "endpoint_not_allowed": "address not allowed",
    "endpoint_unreachable": "no connection",
    "endpoint_tunnel_failed": NO_TUNNEL,
    "endpoint_needs_https": TlsFailure.PORT_IS_HTTPS.value,
    "endpoint_needs_http": TlsFailure.PORT_IS_HTTP.value,
    "endpoint_ca_unknown": TlsFailure.UNKNOWN_AUTHORITY.value,
    "endpoint_name_mismatch": TlsFailure.NAME_MISMATCH.value,
    "endpoint_certificate_expired": TlsFailure.EXPIRED.value,
    "endpoint_ca_expired": TlsFailure.INVALID.value,
    "endpoint_needs_certificate": TlsFailure.REFUSED.value,
    "endpoint_client_expired": TlsFailure.REFUSED.value,
    "endpoint_client_refused": TlsFailure.REFUSED.value,
}


def diagnose(
    access: MemberAccess, error: Any, seconds: float, *, skip_diagnosis: bool = False
) -> BackendError:
    """Return the error that names the cause of a failed call.

    With `skip_diagnosis`, a cause that gRPC does not name counts as "unreachable". A
    diagnosis opens several connections, which can bring a round-robin load balancer
    back to the same dead member for every retry.
    """
    url, message = access.client.url, str(error.details() or "")
    if message.startswith(("etcdserver:", "auth:")):
        return errors.rejected_error(url, message)
    if access.client.tunnel is None:
        if any(known in message for known in _UNRESOLVED_MESSAGES):
            return errors.unresolved_error(url)
        if "Connection refused" in message:
            return errors.refused_error(url)
    if skip_diagnosis and FORBIDDEN_SOCKET not in message:
        return errors.unreachable_error(url)
    return _find_cause_in_time(access, error, max(seconds, _MIN_SECONDS))


def _find_cause_in_time(
    access: MemberAccess, error: Any, seconds: float
) -> BackendError:
    # Resolving a name has no timeout, so the thread may have to be left behind.
    threads = ThreadPoolExecutor(max_workers=1)
    try:
        found = threads.submit(_find_cause, access, error, seconds)
        return found.result(seconds * _TIMEOUTS)
    except TimeoutError:
        return errors.unreachable_error(access.client.url)
    finally:
        threads.shutdown(wait=False)


def unreachable_report(
    access: MemberAccess, error: Any, problem: BackendError
) -> MemberReport:
    """Return the report of a failed probe, in the terms of a managed member's."""
    return MemberReport(
        endpoint=access.client.address,
        reachable=False,
        error=_REPORT_ERRORS.get(problem.code) or summarize_error(error),
        port_holder=PortHolder.PROGRAM if problem.code == "endpoint_not_etcd" else "",
    )


def serves_peers(access: MemberAccess, seconds: float) -> bool:
    """Return whether it is a peer port, where older releases serve gRPC too."""
    trust = client_arguments(access)[2]
    context = _unverified_context(trust) if trust else None
    return _is_peer_port(access.client, seconds, context)


def _find_cause(access: MemberAccess, error: Any, seconds: float) -> BackendError:
    endpoint, (address, _, trust) = access.client, client_arguments(access)
    if problem := connection_problem(endpoint, seconds):
        return problem
    is_late = error.code().name == "DEADLINE_EXCEEDED"
    context = _unverified_context(trust) if trust else None
    host, served = address.rpartition(":")[0], ""
    if trust or not is_late:
        usable = trust if context else None
        served = read_served_certificate(host, endpoint.port, seconds, usable)
    message = str(error.details() or "")
    if not served:
        # After an alert: it speaks TLS, but has no algorithm in common with the panel.
        refusal = "_ALERT_" in message and grpc_tls_problem(endpoint.url, message)
        silent = errors.silent_error(endpoint.url)
        return (
            silent if is_late else refusal or _plain_problem(endpoint, error, seconds)
        )
    if trust is None:
        return errors.needs_https_error(endpoint.url)
    problem = diagnose_handshake(access, served, message, seconds)
    # A peer port usually admits no client certificate, so only its number shows.
    is_peer = problem is not None and endpoint.port == PEER_PORT
    if is_peer or (context and _is_peer_port(endpoint, seconds, context)):
        return errors.peer_port_error(endpoint.url)
    return problem or _protocol_problem(endpoint, error, seconds, context)


def _unverified_context(trust: Trust) -> ssl.SSLContext | None:
    """Return a context for anonymous HTTP requests; None if the key is unusable."""
    try:
        context = build_ssl_context(trust, is_diagnostic=True)
    except ssl.SSLError:
        return None
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def connection_problem(  # noqa: PLR0911 (one for each cause)
    endpoint: Endpoint, seconds: float
) -> BackendError | None:
    if endpoint.tunnel is not None:
        return _tunnel_problem(endpoint.url, endpoint.tunnel, seconds)
    try:
        open_socket(endpoint.host, endpoint.port, seconds).close()
    except ForbiddenAddressError as error:
        return errors.forbidden_error(endpoint.url, error.reason)
    except socket.gaierror, UnicodeError:
        return errors.unresolved_error(endpoint.url)
    except ConnectionRefusedError:
        return errors.refused_error(endpoint.url)
    except OSError:
        return errors.unreachable_error(endpoint.url)
    return None


def _tunnel_problem(url: str, tunnel: Tunnel, seconds: float) -> BackendError | None:
    try:
        tunnel.check(seconds)
    except BackendError as error:
        if error.code == "forward_failed" and "refused" in str(error).lower():
            return errors.refused_error(url)
        return errors.tunnel_error(url, error)
    return None


def _plain_problem(endpoint: Endpoint, error: Any, seconds: float) -> BackendError:
    """Return the problem of a port that presents no certificate."""
    if _is_peer_port(endpoint, seconds, None):
        return errors.peer_port_error(endpoint.url)
    if endpoint.scheme == "https" and is_http2(
        try_exchange(endpoint, HTTP2_PREFACE, seconds)
    ):
        return errors.needs_http_error(endpoint.url)
    return _protocol_problem(endpoint, error, seconds, None)


def _is_peer_port(
    endpoint: Endpoint, seconds: float, context: ssl.SSLContext | None
) -> bool:
    reply = try_exchange(endpoint, http_request("/members"), seconds, context)
    return b"x-etcd-cluster-id" in reply.lower()


def _protocol_problem(
    endpoint: Endpoint, error: Any, seconds: float, context: ssl.SSLContext | None
) -> BackendError:
    """Return the problem of a port that admits the panel but fails its call."""
    code = error.code().name
    if code == "DEADLINE_EXCEEDED":
        return errors.silent_error(endpoint.url)
    reply = try_exchange(endpoint, http_request("/version"), seconds, context)
    if b'"etcdserver"' in reply:
        if (
            "Failed parsing HTTP/2" in str(error.details())
            or code != "UNAVAILABLE"
            # The plain port of --listen-client-http-urls closes HTTP/2 connections.
            or not (context or is_http2(try_exchange(endpoint, HTTP2_PREFACE, seconds)))
        ):
            return errors.without_grpc_error(endpoint.url)
        # The member has come up since the call.
        return errors.rejected_error(endpoint.url, summarize_error(error))
    if code == "UNAVAILABLE" and (not reply or is_http2(reply)):
        return errors.silent_error(endpoint.url)
    if reply.startswith(b"HTTP/"):
        reply = try_exchange(endpoint, http_request("/metrics"), seconds, context)
    has_metrics = b"# HELP etcd_" in reply
    build = errors.metrics_port_error if has_metrics else errors.not_etcd_error
    return build(endpoint.url)
