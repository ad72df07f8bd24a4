"""Preview and start the import of a staged file, as a restore of keys."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from django.utils.crypto import salted_hmac

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import add_details
from clusters.actions.backups.key_comparison import compare_source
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
from clusters.core.backups.key_comparison import RESTORABLE, ComparisonQuery, KeyCounts
from clusters.core.backups.key_import import FREE_SPACE, ImportOptions, ImportPreview
from clusters.core.backups.kubernetes_keys import kubernetes_warnings
from clusters.core.checkup.results import format_bytes
from clusters.core.errors import Problem
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.parameters import check_number, field_error, parse_prefix
from clusters.core.keyspace.wire import to_wire
from clusters.core.text import say
from clusters.models import Cluster, Operation
from clusters.models.key_rules import require_key_writes_allowed
from clusters.models.operation import OperationKind
from clusters.queries.cluster_rows import observed_facts

_KIND = OperationKind.IMPORT_KEYS


@action("key.preview_import", Policy.CHANGE_CLUSTER, cluster="name")
def preview_import(
    actor: Actor, name: str, file_id: str, options: ImportOptions, revision: int = 0
) -> ImportPreview:
    """Compare a staged file with the cluster. `problems` are errors and warnings."""
    cluster = find_cluster(name)
    found = _compare(cluster, get_file_name(actor, cluster, file_id), options, revision)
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
    found = _compare(cluster, file_name, options, revision)
    if cluster_id not in {"", found.cluster_id}:
        text = say("The cluster was restored after the comparison.")
        raise field_error("cluster_id", "comparison_outdated", text)
    with get_staging().open(file_name, options) as keys:
        source = keys.source
    request = _build_request(
        actor,
        name,
        source,
        options,
        file=file_name,
        revision=found.revision,
        cluster_id=found.cluster_id,
        quota=_get_space(cluster)[1],
    )
    add_details(file="", digest="", options={}, cluster_id="", quota=0)
    add_details(prefix=found.prefix, added=found.added, changed=found.changed)
    add_details(renames=options.rename and key_to_text(options.prefixes[0]))

    def submit() -> Operation:
        require_accepted(actor, found.problems, accept)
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
        "options": to_wire(options.normalize()),
    }


def _compare(
    cluster: Cluster, file_name: str, options: ImportOptions, revision: int
) -> ImportPreview:
    require_key_writes_allowed(cluster)
    parse_prefix(options.prefix)
    parse_prefix(options.new_prefix or "", "new_prefix")
    with get_staging().open(file_name, options) as keys:
        _validate(cluster, keys, options)
        prefix, has_values = key_to_text(keys.prefix), keys.has_values()
    query = ComparisonQuery(
        prefix=prefix, states=RESTORABLE, revision=check_number(revision, "revision")
    )
    source = {"file": file_name, "options": to_wire(options)}
    found, sizes = compare_source(cluster, source, query)
    counts, selection = found.counts or KeyCounts(), options.to_selection()
    if options.include_leased:
        counts = replace(counts, missing_lease_expired=0, changed_lease_expired=0)
    differing = counts.changed - counts.changed_lease_expired
    needed = sizes.count_restorable(
        changed=selection.changed, without_lease=selection.without_lease
    )
    return ImportPreview(
        revision=found.revision,
        cluster_id=found.cluster_id,
        prefix=prefix,
        added=counts.missing - counts.missing_lease_expired,
        changed=differing if selection.changed else 0,
        unchanged=counts.unchanged,
        kept=0 if selection.changed else counts.changed,
        leased=counts.lease_expired
        if selection.changed
        else counts.missing_lease_expired,
        others=counts.added,
        keys=found.keys,
        problems=(
            *_quota_problems(cluster, needed),
            *kubernetes_warnings(found.kubernetes, selection),
            *(
                [_no_values_warning()]
                if selection.changed and differing and not has_values
                else []
            ),
        ),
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
    is_nested = old.startswith(new) or new.startswith(old)
    if old == new or (is_nested and not keys.is_one_key):
        text = say("To rename keys, choose a prefix that does not overlap the old one.")
        raise field_error("new_prefix", "prefixes_overlap", text)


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


def _no_values_warning() -> Problem:
    text = say(
        "Every value in the file is empty, as in an export with --keys-only. The "
        "import would erase the values of existing keys."
    )
    return Problem(field="accept", code="empty_values", text=text, can_accept=True)
