"""Test a snapshot, restore it in place, undo that, or recover a cluster."""

import secrets
import uuid
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.asking import Asker, active_operation, authorise, once
from clusters.actions.finding import find_cluster
from clusters.actions.giving_way import start_instead
from clusters.actions.trials import try_uploaded
from clusters.core.errors import Problem, SpecError
from clusters.core.member_rules import BREAKS_QUORUM
from clusters.core.rules import unaccepted
from clusters.core.text import say
from clusters.models import Cluster, Operation
from clusters.models.operation import Kind
from clusters.queries.recovering import recovery
from clusters.queries.restoring import (
    away_problems,
    cluster_of,
    earlier_of,
    in_place_problems,
)
from clusters.queries.snapshots import kept_snapshot


def prove_snapshot(asker: Asker, snapshot_id: uuid.UUID | str) -> Operation:
    """Restore it on trial, and compare it with what its cluster held."""
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    if row.manifest.get("uploaded"):
        return try_uploaded(asker, row)
    request = {"name": cluster_of(row).name, "snapshot": row.key}
    return _once(asker, Kind.PROVE, request)


def restore_in_place(
    asker: Asker,
    snapshot_id: uuid.UUID | str,
    *,
    confirm: str,
    raise_revision: bool = True,
) -> Operation:
    """Let a cluster go back to a snapshot of its own; `confirm` is its name.

    What it holds now is kept for days, and `undo_restore` returns to it.
    """
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    cluster = cluster_of(row)
    _refuse_unconfirmed(cluster.name, confirm)
    if wrong := (*in_place_problems(cluster, row), *away_problems(cluster)):
        raise SpecError(wrong)
    request = {
        "name": cluster.name,
        "snapshot": row.key,
        "raise_revision": raise_revision,
        "accept": [BREAKS_QUORUM],
    }
    return _once(asker, Kind.RESTORE, request, lambda: {"mark": secrets.token_hex(3)})


def undo_restore(asker: Asker, name: str, *, confirm: str) -> Operation:
    """Return to what a cluster held before it was restored; `confirm` is its name."""
    authorise(asker)
    cluster = find_cluster(name)
    _refuse_unconfirmed(cluster.name, confirm)
    earlier = earlier_of(cluster)
    if earlier.problem is not None:
        raise SpecError([earlier.problem])
    if wrong := tuple(away_problems(cluster)):
        raise SpecError(wrong)
    request = {"name": cluster.name, "undo": True, "accept": [BREAKS_QUORUM]}
    return _once(
        asker, Kind.RESTORE, request, lambda: {"earlier": earlier.spec.as_json()}
    )


def recover_cluster(
    asker: Asker,
    name: str,
    *,
    confirm: str,
    accept: Sequence[str] = (),
    hosts: Sequence[str] = (),
) -> Operation:
    """Make a cluster whole again of what its surviving members have, though most are
    gone for good; `confirm` is its name.

    Members whose host is away go to the `hosts` in turn, or where the panel chooses.
    """
    authorise(asker)
    cluster = find_cluster(name)
    request: dict[str, Any] = {
        "name": cluster.name,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        **({"hosts": list(hosts)} if hosts else {}),
    }

    def ask() -> Operation:
        _refuse_unconfirmed(cluster.name, confirm)
        found = recovery(cluster.name, hosts)
        if wrong := unaccepted(found.problems, accept):
            raise SpecError(wrong)
        # The clock of a new host is no reason to stay without a cluster.
        accepted = [*request["accept"], "clock_differs"]
        chosen = {"mark": secrets.token_hex(3), **found.request, "accept": accepted}
        return _start(asker, Kind.RECOVER, request, lambda: chosen)

    return once(asker, Kind.RECOVER, request, ask)


def _once(
    asker: Asker,
    kind: Kind,
    request: Mapping[str, Any],
    chosen: Callable[[], Mapping[str, Any]] = dict,
) -> Operation:
    """`chosen` is what the panel adds to it, so the same request has the same hash."""
    return once(asker, kind, request, partial(_start, asker, kind, request, chosen))


def _start(
    asker: Asker,
    kind: Kind,
    request: Mapping[str, Any],
    chosen: Callable[[], Mapping[str, Any]],
) -> Operation:
    cluster: Cluster = find_cluster(request["name"])
    with transaction.atomic():
        running = active_operation(cluster.name)
        operation = start_instead(asker, kind, cluster, request, running)
        operation.request = {**request, **chosen()}
        operation.save(update_fields=["request"])
    return operation


def _refuse_unconfirmed(name: str, confirm: str) -> None:
    if confirm != name:
        text = say("Type {name} to confirm: all clients lose their place.", name=name)
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
