"""What REST and commands tell about a planned or running migration."""

from dataclasses import asdict
from typing import Any

from clusters.queries.cluster_rows import find_cluster
from clusters.queries.migration.differences import compare_clusters
from clusters.queries.migration.prepare import (
    certificate_advice,
)
from clusters.queries.migration.views import MigrationView
from clusters.queries.texts import translate

_UNKNOWN_PAIR: dict[str, Any] = {
    "carried": (),
    "differences": (),
    "certificate_advice": "",
}


def summarize_pair(
    source: str, target: str, *, is_switched: bool = False
) -> dict[str, Any]:
    """Return what the target gets from the source, and what clients will notice."""
    pair = find_cluster(source), find_cluster(target)
    if pair[0].is_managed or not pair[1].is_managed:
        return dict(_UNKNOWN_PAIR)
    found = compare_clusters(*pair, is_switched=is_switched)
    return {
        "carried": found.carried,
        "differences": [
            {"code": one.code.value, "message": translate(one.text)}
            for one in found.differences
        ],
        "certificate_advice": translate(certificate_advice(*pair)),
    }


def summarize_migration(view: MigrationView) -> dict[str, Any]:
    """Return the view's fields, and those that need the source if it is connected."""
    pair = _UNKNOWN_PAIR
    if view.is_source_connected:
        is_switched = view.switched_at is not None
        pair = summarize_pair(view.source, view.target, is_switched=is_switched)
    return asdict(view) | pair
