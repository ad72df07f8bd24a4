"""Rehearse, carry out, read and end a migration."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Any

from django.db import IntegrityError, transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import add_details
from clusters.actions.backups.restore import (
    build_restore_params,
    require_confirmation,
    require_not_restored_since,
    start_with_params,
)
from clusters.actions.external.migrated_source import warn_of_uncopied_writes
from clusters.actions.key_counts import count_keys_now
from clusters.actions.key_requests import find_authorized
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import (
    AccessLevel,
    Actor,
    concurrent_change_error,
    get_active_operation,
    limited_token_error,
    require_idle,
    require_no_migration_running,
    run_idempotent,
)
from clusters.core.backups.key_counts import describe_key_counts
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.plan import StepKind
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.core.text import say
from clusters.models import Cluster, ClusterMigration, Operation, PortLease
from clusters.models.operation import OperationKind
from clusters.models.step import StepState
from clusters.queries.advisory import report_advisory
from clusters.queries.migration.differences import compare_clusters
from clusters.queries.migration.validation import (
    migration_problems,
    pairing_problems,
    source_problems,
)
from clusters.queries.migration.views import (
    MigrationView,
    get_migration,
    migration_view,
)
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class CutOverPreview:
    """The target's keys, from fresh reads; None if unknown."""

    keys_now: int | None
    keys_afterwards: int | None
    problems: tuple[Problem, ...]

    @property
    def summary(self) -> str:
        return translate(describe_key_counts(self.keys_now, self.keys_afterwards))

    def as_json(self) -> dict[str, Any]:
        return {"keys_now": self.keys_now, "keys_afterwards": self.keys_afterwards}

    def find_unaccepted(self, accept: Collection[str]) -> tuple[Problem, ...]:
        return unaccepted_problems(report_advisory(self.problems), accept)


def read_migration(actor: Actor, name: str) -> MigrationView:
    """Return the migration of a source or target. It names keys, as a listing does."""
    find_authorized(actor, name, AccessLevel.VIEW)
    row = get_migration(name)
    _require_both_visible(actor, row.source, row.target)
    return migration_view(row)


def _require_both_visible(actor: Actor, *clusters: Cluster | None) -> None:
    """A disconnected source is outside every limited token's scope."""
    if not all(actor.scope.includes(one.pk if one else None) for one in clusters):
        raise limited_token_error()


def preview_cut_over(
    actor: Actor, name: str, target: str, client_ports: Sequence[int] = ()
) -> CutOverPreview:
    """Count the keys of the source `name` and of the target, and list the problems."""
    pair = [find_authorized(actor, each, AccessLevel.VIEW) for each in (name, target)]
    is_valid = not any(chain(source_problems(pair[0]), pairing_problems(*pair)))
    keys = _count_keys(actor, *pair) if is_valid else (None, None)
    problems = tuple(migration_problems(pair[0], pair[1], client_ports, keys))
    return CutOverPreview(keys_now=keys[0], keys_afterwards=keys[1], problems=problems)


def _count_keys(
    actor: Actor, source: Cluster, target: Cluster
) -> tuple[int | None, int | None]:
    return count_keys_now(actor, target.name), count_keys_now(actor, source.name)


@action("migration.rehearse", Policy.CHANGE_PANEL, cluster="name", target="target")
def rehearse_migration(actor: Actor, name: str, target: str) -> Operation:
    """Copy and verify the serving source `name`. Neither cluster is changed."""
    request = {"name": target, "migration": name, "accept": []}
    submit = partial(_submit, actor, OperationKind.REHEARSE, request)
    return run_idempotent(actor, OperationKind.REHEARSE, request, submit)


@action("migration.cut_over", Policy.CHANGE_PANEL, cluster="name", target="target")
def migrate_cluster(
    actor: Actor,
    name: str,
    target: str,
    *,
    confirm: str,
    accept: Sequence[str] = (),
    client_ports: Sequence[int] = (),
) -> Operation:
    """Replace the target's data with that of the source `name`, once it is unchanging.

    `confirm` is the target's name. With `client_ports`, its members take these ports.
    """
    require_confirmation(find_cluster(target).name, confirm)
    request = {
        "name": target,
        "migration": name,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        "client_ports": list(client_ports),
    }
    submit = partial(_submit, actor, OperationKind.RESTORE, request)
    return run_idempotent(actor, OperationKind.RESTORE, request, submit)


@action("migration.end", Policy.CHANGE_PANEL, cluster="name")
def end_migration(actor: Actor, name: str, *, accept: Sequence[str] = ()) -> None:
    """Forget the migration of a source or target. Neither cluster is changed."""
    warn_of_uncopied_writes(actor, name, accept)
    with transaction.atomic():
        found = ClusterMigration.objects.filter(pk=get_migration(name).pk)
        for row in found.select_for_update():
            require_no_migration_running(row)
            record(actor, cluster=row.target, target=row.source_name)
            row.delete()


def needs_proof(old: Operation) -> bool:
    """Return whether it is a cut-over that had switched, but ended without a proof."""
    done = old.steps.filter(state=StepState.SUCCEEDED).values_list("kind", flat=True)
    has_switched = "proves" in old.request or StepKind.COMMIT_DATA in done
    is_unproven = has_switched and StepKind.PROVE_COPY not in done
    return old.is_cut_over and old.cluster is not None and is_unproven


def retry_proof(actor: Actor, old: Operation) -> Operation:
    """Prove the copy of a cut-over that has switched. No data is replaced."""
    if actor.is_cluster_limited:
        raise limited_token_error()
    request = {
        "name": old.cluster_name,
        "migration": old.request["migration"],
        "proves": old.request.get("proves", str(old.pk)),
        "snapshot": find_cluster(old.cluster_name).snapshot,  # so that it is retained
    }

    @transaction.atomic
    def submit() -> Operation:
        operation = start_with_params(actor, OperationKind.RESTORE, request, {})
        rows = ClusterMigration.objects.filter(operation=old)
        if not rows.update(operation=operation):
            text = say("The migration was retried, undone or ended since.")
            raise ConflictError(text, code="superseded")
        return operation

    return run_idempotent(actor, OperationKind.RESTORE, request, submit)


def retry_migration(actor: Actor, old: Operation, target: Cluster) -> Operation:
    """Repeat a rehearsal, or a cut-over that did not switch."""
    if actor.is_cluster_limited:  # it reads the source too
        raise limited_token_error()
    require_not_restored_since(old, target)
    return _submit(actor, OperationKind(old.kind), old.request)


def _submit(actor: Actor, kind: OperationKind, request: Mapping[str, Any]) -> Operation:
    refresh_observation(request["name"])
    source, target = find_cluster(request["migration"]), find_cluster(request["name"])
    is_cut_over, ports = kind == OperationKind.RESTORE, request.get("client_ports", ())
    keys = _count_keys(actor, source, target) if is_cut_over else (None, None)
    problems = migration_problems(source, target, ports, keys)
    relevant = (one for one in problems if is_cut_over or not one.can_accept)
    require_accepted(relevant, request["accept"])
    running = get_active_operation(source.name)
    if running is not None and not running.rules.is_read_only:
        require_idle(source.name)
    params = build_restore_params(target) if is_cut_over else {}
    params["options"] = compare_clusters(source, target).options
    add_details(options=params["options"] if is_cut_over else {})
    try:
        with transaction.atomic():
            operation = start_with_params(actor, kind, request, params)
            _pair(source, target, operation)
            _lease_ports(target, ports)
    except IntegrityError as error:
        raise concurrent_change_error(target.name) from error
    return operation


def _pair(source: Cluster, target: Cluster, operation: Operation) -> None:
    """Check again, now that the operation excludes any other on the target."""
    if problems := list(pairing_problems(source, target)):
        raise SpecError(problems)
    ClusterMigration.objects.filter(target=target, source=None).delete()
    ClusterMigration.objects.update_or_create(
        source=source,
        target=target,
        defaults={"source_name": source.name, "operation": operation},
    )


def _lease_ports(target: Cluster, ports: Sequence[int]) -> None:
    """Members hold their old and new ports until the operation ends."""
    for member, port in zip(target.members.all(), ports, strict=False):
        PortLease.objects.get_or_create(host=member.host, port=port, member=member)
