"""Undo deletes: write the keys that their revisions removed, and no others."""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import add_details
from clusters.actions.backups.deleted_keys import find_deletes
from clusters.actions.backups.downloads import after_downloads
from clusters.actions.backups.key_restore import (
    KeyRestorePreview,
    require_in_snapshot,
    summarize_comparison,
)
from clusters.actions.backups.past_keys import PastSource, compare_past, locate_deletes
from clusters.actions.backups.restore import start_with_params
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor, run_idempotent
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.backups.key_comparison import ComparedKey, KeyCounts, KeyState
from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.key_validation import revision_problems, selection_problems
from clusters.core.errors import SpecError, field_error
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import (
    LAST,
    DeleteView,
    FoundDeletes,
    describe_left_alone,
    describe_others,
)
from clusters.core.keyspace.wire import to_wire
from clusters.core.text import Text, join_sentences, say
from clusters.models import Cluster, Operation
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.backups.past_deletes import list_renames
from clusters.queries.backups.snapshots import get_snapshot

_UUID_LENGTH = 36


@dataclass(frozen=True, kw_only=True, slots=True)
class UndoRequest:
    """The `deletes`, joined by commas: revisions, IDs of renames, or `last`.

    The `selection` narrows their keys. The ID of a `snapshot` selects its history.
    """

    deletes: str
    selection: KeySelection
    snapshot: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class DeleteUndoPreview:
    """What an undo of the `chosen` revisions would write.

    Of the deletes that were `found`, the keys of the `others` would stay missing.
    `note` says so, and what else is left alone.
    """

    chosen: Revisions
    selection: KeySelection
    source: PastSource
    keys: KeyRestorePreview
    found: FoundDeletes
    others: Sequence[DeleteView]
    note: Text


@action("snapshot.compare", Policy.READ_VALUES, cluster="name")
def preview_delete_undo(
    actor: Actor,
    name: str,
    wanted: UndoRequest,
    revision: int = 0,
    *,
    accept: Sequence[str] = (),
    found: FoundDeletes | None = None,
) -> DeleteUndoPreview:
    """Compare the deleted keys with the cluster. `found` saves the search."""
    cluster = find_cluster(name)
    preview = _preview(actor, cluster, wanted, revision, accept, found)
    details = {"prefix": preview.selection.prefix, "revision": preview.keys.revision}
    record(actor, cluster=cluster, new=details | {"deletes": wanted.deletes[:200]})
    return preview


@action("cluster.restore_keys", Policy.CHANGE_CLUSTER, cluster="name")
def undo_delete(
    actor: Actor,
    name: str,
    wanted: UndoRequest,
    *,
    revision: int = 0,
    cluster_id: str = "",
    accept: Sequence[str] = (),
) -> Operation:
    """Write the deleted keys, except those that were written after `revision`.

    `revision` and `cluster_id` come from a preview. By default they are current.
    """
    kind, cluster = OperationKind.RESTORE_KEYS, find_cluster(name)
    require_permitted(name, kind)
    request = {
        "name": name,
        "deletes": wanted.deletes,
        "history": wanted.snapshot,
        "selection": wanted.selection.accepting(accept).as_json(),
        "revision": revision,
    }

    def submit() -> Operation:
        preview = _preview(actor, cluster, wanted, revision, accept, None)
        require_accepted(preview.keys.problems, accept)
        if cluster_id not in {"", preview.keys.cluster_id}:
            text = say("The cluster was restored after the comparison.")
            raise field_error("cluster_id", "comparison_outdated", text)
        selection = preview.selection.accepting(accept).as_json()
        add_details(selection=None, **selection)
        if wanted.deletes.strip() == LAST:
            add_details(deletes=str(preview.chosen))
        params = {
            "snapshot": preview.source.snapshot,
            "past": to_wire(preview.source.data),
            "selection": selection,
            "revision": preview.keys.revision,
            "cluster_id": preview.keys.cluster_id,
            "others": [one.id for one in preview.others],
            "note": preview.note.as_json(),
        }
        return start_with_params(actor, kind, request, params)

    return run_idempotent(actor, kind, request, submit)


def _preview(
    actor: Actor,
    cluster: Cluster,
    wanted: UndoRequest,
    revision: int,
    accept: Sequence[str],
    found: FoundDeletes | None,
) -> DeleteUndoPreview:
    selection = wanted.selection
    invalid = (*selection_problems(selection), *revision_problems(revision, minimum=0))
    if invalid:
        raise SpecError(invalid)
    if wanted.snapshot:
        row = get_snapshot(wanted.snapshot)
        require_token_scope(actor, TokenScope.SNAPSHOT, row.pk)
    is_last = wanted.deletes.strip() == LAST
    chosen, prefix = (Revisions(), "") if is_last else _parse(cluster, wanted.deletes)
    if not (selection.prefix or selection.keys):
        selection = replace(selection, prefix=prefix)
    if selection.keys and not is_last:  # the user wants no others
        found = FoundDeletes(is_complete=True)
    found = found or find_deletes(actor, cluster.name, selection.prefix)
    chosen = chosen or found.choose_last(revision, changed=selection.includes_changed)
    if 0 < revision < chosen.last:
        text = say("A chosen delete is newer than the preview. Preview it again.")
        raise field_error("revision", "comparison_outdated", text)
    source = after_downloads(
        partial(locate_deletes, cluster, selection, chosen, wanted.snapshot)
    )
    compared = after_downloads(
        partial(compare_past, cluster, source, selection, revision)
    )
    counts = compared.counts or KeyCounts()
    if not (counts.missing or counts.changed or counts.unchanged):
        text = say("These revisions deleted none of the chosen keys.")
        raise field_error("deletes", "no_such_key", text)
    require_in_snapshot(selection.keys, compared.keys)
    if is_last:
        _refuse_released_lock(chosen, compared.keys)
    returning = [one.key for one in compared.keys if one.state == KeyState.MISSING]
    others = found.find_others(chosen, returning)
    return DeleteUndoPreview(
        chosen=chosen,
        selection=selection,
        source=source,
        keys=summarize_comparison(compared, selection, accept),
        found=found,
        others=others,
        note=join_sentences(
            describe_left_alone(0 if selection.includes_changed else counts.changed),
            *describe_others(others, has_more=found.has_more and bool(others)),
        ),
    )


def _refuse_released_lock(last: Revisions, keys: Sequence[ComparedKey]) -> None:
    """Refuse `last` for a delete of only leased keys: clients make those routinely."""
    if all(one.had_lease for one in keys):
        text = say(
            "The last delete removed only keys with a lease, such as {key}, so a "
            "client may have released a lock. Give a longer prefix or, to undo it "
            "anyway, its revision: {deletes}.",
            key=keys[0].key,
            deletes=str(last),
        )
        raise field_error("deletes", "no_such_delete", text)


def _parse(cluster: Cluster, text: str) -> tuple[Revisions, str]:
    """Return the revisions and, if they are those of one rename, its old prefix."""
    words = text.replace(",", " ").split()
    ids = {word for word in words if len(word) == _UUID_LENGTH}
    chosen = Revisions.parse(" ".join(word for word in words if word not in ids))
    prefix = ""
    for word in ids:
        try:
            (rename,) = list_renames(cluster, uuid.UUID(word))
        except ValueError:
            message = say("No rename with this ID has deleted keys of this cluster.")
            raise field_error("deletes", "no_such_delete", message) from None
        chosen, prefix = chosen | rename.revisions, rename.prefix
    if not chosen:
        raise field_error("deletes", "required", say("Choose at least one delete."))
    return chosen, prefix if len(words) == 1 else ""
