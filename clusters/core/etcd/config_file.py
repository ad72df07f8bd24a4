"""etcd's configuration file for the flags that the panel gives etcd 3.6 or later.

etcd ignores a key that it does not know, so a test compares both forms on real etcd.
Source: the JSON tags in etcd's `server/embed/config.go`.
"""

import json
import re
from collections.abc import Iterable
from fractions import Fraction
from typing import Any

from clusters.core.etcd.options import DURATION

_CLIENT_TLS, _PEER_TLS = "client-transport-security", "peer-transport-security"
_TLS_KEYS = ("cert-file", "key-file", "trusted-ca-file", "client-cert-auth")
_STORE = ("discovery-config", "client")
_STORE_TLS_KEYS = (
    *("cert", "key", "cacert"),
    *("insecure-transport", "insecure-skip-tls-verify"),
)
# The flags whose key has another name. The Raft timeouts have no key, but etcd applies
# those flags even beside a file.
_PATHS: dict[str, tuple[str, ...]] = {
    **{key: (_CLIENT_TLS, key) for key in _TLS_KEYS},
    **{f"peer-{key}": (_PEER_TLS, key) for key in _TLS_KEYS},
    "peer-skip-client-san-verification": (_PEER_TLS, "skip-client-san-verification"),
    # It has no tag, so the names of the Go fields are its keys.
    "client-crl-file": ("ClientTLSInfo", "CRLFile"),
    "socket-reuse-address": ("socket-options", "reuse-address"),
    "discovery-token": ("discovery-config", "token"),
    "discovery-endpoints": (*_STORE, "endpoints"),
    "discovery-user": (*_STORE, "auth", "username"),
    "discovery-password": (*_STORE, "auth", "password"),
    **{f"discovery-{key}": (*_STORE, "secure", key) for key in _STORE_TLS_KEYS},
}
_LISTS = {"cipher-suites", "discovery-endpoints", "log-outputs"}
# Texts that can look like a number, a switch or a duration.
_TEXTS = {
    *("name", "auto-compaction-retention", "distributed-tracing-service-name"),
    *("discovery-token", "discovery-user", "discovery-password"),
}
_NANOSECONDS = {"ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
_DURATION_PART = re.compile(r"([0-9.]+)(ms|s|m|h)")
# etcd reads the file as YAML, which refuses some of these, and JSON's surrogate pairs.
_NOT_ASCII = re.compile(r"[^\n -~]")


def format_config_file(flags: Iterable[str]) -> str:
    """Return the file for flags such as `--name=value`, or `--name` for a switch."""
    config: dict[str, Any] = {}
    for flag in flags:
        name, has_value, value = flag.removeprefix("--").partition("=")
        *sections, key = _PATHS.get(name, (name,))
        section = config
        for each in sections:
            section = section.setdefault(each, {})
        section[key] = _convert(name, value) if has_value else True
    text = json.dumps(config, indent=2, ensure_ascii=False)
    return _NOT_ASCII.sub(lambda found: f"\\U{ord(found[0]):08x}", text) + "\n"


def _convert(name: str, value: str) -> object:
    if name in _TEXTS | _LISTS:
        return value.split(",") if name in _LISTS else value
    if value in {"true", "false"}:
        return value == "true"
    if re.fullmatch(r"-?[0-9]+", value):
        return int(value)
    if DURATION.fullmatch(value):
        parts = _DURATION_PART.findall(value)
        return int(sum(Fraction(count) * _NANOSECONDS[unit] for count, unit in parts))
    return value
