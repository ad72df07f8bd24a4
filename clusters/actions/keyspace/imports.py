"""Preview and start the import of a staged file, as a restore of keys."""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

from django.utils.crypto import salted_hmac

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import add_details
from clusters.actions.backups.key_comparison import compare_source
from clusters.actions.keyspace.import_warnings import (
    explain_lease_loss,
    file_warnings,
    name_warnings,
    no_values_warnings,
    rename_warnings,
)
from clusters.actions.keyspace.staging import get_file_name, get_staging
from clusters.actions.lookup import find_cluster
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.submission import (
    Actor,
    find_by_idempotency_key,
    get_active_operation,
    hash_request,
    run_idempotent,
)
from clusters.backups.staged_keys import StagedKeys
from clusters.core.backups.import_plan import (
    WRITING,
    ImportPart,
    PlannedKey,
    join_plans,
)
from clusters.core.backups.key_comparison import ComparisonQuery, KeyCounts
from clusters.core.backups.key_import import (
    FREE_SPACE,
    ImportOptions,
    ImportPreview,
    KeySample,
    describe_lost_leases,
)
from clusters.core.backups.key_restore import LEASED_TARGETS, leased_target_notes
from clusters.core.backups.kubernetes_keys import (
    KUBERNETES_PREFIXES,
    kubernetes_warnings,
    new_name_warnings,
)
from clusters.core.errors import Problem
from clusters.core.keyspace.doubts import warning
from clusters.core.keyspace.encoding import NUL, key_from_text, key_to_text
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.parameters import check_number, field_error, parse_prefix
from clusters.core.quantities import format_bytes
from clusters.core.text import quote, say
from clusters.models import Cluster, Operation
from clusters.models.clusters.key_rules import require_key_writes_allowed
from clusters.models.operation import OperationKind
from clusters.queries.cluster_rows import observed_facts

_KIND = OperationKind.IMPORT_KEYS
_MAX_SAMPLES = 5


@action("key.preview_import", Policy.CHANGE_CLUSTER, cluster="name")
def preview_import(
    actor: Actor,
    name: str,
    file_id: str,
    options: ImportOptions,
    revision: int = 0,
    *,
    accept: Sequence[str] = (),
) -> ImportPreview:
    """Compare a staged file with the cluster. `problems` are errors and warnings.

    Of the codes to `accept`, only `leased_targets` changes the result.
    """
    cluster = find_cluster(name)
    file_name = get_file_name(actor, cluster, file_id)
    found = _compare(cluster, file_name, options, revision, accept)
    record(
        actor, cluster=cluster, target=found.prefix, new={"revision": found.revision}
    )
    return found


@action("cluster.import_keys", Policy.CHANGE_CLUSTER, cluster="name")
def import_keys(
    actor: Actor,
    name: str,
    file_id: str,
    options: ImportOptions,
    *,
    revision: int = 0,
    cluster_id: str = "",
    accept: Sequence[str] = (),
) -> Operation:
    """Write the keys, except those that were written after `revision`.

    `revision` and `cluster_id` come from a preview, and default to the current ones.
    """
    cluster = find_cluster(name)
    file_name = get_file_name(actor, cluster, file_id)
    found = _compare(cluster, file_name, options, revision, accept)
    if cluster_id not in {"", found.cluster_id}:
        text = say("The cluster was restored after the comparison.")
        raise field_error("cluster_id", "comparison_outdated", text)
    with get_staging().open(file_name, options) as keys:
        source, lease_loss = keys.source, explain_lease_loss(keys, found.cluster_id)
        is_copy, overwrite_leased = keys.is_copy, _overwrites_leased(keys, accept)
    request = _build_request(
        actor,
        name,
        source,
        options,
        file=file_name,
        revision=found.revision,
        cluster_id=found.cluster_id,
        quota=_get_space(cluster)[1],
        lease_loss=lease_loss.as_json(),
        is_copy=is_copy,
        overwrite_leased=overwrite_leased,
    )
    add_details(is_copy=False, overwrite_leased=is_copy and overwrite_leased)
    add_details(file="", digest="", options={}, cluster_id="", quota=0, lease_loss="")
    old, new = map(key_to_text, options.prefixes)
    add_details(prefix=new or found.prefix, renames=options.rename and old)
    add_details(added=found.added, changed=found.changed, deleted=found.deleted)

    def submit() -> Operation:
        require_accepted(found.problems, accept)
        running = get_active_operation(name)
        return start_preempting(actor, _KIND, cluster, request, running)

    return run_idempotent(actor, _KIND, request, submit)


def find_repeated_copy(
    actor: Actor, source: str, name: str, options: ImportOptions
) -> Operation | None:
    """Return the copy that has the actor's idempotency key; its source may be gone."""
    request = _build_request(actor, name, source, options)
    return find_by_idempotency_key(actor, hash_request(_KIND, request))


def _build_request(
    actor: Actor, name: str, source: str, options: ImportOptions, **varying: object
) -> dict[str, Any]:
    """A repeated request has another file and revision, so it takes the first one's."""
    rows = Operation.objects.filter(actor_name=actor.name, idempotency_key=actor.key)
    earlier = actor.key and rows.values_list("request", flat=True).first()
    return (earlier or varying) | {
        "name": name,
        # A plain hash would let readers guess the values of a small file.
        "digest": salted_hmac(_KIND, source, algorithm="sha256").hexdigest(),
        "options": options.as_json(),
    }


def _overwrites_leased(keys: StagedKeys, accept: Sequence[str]) -> bool:
    """An import edits the keys that its file names; a copy may hit them by chance."""
    return not keys.is_copy or LEASED_TARGETS in accept


def _compare(
    cluster: Cluster,
    file_name: str,
    options: ImportOptions,
    revision: int,
    accept: Sequence[str],
) -> ImportPreview:
    require_key_writes_allowed(cluster)
    parse_prefix(options.prefix)
    if parse_prefix(options.new_prefix or "", "new_prefix") and options.remove_prefix:
        text = say("Either give a new prefix, or remove the old one.")
        raise field_error("new_prefix", "invalid", text)
    with get_staging().open(file_name, options) as keys:
        _validate(cluster, keys, options)
        source = {
            "file": file_name,
            "options": options.as_json(),
            "overwrite_leased": _overwrites_leased(keys, accept),
        }
        return _compare_keys(cluster, source, keys, options, revision)


def _compare_keys(
    cluster: Cluster,
    source: dict[str, Any],
    keys: StagedKeys,
    options: ImportOptions,
    revision: int,
) -> ImportPreview:
    prefix = key_to_text(keys.prefix)
    query = ComparisonQuery(
        prefix=prefix, states=(), revision=check_number(revision, "revision")
    )
    found, parts = compare_source(cluster, source, query, ImportPart)
    counts, (plan, planned) = found.counts or KeyCounts(), join_plans(parts)
    selection = options.to_selection(overwrite_leased=source["overwrite_leased"])
    remaining = keys.count() - plan.deleted if options.rename else 0
    # Accepting the leased targets must not bring up warnings that were not shown.
    changed = plan.overwritten + plan.leased_targets
    problems = [
        *_quota_problems(cluster, plan.size),
        *file_warnings(cluster, keys, options, changed=changed),
        *name_warnings(keys, options, changed=changed),
        *no_values_warnings(keys, added=plan.added, changed=changed),
        *kubernetes_warnings(found.kubernetes, selection),
        *leased_target_notes(
            plan.leased_targets, are_written=selection.overwrite_leased
        ),
    ]
    if len(set(options.prefixes)) > 1:
        removes = options.rename and any(map(keys.has_old_prefix, KUBERNETES_PREFIXES))
        problems += new_name_warnings(
            found.kubernetes, selection, removes_objects=removes
        )
    if plan.permanent:
        lost = describe_lost_leases(plan.permanent)
        why = explain_lease_loss(keys, found.cluster_id)
        text = say("{first} {second}", first=lost, second=why)
        problems.append(warning("leases_dropped", text, is_advisory=True))
    if options.rename:
        problems += rename_warnings(plan, remaining)
    return ImportPreview(
        revision=found.revision,
        cluster_id=found.cluster_id,
        prefix=prefix,
        added=plan.added,
        changed=plan.changed,
        unchanged=counts.unchanged,
        kept=plan.kept,
        leased=plan.leased,
        leased_targets=plan.leased_targets,
        others=None if parts[-1].live_count is None else counts.added,
        keys=planned,
        unlisted=plan.may_change - sum(each.may_change for each in planned),
        problems=tuple(problems),
        format=keys.format,
        samples=tuple(islice(_iter_samples(keys, planned), _MAX_SAMPLES)),
        deleted=plan.deleted,
        remaining=remaining,
    )


def _iter_samples(
    keys: StagedKeys, planned: Sequence[PlannedKey]
) -> Iterator[KeySample]:
    for each in planned:
        if each.action in WRITING:
            key = key_from_text(each.key)
            value = keys.read(key, key + NUL)[0].value
            yield KeySample(
                key=each.key,
                old_key=each.old_key,
                value=short_preview(value),
                size=len(value),
            )


def _validate(cluster: Cluster, keys: StagedKeys, options: ImportOptions) -> None:
    if keys.first is None:
        text = say(
            "The file has no key with this prefix. To import keys under another "
            "prefix, give it as the new prefix."
        )
        raise field_error("prefix", "no_such_key", text)
    if not keys.first:
        raise field_error("new_prefix", "key_empty", say("A key cannot be empty."))
    if not options.rename:
        return
    if (keys.source, keys.cluster_id) != (cluster.name, cluster.etcd_id.lstrip("0")):
        text = say("Only keys that were copied within one cluster can be renamed.")
        raise field_error("rename", "invalid", text)
    old, new = options.prefixes
    if old == new:
        text = say("To rename keys, give a new prefix that differs from the old one.")
        raise field_error("new_prefix", "prefixes_overlap", text)
    if _overlap(old, new) and not keys.is_one_key:
        text = say("To rename keys, choose a prefix that does not overlap the old one.")
        folders = [each.removesuffix(b"/") + b"/" for each in (old, new)]
        if keys.has_old_prefix(folders[0]) and not _overlap(*folders):
            text = say(
                "{why} For the folder, end both with a slash: {old} and {new}.",
                why=text,
                old=quote(key_to_text(folders[0]), 200),
                new=quote(key_to_text(folders[1]), 200),
            )
        raise field_error("new_prefix", "prefixes_overlap", text)


def _overlap(one: bytes, other: bytes) -> bool:
    return one.startswith(other) or other.startswith(one)


def _get_space(cluster: Cluster) -> tuple[int, int]:
    """Return the bytes in use and the quota at the last health check; 0 if unknown."""
    space = observed_facts(cluster).get("space")
    return (space.get("in_use") or 0, space.get("quota") or 0) if space else (0, 0)


def _quota_problems(cluster: Cluster, needed: int) -> Iterator[Problem]:
    in_use, quota = _get_space(cluster)
    if quota and needed and in_use + needed > quota:
        text = say(
            "These keys need about {needed}, but the database has only {free} left of "
            "its quota. {advice}",
            needed=format_bytes(needed),
            free=format_bytes(max(quota - in_use, 0)),
            advice=FREE_SPACE,
        )
        yield Problem(field="file", code="exceeds_quota", text=text)
