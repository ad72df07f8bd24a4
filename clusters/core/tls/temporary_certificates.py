"""The names and lifetimes of the certificates that `etcdpanel etcdctl` uses."""

import hashlib
from collections.abc import Iterator

from clusters.core.errors import Problem
from clusters.core.text import say
from clusters.core.tls.client_certificates import MAX_NAME_BYTES, validate_request

DEFAULT_MINUTES = 10
# Nothing can revoke such a certificate.
MAX_MINUTES = 60
LOCAL_NAME = "panel"
_DIGEST_LENGTH = 12


def default_common_name(user_name: str) -> str:
    """Return the etcd user for a panel user, or for a local command if there is none.

    The prefix keeps a panel user named `root` from being etcd's root.
    """
    name = f"{LOCAL_NAME}-{user_name}" if user_name else LOCAL_NAME
    encoded = name.encode()
    if len(encoded) <= MAX_NAME_BYTES:
        return name
    start = encoded[: MAX_NAME_BYTES - _DIGEST_LENGTH - 1].decode(errors="ignore")
    return f"{start}-{hashlib.sha256(encoded).hexdigest()[:_DIGEST_LENGTH]}"


def validate_temporary_request(name: str, minutes: int) -> Iterator[Problem]:
    """Yield the problems of a request; names follow the rules of other certificates."""
    yield from validate_request(name, days=1)
    if not 1 <= minutes <= MAX_MINUTES:
        text = say("Enter a lifetime of 1 to {most} minutes.", most=MAX_MINUTES)
        yield Problem(field="minutes", code="out_of_range", text=text)
