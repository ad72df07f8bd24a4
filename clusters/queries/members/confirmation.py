"""The changed settings and plan fingerprint shown when confirming a change."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from django.utils.translation import gettext as _

from clusters.core.etcd.auto_compaction import describe_retention
from clusters.core.etcd.default_options import RETENTION
from clusters.core.etcd.option_input import format_option
from clusters.core.etcd.options import ALL_OPTIONS
from clusters.core.members.fault_tolerance import FaultTolerance
from clusters.core.provisioning.fields import CONTAINER_FIELDS
from clusters.core.spec import ClusterSpec
from clusters.models import Cluster
from clusters.queries.texts import translate


@dataclass(frozen=True, slots=True)
class SettingChange:
    """One setting before and after a change, in the active language."""

    name: str
    old: str
    new: str


def setting_changes(
    spec: ClusterSpec, request: Mapping[str, Any], size: int
) -> tuple[SettingChange, ...]:
    """Return the settings that an operation with this request changes."""
    rows: list[tuple[str, Any, Any]] = [
        (_("Members"), spec.size, size),
        (_("Version"), spec.version, request.get("version_then", spec.version)),
        (_("Image"), spec.image, request.get("image_then") or spec.image),
        (
            _("Bind address"),
            spec.bind_address,
            request.get("bind_address_then", spec.bind_address),
        ),
    ]
    options = request.get("options_then", spec.options)
    for name, option in ALL_OPTIONS.items():
        rows.append((option.flag, _option(spec.options, name), _option(options, name)))
    for name, value in request.get("container_then", {}).items():
        label = translate(CONTAINER_FIELDS[name].label)
        rows.append((label, getattr(spec, name), value))
    return tuple(
        SettingChange(name, _display(old), _display(new))
        for name, old, new in rows
        if old != new
    )


def plan_fingerprint(
    cluster: Cluster, tolerance: FaultTolerance, plan: Mapping[str, Any]
) -> str:
    """Hash the cluster's generation, its fault tolerance and the planned result."""
    parts = [str(cluster.pk), cluster.generation, asdict(tolerance), dict(plan)]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()[:32]


def _option(options: Mapping[str, Any], name: str) -> str:
    if name not in options:
        return ""
    if name == RETENTION:
        return translate(describe_retention(options))
    text, unit = format_option(name, options[name]), ALL_OPTIONS[name].unit
    return f"{text} {unit}" if unit in {"ms", "s"} else text


def _display(value: Any) -> str:
    if isinstance(value, Mapping):
        value = ", ".join(f"{name}={text}" for name, text in value.items())
    return str(value) or _("default")
