"""The rules for client certificates: their names, lifetimes and CAs."""

import re
import unicodedata
from collections.abc import Iterator

from clusters.core.errors import Problem
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.core.tls.names import PANEL_COMMON_NAME

DEFAULT_DAYS = 365
MAX_DAYS = 5 * 365
# Per cluster, not counting those that are revoked or expired.
MAX_CERTIFICATES = 500
# The limit of X.509 for a common name.
MAX_NAME_BYTES = 64
RESERVED_NAMES = frozenset({PANEL_COMMON_NAME, "etcdpanel"})

_NAME = re.compile(r"\w[\w.@:+-]*")


def validate_request(name: str, days: int) -> Iterator[Problem]:
    """Yield the problems of a request for a certificate."""
    if problem := _name_problem(name):
        yield problem
    if not 1 <= days <= MAX_DAYS:
        text = say("Enter a lifetime of 1 to {most} days.", most=MAX_DAYS)
        yield Problem(field="days", code="out_of_range", text=text)


def normalize_serial(serial: str) -> str:
    """Return a serial number as it is stored, also from openssl's `0A:1B` format."""
    digits = serial.strip().lower().removeprefix("serial=").removeprefix("0x")
    return digits.replace(":", "").lstrip("0")


def trusted_by_any(spec: ClusterSpec) -> frozenset[int]:
    """Return the generations of CAs that at least one member trusts."""
    return frozenset(n for m in spec.members for n in spec.tls_of(m).trusted)


def issuing_generation(spec: ClusterSpec) -> int | None:
    """Return the newest generation of CAs that all members trust, if there is one."""
    states = [spec.tls_of(member) for member in spec.members]
    common = (n for n in trusted_by_any(spec) if all(n in s.trusted for s in states))
    return max(common, default=None)


def _name_problem(name: str) -> Problem | None:
    if not name:
        code, text = "required", say("This field is required.")
    elif "".join(unicodedata.normalize("NFKC", name).split()).casefold() in (
        RESERVED_NAMES
    ):
        code = "name_reserved"
        text = say(
            "The names root and etcdpanel are reserved: etcd takes the name as the "
            "user, and these have full access. Name it after the client, such as app."
        )
    elif not _NAME.fullmatch(name):
        code = "invalid"
        text = say(
            "Use letters, digits and the characters _ . @ : + -, and begin with a "
            "letter or digit."
        )
    elif len(name.encode()) > MAX_NAME_BYTES:
        code, text = "too_long", say("Use at most {most} bytes.", most=MAX_NAME_BYTES)
    else:
        return None
    return Problem(field="name", code=code, text=text)
