"""The evidence that a worker collects for the check-up. Times are Unix timestamps."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import pairwise
from typing import Any, Self

from clusters.core.etcd.flag_releases import (
    FEATURE_GATES,
    FORMER_NAMES,
    GATES,
    current_name,
)
from clusters.core.etcd.options import ALL_OPTIONS, OptionKind
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.etcd.v2_keys import V2Usage
from clusters.core.quantities import MILLISECOND, SECOND, parse_duration

# Other flags are not stored, because they can hold passwords and tokens.
STORED_FLAGS = frozenset(
    name.replace("_", "-")
    for name in (
        *(*ALL_OPTIONS, *FORMER_NAMES.values(), FEATURE_GATES),
        *("listen_client_urls", "listen_peer_urls"),
    )
)
AUTH_TOKEN = "auth-token"  # noqa: S105 (the name of a flag)
_SWITCHES = {n for n, one in ALL_OPTIONS.items() if one.kind == OptionKind.BOOLEAN}
# The flags that a managed cluster has with values of its own.
_OWN_FLAGS = re.compile(
    r"name|data-dir|config-file|feature-gates|listen-(client|peer)-urls"
    r"|(advertise|initial|discovery|peer|log).*"
    r"|(cert|key|trusted-ca)-file|client-cert-auth|auto-tls"
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Certificate:
    """A certificate, by the member or common name under which it is shown.

    `issuers` are the fingerprints of the CAs above it, the nearest first. A CA
    `is_intermediate` unless it signed itself.
    """

    name: str
    fingerprint: str
    expires_at: float
    subject: str = ""
    issuers: tuple[str, ...] = ()
    is_intermediate: bool = False

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(**{**stored, "issuers": tuple(stored.get("issuers", ()))})


@dataclass(frozen=True, kw_only=True, slots=True)
class History:
    """The range of revisions that a cluster keeps, as read at `read_at`.

    `oldest` is the compact revision, or 1 before the first compaction. It has had this
    value `since` the cluster was at `revision_since`. `has_advanced` means that the
    panel has seen it grow.
    """

    oldest: int
    revision: int
    read_at: float
    since: float
    revision_since: int
    has_advanced: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class Evidence:
    """The collected values; None if unknown.

    A managed cluster has only `history` and what concerns Kubernetes, which was last
    looked for at `checked_revision`.
    `flags` are the STORED_FLAGS on one member's command line, and
    `unsupported_flags` the names of those that no managed cluster can have. `quota` is
    negative if it is disabled. `unread_endpoints` use https but presented no
    certificate. `has_only_compaction_key` means that only that key shows Kubernetes.
    """

    history: History | None = None
    quota: int | None = None
    flags: Mapping[str, str] = field(default_factory=dict)
    unsupported_flags: tuple[str, ...] = ()
    has_authentication: bool | None = None
    has_kubernetes: bool | None = None
    has_only_compaction_key: bool = False
    has_openshift: bool | None = None
    checked_revision: int | None = None
    v2: V2Usage | None = None
    requires_certificate: bool | None = None
    anonymous_probe_at: float = 0.0
    server_certificates: tuple[Certificate, ...] = ()
    client_certificates: tuple[Certificate, ...] = ()
    authorities: tuple[Certificate, ...] = ()
    unread_endpoints: tuple[str, ...] = ()

    def as_json(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        values = dict(stored)
        for name in ("server_certificates", "client_certificates", "authorities"):
            values[name] = tuple(map(Certificate.from_json, stored.get(name, ())))
        for name in ("unread_endpoints", "unsupported_flags"):
            values[name] = tuple(stored.get(name, ()))
        if history := stored.get("history"):
            values["history"] = History(**history)
        if v2 := stored.get("v2"):
            values["v2"] = V2Usage(**v2)
        return cls(**values)


def update_history(
    previous: History | None, oldest: int, revision: int, now: float
) -> History:
    """Add a reading. One that goes back, as after a restore, starts a new record."""
    fresh = History(
        oldest=oldest,
        revision=revision,
        read_at=now,
        since=now,
        revision_since=revision,
    )
    if previous is None or oldest < previous.oldest or revision < previous.revision:
        return fresh
    if oldest > previous.oldest:
        return replace(fresh, has_advanced=True)
    return replace(previous, revision=revision, read_at=now)


def parse_flags(arguments: Sequence[str]) -> dict[str, str]:
    """Return the STORED_FLAGS of a command line. With a file, etcd ignores them."""
    flags = dict(_read_flags(arguments))
    if "config-file" in flags:
        return {}
    if gates := _read_gates(arguments):
        flags["feature-gates"] = ",".join(gates)
    if _uses_jwt(flags):  # etcd then ignores the lifetime of simple tokens
        flags.pop("auth-token-ttl", None)
        if seconds := _read_jwt_lifetime(flags[AUTH_TOKEN]):
            flags["auth-token-ttl"] = str(seconds)
    return {name: value for name, value in flags.items() if name in STORED_FLAGS}


def _uses_jwt(flags: Mapping[str, str]) -> bool:
    return flags.get(AUTH_TOKEN, "").partition(",")[0] == "jwt"


def _read_jwt_lifetime(setting: str) -> int | None:
    """Return its `ttl` as the closest value that `auth_token_ttl` can have."""
    values = dict(one.partition("=")[::2] for one in setting.split(","))
    if not (length := parse_duration(values.get("ttl", ""), MILLISECOND)):
        return None
    option = ALL_OPTIONS["auth_token_ttl"]
    return min(max(length // SECOND, option.low), option.high)


def find_unsupported_flags(arguments: Sequence[str]) -> tuple[str, ...]:
    flags = dict(_read_flags(arguments))
    # Managed clusters have simple tokens, so `auth-token` is named only for JWT.
    names = {name for name in flags if name != AUTH_TOKEN or _uses_jwt(flags)}
    refused = (name for name in sorted(names) if name.replace("-", "_") in REFUSED)
    gates = (gate.partition("=")[0].strip() for gate in _read_gates(arguments))
    return (
        *(name for name in refused if not _OWN_FLAGS.fullmatch(name)),
        *(f"feature-gates={gate[:60]}" for gate in gates if gate not in GATES.values()),
    )


def _read_gates(arguments: Sequence[str]) -> list[str]:
    """etcd joins the values if the flag is repeated."""
    values = (
        value for name, value in _read_flags(arguments) if name == "feature-gates"
    )
    return [gate for value in values for gate in value.split(",") if gate.strip()]


def _read_flags(arguments: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield each flag with its value, in any form that Go accepts."""
    for argument, following in pairwise([*arguments, ""]):
        name, has_value, value = argument.lstrip("-").partition("=")
        is_switch = current_name(name.replace("-", "_")) in _SWITCHES
        if argument.startswith("-"):
            yield name, value if has_value else "true" if is_switch else following
