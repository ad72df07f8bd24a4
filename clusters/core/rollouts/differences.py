"""Compare a definition from a file with that of a running cluster."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from clusters.core.etcd.releases import Version
from clusters.core.hosts.container_settings import SETTINGS, with_settings
from clusters.core.provisioning.fields import DISCOVERY_FIELDS
from clusters.core.reconfiguration.options import apply_option_changes
from clusters.core.spec import ClusterSpec
from clusters.core.tls.extra_names import normalize_server_names
from clusters.core.tls_state import TlsMode

# The current and the wanted value, by field; `options.NAME` names one option.
Differences = dict[str, tuple[Any, Any]]

# These change with the members, or hold a token, so an export leaves them out.
_NOT_EXPORTED = ("url", "token", "addresses")
# No operation changes these.
FIXED = frozenset(
    {
        *("bootstrap", "extra_members", "cluster_token", "bind_address", "network"),
        *("member_names", "member_aliases", "client_ports", "peer_ports", "discovery"),
    }
)


def describe_spec(spec: ClusterSpec) -> dict[str, Any]:
    """Return the fields of a definition that the spec holds, without secrets."""
    discovery = {
        name: list(value) if isinstance(value, tuple) else value
        for name in DISCOVERY_FIELDS
        if name not in _NOT_EXPORTED and (value := getattr(spec.ticket, name))
    }
    return {
        "name": spec.name,
        "size": spec.size,
        "version": spec.version,
        "hosts": sorted(spec.hosts),
        "bootstrap": str(spec.bootstrap),
        "discovery": discovery,
        "extra_members": len(spec.proxies),
        "cluster_token": spec.token,
        "bind_address": spec.bind_address,
        "network": spec.network,
        "tls": spec.tls.mode != TlsMode.OFF,
        "server_names": list(spec.server_names),
        "image": spec.image,
        "memory": spec.memory,
        "cpus": spec.cpus,
        "labels": dict(spec.labels),
        "options": dict(spec.options),
    }


def has_generated_token(spec: ClusterSpec) -> bool:
    pattern = rf"{re.escape(spec.name)}-[0-9a-f]{{6}}"
    return bool(spec.snapshot and re.fullmatch(pattern, spec.token))


def find_differences(
    spec: ClusterSpec, current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> Differences:
    """Return the given fields that differ. `current` is the cluster's definition."""
    pairs = (*_pair_plain(spec, current, wanted), *_pair_nested(spec, current, wanted))
    return {name: (old, new) for name, old, new in pairs if old != new}


def is_spread(spec: ClusterSpec, hosts: list[str], size: int = 0) -> bool:
    """Return whether the members use only these hosts, and as many as they can."""
    growth = max(size - spec.size, 0)
    has_enough = len(spec.hosts) + growth >= min(size or spec.size, len(set(hosts)))
    return set(spec.hosts) <= set(hosts) and has_enough


def _pair_plain(
    spec: ClusterSpec, current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> Iterator[tuple[str, Any, Any]]:
    target = with_settings(
        spec, {n: wanted[n] for n in SETTINGS if wanted.get(n, {}) != {}}
    )
    for name in SETTINGS:
        # An invalid limit is normalized to none; it must differ to be reported.
        invalid = wanted.get(name, "") if name in ("memory", "cpus") else None
        new = getattr(target, name)
        yield name, getattr(spec, name), new or invalid or new
    for name in ("size", "tls", "auto_defragment", "extra_members"):
        yield name, current[name], wanted.get(name, current[name])
    # Each restore in place generates another token.
    token = () if has_generated_token(spec) else ("cluster_token",)
    for name in ("bootstrap", *token, "bind_address", "network"):
        yield name, current[name], wanted.get(name) or current[name]
    if "server_names" in wanted:
        names = normalize_server_names(wanted["server_names"])
        yield "server_names", sorted(spec.server_names), sorted(names)
    if wanted.get("hosts") and not is_spread(spec, wanted["hosts"]):
        yield "hosts", current["hosts"], wanted["hosts"]
    # A minor version means any of its patches, so that a new release changes no file.
    version = wanted.get("version", "").strip().removeprefix("v")
    if version and version.split(".") != spec.version.split(".")[:2]:
        yield "version", spec.version, str(Version.parse(version) or version)


def _pair_nested(
    spec: ClusterSpec, current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> Iterator[tuple[str, Any, Any]]:
    options = apply_option_changes(spec.options, wanted.get("options", {}))
    for name in wanted.get("options", ()):
        yield f"options.{name}", spec.options.get(name), options.get(name)
    schedule = {"continuous": False} | current["snapshots"]
    is_off = wanted.get("snapshots", {}).get("hours", True) is None
    for name, value in wanted.get("snapshots", {}).items():
        if name == "hours" or not (is_off or value is None):
            yield f"snapshots.{name}", schedule.get(name), value
    for name, value in wanted.get("discovery", {}).items():
        if name != "addresses" and value:
            old = getattr(spec.ticket, name)
            yield (
                f"discovery.{name}",
                list(old) if isinstance(old, tuple) else old,
                value,
            )
    aliases = {member.name: list(member.aliases) for member in spec.members}
    for name, value in wanted.get("member_aliases", {}).items():
        yield f"member_aliases.{name}", aliases.get(name), value
    yield from _pair_members(spec, wanted)


def _pair_members(
    spec: ClusterSpec, wanted: Mapping[str, Any]
) -> Iterator[tuple[str, Any, Any]]:
    """After a resize, one list still includes the other."""
    for name, attribute, values in (
        ("member_names", "name", wanted.get("member_names")),
        ("client_ports", "client_port", wanted.get("client_ports")),
        ("peer_ports", "peer_port", wanted.get("peer_ports")),
        (
            "discovery.addresses",
            "address",
            wanted.get("discovery", {}).get("addresses"),
        ),
    ):
        old = [getattr(member, attribute) for member in spec.members]
        has_shrunk = (
            set(old) <= set(values or ()) and wanted.get("size", 0) <= spec.size
        )
        if values and not (set(values) <= set(old) or has_shrunk):
            yield name, old, values
