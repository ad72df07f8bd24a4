"""Compare a definition from a file with that of a running cluster."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import asdict
from typing import Any

from clusters.core.backups.change_log import (
    DEFAULT_UPLOAD_SECONDS,
    DEFAULT_WINDOW_HOURS,
)
from clusters.core.backups.retention import RetentionRule
from clusters.core.etcd.flag_releases import format_value
from clusters.core.etcd.releases import Version
from clusters.core.hosts.container_settings import SETTINGS, with_settings
from clusters.core.maintenance import DEFAULT_MIN_BYTES, DEFAULT_PERCENT
from clusters.core.members.bind_address import normalize_bind_address
from clusters.core.provisioning.fields import DISCOVERY_FIELDS
from clusters.core.reconfiguration.options import apply_option_changes
from clusters.core.rollouts.fields import PROTECTED, SCHEDULE_FIELDS, THRESHOLDS, WINDOW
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
        *("bootstrap", "extra_members", "cluster_token", "network"),
        *("member_names", "member_aliases", "client_ports", "peer_ports", "discovery"),
        "advertised_hosts",
    }
)
DEFAULT_SCHEDULE = {
    "hours": 1,
    **asdict(RetentionRule()),
    "window_hours": DEFAULT_WINDOW_HOURS,
    "upload_seconds": DEFAULT_UPLOAD_SECONDS,
    "continuous": False,
}


def describe_spec(spec: ClusterSpec) -> dict[str, Any]:
    """Return the fields of a definition that the spec holds, without secrets."""
    discovery = {
        name: list(value) if isinstance(value, tuple) else value
        for name in DISCOVERY_FIELDS
        if name not in _NOT_EXPORTED and (value := getattr(spec.discovery, name))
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


def without_generated(
    spec: ClusterSpec, definition: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the definition without the values that the panel has chosen."""
    found = dict(definition)
    if spec.token == spec.name or (spec.snapshot and _is_generated(spec, spec.token)):
        del found["cluster_token"]
    # The records of an external DNS server depend on the subnet.
    if spec.discovery.dns != "external":
        found["discovery"] = {
            n: x for n, x in found["discovery"].items() if n != "subnet"
        }
    return found


def _is_generated(spec: ClusterSpec, token: str) -> bool:
    """Return whether it has the form of the token that a restore in place generates."""
    return bool(re.fullmatch(rf"{re.escape(spec.name)}-[0-9a-f]{{6}}", token))


def resolve_schedule(
    current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the whole schedule after a change. Any value turns one on that is off."""
    before = {"continuous": False, **current}
    given = {n: x for n, x in wanted.items() if x is not None and x != before.get(n)}
    is_on = bool(current["hours"] or given)
    if not wanted.get("hours", is_on) and "hours" not in given:
        return {"hours": None}
    return {**(current if current["hours"] else DEFAULT_SCHEDULE), **given}


def find_differences(
    spec: ClusterSpec, current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> Differences:
    """Return the given fields that differ. `current` is the cluster's definition."""
    pairs = (
        *_pair_plain(spec, current, wanted),
        *_pair_nested(spec, wanted),
        *pair_settings(current, wanted),
    )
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
    for name in ("size", "tls", "extra_members"):
        yield name, current[name], wanted.get(name, current[name])
    # Each restore in place generates another token, which earlier exports include.
    tokens = (spec.token if spec.snapshot else "", wanted.get("cluster_token", ""))
    token = () if any(_is_generated(spec, t) for t in tokens) else ("cluster_token",)
    for name in ("bootstrap", *token, "network"):
        yield name, current[name], wanted.get(name) or current[name]
    address = normalize_bind_address(wanted.get("bind_address") or spec.bind_address)
    yield "bind_address", spec.bind_address, address
    if "server_names" in wanted:
        names = normalize_server_names(wanted["server_names"])
        yield "server_names", sorted(spec.server_names), sorted(names)
    if wanted.get("hosts") and not is_spread(spec, wanted["hosts"]):
        yield "hosts", current["hosts"], wanted["hosts"]
    # A minor version means any of its patches, so that a new release changes no file.
    version = wanted.get("version", "").strip().removeprefix("v")
    if version and version.split(".") != spec.version.split(".")[:2]:
        yield "version", spec.version, str(Version.parse(version) or version)


def pair_settings(
    current: Mapping[str, Any], wanted: Mapping[str, Any]
) -> Iterator[tuple[str, Any, Any]]:
    """Yield the values before and after, of what changes without an operation."""
    off, schedule = {"continuous": False}, current["snapshots"]
    before = off | schedule
    after = off | resolve_schedule(schedule, wanted.get("snapshots", {}))
    for name in SCHEDULE_FIELDS:
        yield f"snapshots.{name}", before.get(name), after.get(name)
    is_on = wanted.get("auto_defragment", current["auto_defragment"])
    yield "auto_defragment", current["auto_defragment"], is_on
    for name, default in (
        ("percent", DEFAULT_PERCENT),
        ("min_size", DEFAULT_MIN_BYTES),
    ):
        old = current[THRESHOLDS].get(name)
        new = wanted.get(THRESHOLDS, {}).get(name, default if old is None else old)
        yield f"{THRESHOLDS}.{name}", old, new if is_on else None
    yield WINDOW, current[WINDOW], wanted.get(WINDOW, current[WINDOW])
    is_protected = current.get(PROTECTED, False)
    yield PROTECTED, is_protected, wanted.get(PROTECTED, is_protected)


def _pair_nested(
    spec: ClusterSpec, wanted: Mapping[str, Any]
) -> Iterator[tuple[str, Any, Any]]:
    options = apply_option_changes(spec.options, wanted.get("options", {}))
    for name in wanted.get("options", ()):
        old, new = spec.options.get(name), options.get(name)
        # REST stores a retention of 0 as a number, and a file gives it as text.
        is_same = None not in (old, new) and format_value(old) == format_value(new)
        yield f"options.{name}", old, old if is_same else new
    for name, value in wanted.get("discovery", {}).items():
        if name != "addresses" and value:
            old = getattr(spec.discovery, name)
            yield (
                f"discovery.{name}",
                list(old) if isinstance(old, tuple) else old,
                value,
            )
    aliases = {member.name: list(member.aliases) for member in spec.members}
    for name, value in wanted.get("member_aliases", {}).items():
        yield f"member_aliases.{name}", aliases.get(name), value
    yield from _pair_members(spec, wanted)
    advertised = [spec.advertised_client(member).host for member in spec.members]
    # Published members advertise their machines, whatever was requested.
    hosts = () if spec.is_published else wanted.get("advertised_hosts")
    if hosts and {*map(str.lower, hosts)}.isdisjoint(map(str.lower, advertised)):
        yield "advertised_hosts", advertised, hosts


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
