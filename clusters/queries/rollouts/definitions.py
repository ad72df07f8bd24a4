"""The definitions of stored clusters, in the fields of a file for `apply`."""

from collections.abc import Collection
from typing import Any, NamedTuple

from django.db.models import Prefetch, Q

from clusters.core.etcd.default_options import declining_defaults
from clusters.core.quantities import format_size
from clusters.core.rollouts.differences import describe_spec, without_generated
from clusters.core.rollouts.fields import PROTECTED, SCHEDULE_FIELDS, THRESHOLDS, WINDOW
from clusters.core.spec import ClusterSpec
from clusters.models import Cluster, Member, Operation
from clusters.models.operation import ACTIVE_STATES, OperationKind, OperationState

_NOT_IN_FILE = ("replace_after", "free_space_days", "hands_off")


class Stored(NamedTuple):
    """A cluster with its spec and its definition."""

    cluster: Cluster
    spec: ClusterSpec
    definition: dict[str, Any]


def load_definitions(names: Collection[str]) -> dict[str, Stored]:
    """Return those of the clusters that exist, with a fixed number of queries."""
    rows = Cluster.objects.filter(name__in=names)
    rows = rows.select_related(
        "snapshot_schedule", "auto_defragmentation", "maintenance_window", "external"
    )
    members = Prefetch("members", Member.objects.select_related("host"))
    return {row.name: _describe(row) for row in rows.prefetch_related(members)}


def find_unfinished(names: Collection[str]) -> set[str]:
    """Return those of the clusters that have not formed, or are being deleted."""
    rows = Operation.objects.filter(
        Q(kind=OperationKind.CREATE, cluster__etcd_id="")
        | Q(kind=OperationKind.DELETE, state__in=ACTIVE_STATES),
        cluster__name__in=names,
    ).exclude(state=OperationState.SUCCEEDED)
    return set(rows.values_list("cluster_name", flat=True))


def export_definition(name: str) -> str:
    """Return a file that has the cluster's settings, without empty ones.

    It declines each default of a new cluster that this one lacks.
    """
    import yaml

    cluster, spec, definition = load_definitions([name])[name]
    definition["options"] = declining_defaults(spec.options, has_tls=definition["tls"])
    fields: dict[str, Any] = {
        n: value
        for n, value in without_generated(spec, definition).items()
        if value or isinstance(value, bool)
    }
    if thresholds := fields.get(THRESHOLDS):
        thresholds["min_size"] = format_size(thresholds["min_size"])
    text = yaml.safe_dump({"clusters": [fields]}, sort_keys=False, allow_unicode=True)
    others = (f"{n}={value}" for n in _NOT_IN_FILE if (value := getattr(cluster, n)))
    comment = ", ".join(others)
    return (
        f"# Set on the cluster, but not by a file: {comment}\n{text}"
        if comment
        else text
    )


def _describe(cluster: Cluster) -> Stored:
    spec = cluster.to_spec(cluster.members.all())
    schedule = getattr(cluster, "snapshot_schedule", None)
    snapshots = {"hours": None}
    if schedule is not None:
        snapshots = {name: getattr(schedule, name) for name in SCHEDULE_FIELDS}
    rule = getattr(cluster, "auto_defragmentation", None)
    window = getattr(cluster, "maintenance_window", None)
    more = {
        "auto_defragment": rule is not None,
        THRESHOLDS: {"percent": rule.percent, "min_size": rule.min_bytes}
        if rule
        else {},
        WINDOW: window
        and {
            "days": window.days,
            "start": f"{window.start:%H:%M}",
            "end": f"{window.end:%H:%M}",
            "time_zone": window.time_zone,
        },
        "snapshots": snapshots,
        PROTECTED: cluster.is_protected,
    }
    return Stored(cluster, spec, describe_spec(spec) | more)
