"""The fields of a definition in a file, and its JSON Schema."""

from collections.abc import Mapping
from typing import Any

from clusters.core.backups.panel_settings import SCHEDULE_NUMBERS
from clusters.core.etcd.options import ALL_OPTIONS
from clusters.core.provisioning.fields import (
    CLUSTER_FIELDS,
    DISCOVERY_FIELDS,
    PEM_KINDS,
    FieldKind,
    RequestField,
)

MAX_CLUSTERS = 1000
MAX_FILE_BYTES = 1 << 20

# Warnings are accepted per request, and a file that is checked in must hold no CA key.
FIELDS = {
    name: row
    for name, row in CLUSTER_FIELDS.items()
    if name != "accept" and row.kind not in PEM_KINDS
}
SCHEDULE_FIELDS = (*SCHEDULE_NUMBERS, "continuous")
THRESHOLDS, WINDOW = "defragment_thresholds", "maintenance_window"
PROTECTED = "protected"

_TEXT: dict[str, Any] = {"type": ["string", "number"]}
_TEXTS: dict[str, Any] = {"type": "array", "items": _TEXT}
_TYPES: Mapping[FieldKind, Mapping[str, Any]] = {
    FieldKind.TEXT: _TEXT,
    FieldKind.NUMBER: {"type": "integer"},
    FieldKind.FLAG: {"type": "boolean"},
    FieldKind.TEXTS: _TEXTS,
    FieldKind.NUMBERS: {"type": "array", "items": {"type": "integer"}},
    FieldKind.ALIASES: {"type": "object", "additionalProperties": _TEXTS},
    FieldKind.LABELS: {
        "type": "object",
        "additionalProperties": {"type": ["string", "number", "null"]},
    },
}


def build_schema() -> dict[str, Any]:
    """Return the JSON Schema of a file for `apply`."""
    option = {"type": ["string", "integer", "boolean", "array", "null"]}
    schedule = dict.fromkeys(SCHEDULE_NUMBERS, {"type": ["integer", "string", "null"]})  # noqa: RUF024 (only read)
    window = {"days": _TEXTS | {"type": ["array", "string"]}}
    window |= {"start": _TEXT, "end": _TEXT, "time_zone": _TEXT}
    cluster = _describe(FIELDS) | {
        "discovery": _object(_describe(DISCOVERY_FIELDS)),
        "options": _object(dict.fromkeys(ALL_OPTIONS, option)),
        "snapshots": _object(schedule | {"continuous": {"type": "boolean"}}),
        PROTECTED: {"type": "boolean"},
        THRESHOLDS: _object({"percent": _TEXT, "min_size": _TEXT}),
        WINDOW: _object(window)
        | {"type": ["object", "null"], "required": ["start", "end"]},
    }
    item = _object(cluster) | {"required": ["name"]}
    clusters = {"type": "array", "items": item, "maxItems": MAX_CLUSTERS}
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Cluster definitions",
        **_object({"clusters": clusters}),
        "patternProperties": {"^x-": {}},
        "required": ["clusters"],
    }


def _describe(rows: Mapping[str, RequestField]) -> dict[str, Any]:
    return {
        name: {**_TYPES[row.kind], "description": str(row.help)}
        | ({"enum": list(row.choices)} if row.choices else {})
        for name, row in rows.items()
    }


def _object(properties: Mapping[str, Any]) -> dict[str, Any]:
    return {"type": "object", "properties": properties, "additionalProperties": False}
