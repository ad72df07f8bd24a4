"""Restore single keys from a snapshot while the cluster serves."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit.context import add_details
from clusters.actions.backups.key_comparison import (
    SnapshotId,
    compare_snapshot,
    find_subjects,
    run_comparison,
)
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.submission import (
    Actor,
    get_active_operation,
    run_idempotent,
)
from clusters.core.backups.key_comparison import (
    PAGE_SIZE,
    RESTORABLE,
    ComparedKey,
    Comparison,
    ComparisonQuery,
    KeyCounts,
    KeyState,
)
from clusters.core.backups.key_restore import KeySelection, leased_target_notes
from clusters.core.backups.key_validation import (
    other_cluster_warning,
    revision_problems,
    selection_problems,
)
from clusters.core.backups.kubernetes_keys import (
    kubernetes_warnings,
    may_include_kubernetes_keys,
    names_kubernetes_keys,
    objects_warning,
)
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.core.text import say
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.restore_validation import unusable_problems

_CLUSTER_ID = re.compile(r"[0-9a-f]{0,16}")
# How long a request to restore may compare for the sake of its warnings.
_WARNING_SECONDS = 20


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyRestorePreview:
    """What a restore would do. `keys` are the first of the selected keys.

    `problems` are the warnings that would refuse it. The numbers of keys now and
    afterwards are those of the selection.
    """

    counts: KeyCounts
    keys_now: int
    keys_afterwards: int
    revision: int
    cluster_id: str
    restored: int
    lease_expired: int
    left_alone: int = 0
    keys: tuple[ComparedKey, ...]
    problems: tuple[Problem, ...] = ()


@action("snapshot.compare", Policy.READ_VALUES, cluster="name", target="snapshot_id")
def preview_key_restore(
    actor: Actor,
    name: str,
    snapshot_id: SnapshotId,
    selection: KeySelection,
    revision: int = 0,
    *,
    accept: Sequence[str] = (),
) -> KeyRestorePreview:
    """Compare the selected keys; raise SpecError unless the snapshot has them."""
    cluster, row = find_subjects(actor, name, snapshot_id)
    if problems := list(selection_problems(selection)):
        raise SpecError(problems)
    query = build_query(selection, revision)
    found = compare_snapshot(actor, name, snapshot_id, query)
    require_in_snapshot(selection.keys, found.keys)
    counts = found.counts or KeyCounts()
    if not (counts.missing or counts.changed or counts.unchanged):
        text = say("The snapshot has no key with this prefix.")
        raise SpecError([Problem(field="prefix", code="no_such_key", text=text)])
    return summarize_comparison(
        found, selection, accept, _source_warnings(cluster, row)
    )


def summarize_comparison(
    found: Comparison,
    selection: KeySelection,
    accept: Sequence[str],
    other_warnings: Sequence[Problem] = (),
) -> KeyRestorePreview:
    """Count what a restore would write, and report its notes about leases."""
    counts, changed = found.counts or KeyCounts(), selection.includes_changed
    selected = counts.count_restorable(changed=changed, without_lease=True)
    restored = counts.count_restorable(
        changed=changed, without_lease=selection.without_lease
    )
    returning = counts.count_restorable(
        changed=False, without_lease=selection.without_lease
    )
    for group in found.kubernetes if selection.without_lease else ():
        if group.is_selected(selection) and not group.is_written(selection):
            restored -= group.count
            returning -= 0 if group.is_changed else group.count
    leased = counts.count_leased_targets(
        changed=changed, without_lease=selection.without_lease
    )
    overwrites = selection.accepting(accept).overwrite_leased
    report_advisory(leased_target_notes(leased, are_written=overwrites))
    left_alone = 0 if overwrites else leased
    warnings = (*kubernetes_warnings(found.kubernetes, selection), *other_warnings)
    return KeyRestorePreview(
        counts=counts,
        keys_now=counts.live,
        keys_afterwards=counts.live + returning,
        revision=found.revision,
        cluster_id=found.cluster_id,
        restored=restored - left_alone,
        left_alone=left_alone,
        lease_expired=selected - restored,
        keys=tuple(key for key in found.keys if key.state in RESTORABLE),
        problems=unaccepted_problems(warnings, accept),
    )


@action(
    "cluster.restore_keys", Policy.CHANGE_CLUSTER, cluster="name", target="snapshot_id"
)
def restore_keys(
    actor: Actor,
    name: str,
    snapshot_id: SnapshotId,
    selection: KeySelection,
    *,
    revision: int,
    cluster_id: str = "",
    accept: Sequence[str] = (),
) -> Operation:
    """Write the selected keys, except those that were written after `revision`.

    `revision` and `cluster_id` come from a comparison. The ID changes when the whole
    cluster is restored, after which the same revision may hold other data.
    """
    cluster, row = find_subjects(actor, name, snapshot_id)
    kind, selection = OperationKind.RESTORE_KEYS, selection.accepting(accept)
    require_permitted(name, kind)
    problems = [*selection_problems(selection), *revision_problems(revision, minimum=1)]
    if not _CLUSTER_ID.fullmatch(cluster_id):
        text = say("Give the cluster ID that the comparison reported.")
        problems.append(Problem(field="cluster_id", code="invalid", text=text))
    if not problems:
        problems += _find_kubernetes_warnings(cluster, row, selection, revision)
    require_accepted((*problems, *_source_warnings(cluster, row)), accept)
    request = {
        "name": name,
        "snapshot": row.key,
        "selection": selection.as_json(),
        "revision": revision,
        "cluster_id": cluster_id,
    }

    # The audit entry names the snapshot by its ID, and lists the selection's fields.
    add_details(snapshot=str(row.pk), selection=None, cluster_id="")
    add_details(**selection.as_json())

    def submit() -> Operation:
        running = get_active_operation(name)
        return start_preempting(actor, kind, cluster, request, running)

    return run_idempotent(actor, kind, request, submit)


def build_query(
    selection: KeySelection, revision: int, limit: int = PAGE_SIZE
) -> ComparisonQuery:
    states = RESTORABLE if selection.changed else (KeyState.MISSING,)
    return ComparisonQuery(
        prefix=selection.prefix,
        keys=selection.keys,
        states=(*RESTORABLE, KeyState.UNCHANGED) if selection.keys else states,
        limit=len(selection.keys) or limit,
        revision=revision,
    )


def _source_warnings(cluster: Cluster, row: Snapshot) -> tuple[Problem, ...]:
    is_own = row.cluster_uuid == str(cluster.pk)
    other = () if is_own else (other_cluster_warning(cluster.name),)
    return *unusable_problems(row), *other


def _find_kubernetes_warnings(
    cluster: Cluster, row: Snapshot, selection: KeySelection, revision: int
) -> Iterator[Problem]:
    """Compare if the keys may be those of Kubernetes. A failure stops no restore."""
    if not may_include_kubernetes_keys(selection):
        return
    query = build_query(selection, revision)
    try:
        found = run_comparison(cluster, row, query, _WARNING_SECONDS)
    except PanelError:
        if names_kubernetes_keys(selection):
            yield objects_warning()
    else:
        yield from kubernetes_warnings(found.kubernetes, selection)


def require_in_snapshot(chosen: Sequence[str], found: Sequence[ComparedKey]) -> None:
    known = {each.key for each in found}
    for key in (key_to_text(key_from_text(text)) for text in chosen):
        if key not in known:
            text = say("The snapshot has no key {key}.", key=key)
            raise SpecError([Problem(field="keys", code="no_such_key", text=text)])
