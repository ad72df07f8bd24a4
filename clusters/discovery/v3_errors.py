"""Translation of a v3 discovery store's errors into error codes and advice."""

import re
from dataclasses import dataclass

from clusters.core.discovery_config import REGISTRY
from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import Text, Value, quote, say
from clusters.etcd.dialing import FORBIDDEN_SOCKET
from clusters.etcd.http import MAX_QUOTE_LENGTH
from clusters.etcd.keys import RpcCallError


@dataclass(frozen=True, kw_only=True, slots=True)
class _ErrorPattern:
    """A known error. `pattern` matches the etcd or gRPC message plus status name."""

    pattern: str
    code: str
    text: Text
    advice: Text


_ERROR_PATTERNS = (
    _ErrorPattern(
        pattern=FORBIDDEN_SOCKET,
        code="store_address_invalid",
        text=say("The host name in {url} resolves to a forbidden address."),
        advice=say("Correct the name or its DNS record."),
    ),
    _ErrorPattern(
        pattern=r"certificate|SSL_ERROR|TSI_|Tls handshake|security handshaker"
        r"|Hostname Verification",
        code="store_certificate",
        text=say("TLS to the discovery store at {url} failed: {words}"),
        advice=say(
            "The store's certificate must be valid for its address and signed by the "
            "configured CA. If the store requires client certificates, add a "
            "certificate and its key."
        ),
    ),
    _ErrorPattern(
        pattern=(
            r"authentication failed, invalid user|invalid auth token|UNAUTHENTICATED"
        ),
        code="store_login_refused",
        text=say(
            "The discovery store at {url} rejected the user name or the password."
        ),
        advice=say(
            "Check both with: etcdctl --endpoints={url} --user USER get {registry}"
        ),
    ),
    _ErrorPattern(
        pattern=r"user name is empty",
        code="store_login_refused",
        text=say("The discovery store at {url} requires a user name and a password."),
        advice=say("Enter the store's user name and password, or use another store."),
    ),
    _ErrorPattern(
        pattern=r"permission denied|PERMISSION_DENIED",
        code="store_permission",
        text=say(
            "The user has no permission to read and write {registry} in the "
            "store at {url}."
        ),
        advice=say(
            "Grant it with: etcdctl --endpoints={url} --user root role grant-permission"
            " ROLE --prefix=true readwrite {registry}"
        ),
    ),
    _ErrorPattern(
        pattern=r"http1\.x|UNIMPLEMENTED|HTTP status|Failed parsing HTTP/2",
        code="not_a_store",
        text=say(
            "The server at {url} is not etcd, or it expects https instead of http."
        ),
        advice=say(
            "Check the address of the store, and whether it uses http or https."
        ),
    ),
)


def translate_rpc_error(error: RpcCallError, url: str) -> BackendError:
    """Return the BackendError for a gRPC error from the store at `url`."""
    message, reason = f"{error.message} {error.code}", _extract_reason(error)
    params: dict[str, Value] = {
        "url": url,
        "registry": REGISTRY,
        "words": reason,
    }
    for known in _ERROR_PATTERNS:
        if re.search(known.pattern, message, re.IGNORECASE):
            text = Text(known.text.template, params)
            advice = Text(known.advice.template, params)
            return BackendError(text, code=known.code, advice=advice)
    if error.is_unreachable:
        return _unreachable_error(reason, url)
    return BackendError(
        say(
            "The discovery store at {url} returned an error: {words}",
            url=url,
            words=reason,
        ),
        code="store_refused",
        advice=say("Check the store's log, then try again."),
    )


def _unreachable_error(reason: Text, url: str) -> Unavailable:
    return Unavailable(
        say(
            "The discovery store at {url} does not answer: {reason}",
            url=url,
            reason=reason,
        ),
        code="store_unreachable",
        advice=say(
            "Check that the store is running, its address, and whether it uses "
            "http or https."
        ),
    )


def _extract_reason(error: RpcCallError) -> Text:
    """Extract the cause, which gRPC puts after addresses and internal states."""
    for pattern, reason in _REASONS:
        if re.search(pattern, f"{error.message} {error.code}", re.IGNORECASE):
            return reason
    cause = _BEFORE_CAUSE.sub("", " ".join(error.message.split()), count=1)
    return quote(cause.removesuffix(": OK") or error.code, MAX_QUOTE_LENGTH)


_REASONS = (
    (r"Unwrap failed", say("it may require a client certificate")),
    (r"security handshaker", say("the client certificate or its key is invalid")),
    (r"Hostname Verification", say("its certificate is not valid for this address")),
    (r"refused", say("no program is listening there")),
    (r"DNS|name or service|resolution", say("the hostname cannot be resolved")),
    (r"no leader", say("it has no leader")),
    (r"DEADLINE_EXCEEDED|timed out|timeout", say("no answer in time")),
    (
        r"closed|reset|\bEOF\b|UNEXPECTED_EOF",
        say("it closed the connection without an answer"),
    ),
)

_BEFORE_CAUSE = re.compile(
    r"^(.*last error: )?(\w+: ipv[46]:\S+: )?(.*CERTIFICATE_VERIFY_FAILED: )?"
)
