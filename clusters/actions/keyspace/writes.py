"""Put and delete keys by compare-and-swap, and allow that on an external cluster."""

from django.db import transaction
from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit import record
from clusters.actions.audit.context import get_running_name
from clusters.actions.audit.entries import build_entry, save_if_possible
from clusters.actions.keyspace.client import request_once
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.limits import MAX_DELETED_KEYS
from clusters.core.keyspace.parameters import (
    check_number,
    check_value,
    field_error,
    parse_key,
    parse_prefix,
)
from clusters.core.keyspace.results import WriteResult
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import say
from clusters.models import Cluster, ExternalCluster
from clusters.models.key_rules import require_keys_writable


@sensitive_variables()
@action("key.put", Policy.CHANGE_CLUSTER, cluster="name", target="key")
def put_key(
    actor: Actor, name: str, key: str, value: bytes, *, mod_revision: int
) -> WriteResult:
    """Write a value if the key still has `mod_revision`; 0 creates the key.

    Otherwise ConflictError `key_changed` has the current one in `extra`.
    """
    cluster = _find_writable(name)
    parsed = parse_key(key)
    check_value(value)
    result = request_once(
        cluster,
        KeyRequest.PUT,
        WriteResult,
        key=parsed,
        value=value,
        mod_revision=check_number(mod_revision, "mod_revision"),
    )
    _record_write(
        actor,
        cluster,
        parsed,
        old={"revision": mod_revision} if mod_revision else {},
        new={"revision": result.revision, "size": len(value)},
    )
    return result


@action("key.delete", Policy.CHANGE_CLUSTER, cluster="name", target="key")
def delete_key(actor: Actor, name: str, key: str, *, mod_revision: int) -> WriteResult:
    """Delete a key if it still has `mod_revision`."""
    cluster = _find_writable(name)
    parsed = parse_key(key)
    result = request_once(
        cluster,
        KeyRequest.DELETE,
        WriteResult,
        key=parsed,
        mod_revision=check_number(mod_revision, "mod_revision", low=1),
    )
    _record_write(
        actor,
        cluster,
        parsed,
        old={"revision": mod_revision},
        new={"revision": result.revision},
    )
    return result


@action("key.delete_prefix", Policy.CHANGE_CLUSTER, cluster="name", target="prefix")
def delete_prefix(
    actor: Actor,
    name: str,
    prefix: str,
    *,
    count: int,
    revision: int,
    confirm: str = "",
) -> WriteResult:
    """Delete the keys that `count_prefix` counted, unless they have changed since.

    For the empty prefix, `confirm` must be the cluster's name.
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
        text = say(
            "The panel deletes at most {count} keys at once, because etcd blocks other "
            "writes meanwhile. Use a longer prefix.",
            count=MAX_DELETED_KEYS,
        )
        raise field_error("count", "too_many_keys", text)
    result = request_once(
        cluster,
        KeyRequest.DELETE_PREFIX,
        WriteResult,
        prefix=parsed,
        count=check_number(count, "count", high=MAX_DELETED_KEYS),
        revision=check_number(revision, "revision", low=1),
    )
    _record_write(
        actor,
        cluster,
        parsed,
        old={},
        new={"revision": result.revision, "deleted": result.count},
    )
    return result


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


def _record_write(
    actor: Actor,
    cluster: Cluster,
    key: bytes,
    *,
    old: dict[str, int],
    new: dict[str, int],
) -> None:
    """etcd has applied the write, so a database error must not report a failure."""
    entry = build_entry(
        actor, get_running_name(), target=key_to_text(key), cluster=cluster
    )
    entry.old, entry.new = old, new
    save_if_possible(entry)
