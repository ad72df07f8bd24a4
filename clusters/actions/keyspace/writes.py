"""Put and delete keys by compare-and-swap, and allow that on an external cluster."""

from collections.abc import Iterator, Mapping, Sequence

from django.db import transaction
from django.views.decorators.debug import sensitive_variables

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import get_running_name
from clusters.actions.audit.entries import build_entry
from clusters.actions.audit.pending import pending_change
from clusters.actions.key_counts import count_after_request
from clusters.actions.key_requests import request_once
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, NotFoundError, Problem, warning_problem
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.errors import PREFIX_CHANGED, too_many_keys_text
from clusters.core.keyspace.formats import ValueFormat, detect_syntax, find_syntax_error
from clusters.core.keyspace.limits import MAX_DELETED_KEYS, MAX_TTL_SECONDS
from clusters.core.keyspace.parameters import (
    check_number,
    check_value,
    field_error,
    parse_key,
    parse_prefix,
    parse_selection,
)
from clusters.core.keyspace.results import KeyValue, WriteResult
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import say
from clusters.models import AuditEntry, Cluster, ExternalCluster
from clusters.models.clusters.key_rules import require_keys_writable
from clusters.models.operation import Via

INVALID_SYNTAX = "invalid_syntax"


@sensitive_variables()
@action("key.put", Policy.CHANGE_CLUSTER, cluster="name", target="key")
def put_key(
    actor: Actor,
    name: str,
    key: str,
    value: bytes,
    *,
    mod_revision: int,
    ttl: int = 0,
    accept: Sequence[str] = (),
) -> WriteResult:
    """Write a value if the key still has `mod_revision`; 0 creates the key.

    Otherwise ConflictError `key_changed` has the current one in `extra`. With a `ttl`
    in seconds, a new key expires.
    """
    cluster = _find_writable(name)
    parsed = parse_key(key)
    check_value(value)
    check_number(mod_revision, "mod_revision")
    if check_number(ttl, "ttl", high=MAX_TTL_SECONDS) and mod_revision:
        text = say("Only a new key can be given a TTL. An edit keeps the key's lease.")
        raise field_error("ttl", "invalid", text)
    require_accepted(_syntax_warnings(cluster, parsed, value, mod_revision), accept)
    lease = {"ttl": ttl} if ttl else {}
    entry = _describe(actor, cluster, parsed, mod_revision)
    entry.new = {"size": len(value), **lease}
    return _write(
        cluster,
        KeyRequest.PUT,
        [entry],
        key=parsed,
        value=value,
        mod_revision=mod_revision,
        **lease,
    )


@action("key.delete", Policy.CHANGE_CLUSTER, cluster="name", target="key")
def delete_key(actor: Actor, name: str, key: str, *, mod_revision: int) -> WriteResult:
    """Delete a key if it still has `mod_revision`."""
    cluster = _find_writable(name)
    parsed = parse_key(key)
    check_number(mod_revision, "mod_revision", low=1)
    entry = _describe(actor, cluster, parsed, mod_revision)
    return _write(
        cluster, KeyRequest.DELETE, [entry], key=parsed, mod_revision=mod_revision
    )


@action("key.delete", Policy.CHANGE_CLUSTER, cluster="name")
def delete_selected(actor: Actor, name: str, keys: Mapping[str, int]) -> WriteResult:
    """Delete all keys if each still has its `mod_revision`, or else none."""
    cluster = _find_writable(name)
    parsed = parse_selection(keys)
    selected = {key_to_text(key): revision for key, revision in parsed.items()}
    entries = [_describe(actor, cluster, *each) for each in parsed.items()]
    return _write(cluster, KeyRequest.DELETE_SELECTED, entries, keys=selected)


@action("key.delete_prefix", Policy.CHANGE_CLUSTER, cluster="name", target="prefix")
def delete_prefix(
    actor: Actor,
    name: str,
    prefix: str,
    *,
    count: int,
    revision: int,
    confirm: str = "",
    accept: Sequence[str] = (),
) -> WriteResult:
    """Delete the keys that `count_prefix` counted, unless they have changed since.

    Accepting `prefix_changed` deletes whatever keys the prefix has. For the empty
    prefix, `confirm` must be the cluster's name.
    """
    cluster = _find_writable(name)
    parsed = parse_prefix(prefix)
    if not parsed and confirm != name:
        text = say(
            "The empty prefix deletes all keys. To confirm, give the name {name}.",
            name=name,
        )
        raise field_error("confirm", "confirmation_needed", text)
    if count > MAX_DELETED_KEYS:
        raise field_error("count", "too_many_keys", too_many_keys_text())
    accepted = {"accepts_changes": True} if PREFIX_CHANGED in accept else {}
    entry = _describe(actor, cluster, parsed)
    entry.new = {"accept": [PREFIX_CHANGED]} if accepted else {}
    return _write(
        cluster,
        KeyRequest.DELETE_PREFIX,
        [entry],
        prefix=parsed,
        count=check_number(count, "count", high=MAX_DELETED_KEYS),
        revision=check_number(revision, "revision", low=1),
        **accepted,
    )


@action("cluster.allow_key_writes", Policy.CHANGE_CLUSTER, cluster="name")
def set_key_writes_allowed(actor: Actor, name: str, *, allowed: bool) -> None:
    """Allow or withdraw writing the keys of an external cluster. Idempotent."""
    cluster = find_cluster(name)
    if cluster.is_managed:
        text = say(
            "{name} is a managed cluster, so writing keys is always allowed.", name=name
        )
        raise ConflictError(text, code="cluster_not_external")
    rows = ExternalCluster.objects.filter(pk=cluster.pk, allows_key_writes=not allowed)
    with transaction.atomic():
        if rows.update(allows_key_writes=allowed):
            record(
                actor,
                cluster=cluster,
                old={"allowed": not allowed},
                new={"allowed": allowed},
            )


def _find_writable(name: str) -> Cluster:
    cluster = find_cluster(name)
    require_keys_writable(cluster)
    return cluster


@sensitive_variables()
def _syntax_warnings(
    cluster: Cluster, key: bytes, value: bytes, mod_revision: int
) -> Iterator[Problem]:
    """Warn if the value to be replaced is JSON or YAML, and the new one is not."""
    if not mod_revision or not find_syntax_error(value, ValueFormat.JSON):
        return
    try:
        old = request_once(cluster, KeyRequest.VALUE, KeyValue, key=key, revision=0)
    except NotFoundError:  # the put reports it
        return
    syntax = detect_syntax(old.value)
    if old.mod_revision == mod_revision and (line := find_syntax_error(value, syntax)):
        text = say(
            "The old value is valid {syntax}, but the new one is not: see line {line}. "
            "Programs that watch this key act on it at once.",
            syntax=syntax.upper(),
            line=line,
        )
        yield warning_problem("accept", INVALID_SYNTAX, text)


def _describe(
    actor: Actor, cluster: Cluster, key: bytes, mod_revision: int = 0
) -> AuditEntry:
    entry = build_entry(
        actor, get_running_name(), target=key_to_text(key), cluster=cluster
    )
    entry.old = {"revision": mod_revision} if mod_revision else {}
    return entry


def _write(
    cluster: Cluster,
    kind: KeyRequest,
    entries: list[AuditEntry],
    /,
    **arguments: object,
) -> WriteResult:
    with pending_change(*entries) as change:
        result = request_once(cluster, kind, WriteResult, **arguments)
        count = {"deleted": result.count} if kind == KeyRequest.DELETE_PREFIX else {}
        change.confirm(revision=result.revision, **count)
    # Counting visits every key, so a program's single writes wait for the next scrape.
    if entries[0].via == Via.FORM or kind not in {KeyRequest.PUT, KeyRequest.DELETE}:
        count_after_request(cluster)
    return result
