"""Test a snapshot, restore it in place, undo that, or recover a cluster."""

import secrets
import uuid
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.asking import Asker, active_operation, authorise, once
from clusters.actions.finding import find_cluster, refuse_outdated
from clusters.actions.fresh_check import refresh_observation
from clusters.actions.giving_way import start_instead
from clusters.actions.trials import try_uploaded
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.member_rules import BREAKS_QUORUM
from clusters.core.plan import StepKind
from clusters.core.plan.restoring import EARLIER
from clusters.core.rules import unaccepted
from clusters.core.text import say
from clusters.models import Cluster, Operation, Snapshot, StepRecord
from clusters.models.operation import Kind
from clusters.models.step import StepState
from clusters.queries.recovering import recovery
from clusters.queries.restoring import (
    away_problems,
    cluster_of,
    in_place_problems,
)
from clusters.queries.snapshots import kept_snapshot
from clusters.queries.undo import earlier_of, undo_problems, unsaved_earlier


def prove_snapshot(asker: Asker, snapshot_id: uuid.UUID | str) -> Operation:
    """Restore it on trial, and compare it with what its cluster held."""
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    if row.manifest.get("uploaded"):
        return try_uploaded(asker, row)
    request = {"name": cluster_of(row).name, "snapshot": row.key}
    return once(
        asker, Kind.PROVE, request, partial(_start, asker, Kind.PROVE, request, {})
    )


def restore_in_place(
    asker: Asker,
    snapshot_id: uuid.UUID | str,
    *,
    confirm: str,
    raise_revision: bool = True,
    accept: Sequence[str] = (),
) -> Operation:
    """Let a cluster go back to a snapshot of its own; `confirm` is its name.

    Its current data is saved as a snapshot, which `undo_restore` restores.
    """
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    name = cluster_of(row).name
    _refuse_unconfirmed(name, confirm)
    request = {
        "name": name,
        "snapshot": row.key,
        "raise_revision": raise_revision,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
    }

    def ask() -> Operation:
        refresh_observation(name)
        cluster = find_cluster(name)
        refuse_outdated(cluster, Kind.RESTORE)
        problems = (*in_place_problems(cluster, row), *away_problems(cluster))
        if wrong := unaccepted(problems, accept):
            raise SpecError(wrong)
        return _start(asker, Kind.RESTORE, request, _restore_choices(cluster))

    return once(asker, Kind.RESTORE, request, ask)


def undo_restore(
    asker: Asker,
    name: str,
    *,
    confirm: str,
    raise_revision: bool = True,
    accept: Sequence[str] = (),
    shown: str = "",
) -> Operation:
    """Restore the data that the last restore replaced; `confirm` is the cluster's name.

    `shown` is the ISO time of the restore that the user saw and confirmed.
    """
    authorise(asker)
    _refuse_unconfirmed(find_cluster(name).name, confirm)
    request = {
        "name": name,
        "undo": True,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        **({} if raise_revision else {"raise_revision": False}),
    }

    def ask() -> Operation:
        refresh_observation(name)
        cluster = find_cluster(name)
        refuse_outdated(cluster, Kind.RESTORE)
        earlier = earlier_of(cluster)
        if earlier and shown not in {"", earlier.since.isoformat()}:
            raise ConflictError(
                say("{name} was restored again in the meantime.", name=name),
                code="restored_again",
                advice=say(
                    "Review the data that the undo would now restore, then confirm "
                    "again."
                ),
            )
        if wrong := unaccepted(tuple(undo_problems(name)), accept):
            raise SpecError(wrong)
        key = earlier.snapshot.key if earlier and earlier.snapshot else EARLIER
        chosen = {**_restore_choices(cluster), "snapshot": key}
        return _start(asker, Kind.RESTORE, request, chosen)

    return once(asker, Kind.RESTORE, request, ask)


def recover_cluster(  # noqa: PLR0913 (a public function; its options are keywords)
    asker: Asker,
    name: str,
    *,
    confirm: str,
    accept: Sequence[str] = (),
    hosts: Sequence[str] = (),
    raise_revision: bool = True,
    shown: str = "",
) -> Operation:
    """Make a cluster whole again of what its surviving members have, though most are
    gone for good; `confirm` is its name.

    Members whose host is away go to the `hosts` in turn, or where the panel chooses.
    `shown` is the `fingerprint` of the recovery that the user saw and confirmed.
    """
    authorise(asker)
    cluster = find_cluster(name)
    request: dict[str, Any] = {
        "name": cluster.name,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        **({"hosts": list(hosts)} if hosts else {}),
        **({} if raise_revision else {"raise_revision": False}),
    }

    def ask() -> Operation:
        _refuse_unconfirmed(cluster.name, confirm)
        refresh_observation(cluster.name)
        refuse_outdated(cluster, Kind.RECOVER)
        found = recovery(cluster.name, hosts)
        if wrong := unaccepted(found.problems, accept):
            raise SpecError(wrong)
        if shown not in {"", found.fingerprint}:
            raise ConflictError(
                say("The remaining data of {name} has changed.", name=name),
                code="source_changed",
                advice=say(
                    "Review the data that the recovery would now use, then confirm "
                    "again."
                ),
            )
        # The clock of a new host is no reason to stay without a cluster.
        accepted = [*request["accept"], "clock_differs"]
        chosen = {**_restore_choices(cluster), **found.request, "accept": accepted}
        return _start(asker, Kind.RECOVER, request, chosen)

    return once(asker, Kind.RECOVER, request, ask)


def retry_restore(asker: Asker, old: Operation, cluster: Cluster) -> Operation:
    """Repeat a restore, undo or recovery, checked against the cluster as it is now."""
    steps = old.steps.filter(started_at__isnull=False)
    later = StepRecord.objects.filter(
        operation__cluster=cluster,
        operation__created_at__gte=old.created_at,
        kind=StepKind.COMMIT_DATA,
        state=StepState.SUCCEEDED,
    )
    if later.exists():
        raise ConflictError(
            say(
                "{name} already uses restored data. A retry would replace what was "
                "written since.",
                name=cluster.name,
            ),
            code="superseded",
        )
    request = dict(old.request)
    if row := Snapshot.objects.filter(key=request.get("snapshot", "")).first():
        problems = tuple(in_place_problems(cluster, row))
        if wrong := unaccepted(problems, request["accept"]):
            raise SpecError(wrong)
    # Volumes that a member has run on are never overwritten.
    has_run = steps.filter(kind=StepKind.START_MEMBER).exists()
    chosen = _restore_choices(cluster) if has_run else {}
    return _start(asker, Kind(old.kind), request, chosen)


def _restore_choices(cluster: Cluster) -> dict[str, Any]:
    """`mark` is the suffix of the new volumes and of the new cluster token."""
    return {"mark": secrets.token_hex(3), **unsaved_earlier(cluster)}


def _start(
    asker: Asker,
    kind: Kind,
    request: Mapping[str, Any],
    chosen: Mapping[str, Any],
) -> Operation:
    """`chosen` is added after hashing, so that equal requests have equal hashes."""
    cluster: Cluster = find_cluster(request["name"])
    with transaction.atomic():
        running = active_operation(cluster.name)
        operation = start_instead(asker, kind, cluster, request, running)
        operation.request = {**request, **chosen}
        operation.save(update_fields=["request"])
    return operation


def _refuse_unconfirmed(name: str, confirm: str) -> None:
    if confirm != name:
        text = say(
            "Type {name} to confirm: all clients must reconnect and resync.", name=name
        )
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
