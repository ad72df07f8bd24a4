"""What would refuse the restore of a moment, for dry runs and the restore itself."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from typing import Any, Self

from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.key_validation import selection_problems
from clusters.core.backups.kubernetes_keys import names_kubernetes_keys, objects_warning
from clusters.core.errors import Problem, field_error
from clusters.core.text import say
from clusters.models import Snapshot
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.advisory import refuse_unaccepted
from clusters.queries.backups.point_in_time import (
    PointInTimePreview,
    PointInTimeTarget,
    parse_target,
)
from clusters.queries.backups.replacement import RestoredData
from clusters.queries.backups.restore_preview import RestorePreview, preview_restore
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.stored_data import chosen_data_warnings


@dataclass(frozen=True, kw_only=True, slots=True)
class Moment:
    """A time, `latest` or a revision. The ID of a `snapshot` selects its history."""

    at: str = ""
    revision: int | None = None
    snapshot: str = ""

    def or_newest(self) -> Self:
        """Return the data that a new cluster gets if a request names only a cluster."""
        return replace(self, at="latest") if self == Moment() else self

    def parse(self, name: str) -> PointInTimeTarget:
        return parse_target(name, self.at, self.revision, self.snapshot)


def check_as_new(
    name: str, point_in_time: PointInTimePreview, new_name: str, **options: Any
) -> RestorePreview:
    """Describe a new cluster with the previewed data; raise SpecError if refused."""
    source = get_snapshot(point_in_time.source) if point_in_time.source else None
    row = require_stored(name, point_in_time.revision, source)
    preview = preview_restore(row.pk, new_name, data_of=name, **options)
    refuse_unaccepted(as_new_warnings(row, point_in_time), options["accept"])
    return preview


def as_new_warnings(
    source: Snapshot, point_in_time: PointInTimePreview
) -> Iterator[Problem]:
    """Yield the warnings about the data of a moment, for a new cluster."""
    data = RestoredData(
        source=source,
        revision=point_in_time.revision,
        keys=point_in_time.keys_afterwards,
    )
    yield from point_in_time.cautions
    yield from chosen_data_warnings(source.cluster_uuid, data)


def check_keys(
    name: str,
    moment: Moment,
    point_in_time: PointInTimePreview,
    selection: KeySelection,
    accept: Collection[str],
) -> None:
    """Raise what would refuse a restore of keys, for a dry run."""
    moment.parse(name).require_cluster()
    require_permitted(name, OperationKind.RESTORE_KEYS)
    refuse_unaccepted((*point_key_problems(selection), *point_in_time.cautions), accept)


def point_key_problems(selection: KeySelection) -> list[Problem]:
    """Without a comparison, only the selection shows that keys are Kubernetes'."""
    problems = list(selection_problems(selection))
    if not problems and names_kubernetes_keys(selection):
        problems.append(objects_warning())
    return problems


def require_stored(name: str, revision: int, row: Snapshot | None) -> Snapshot:
    """Return the source for a new cluster, whose operation cannot read the old one."""
    if row:
        return row
    text = say(
        "No backup has revision {revision}. Unless etcd has compacted it, a new "
        "snapshot will: take one of {name}, then try again.",
        revision=revision,
        name=name,
    )
    raise field_error("at", "snapshot_required", text)
