"""Read values. Each read needs the Operator role and is audited."""

from functools import partial

from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit import record
from clusters.actions.backups.downloads import after_downloads
from clusters.actions.key_requests import (
    KeyspaceClient,
    request_once,
)
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.actions.waiting import count_waiting_read
from clusters.core.errors import PanelError
from clusters.core.keyspace.diff import diff_values
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.keyspace.parameters import check_number, parse_key
from clusters.core.keyspace.results import KeyDiff, KeyHistory, KeyValue
from clusters.core.keyspace.wire import KeyRequest
from clusters.queries.backups.recorded_changes import read_recorded_value
from clusters.queries.key_times import Deletion, describe_deletion, with_write_times


@sensitive_variables()
@action("key.read", Policy.READ_VALUES, cluster="name", target="key")
def read_value(actor: Actor, name: str, key: str, *, revision: int = 0) -> KeyValue:
    """Return the key at a revision, or at the current one for 0.

    The change log supplies a compacted revision.
    `core.keyspace.formats.format_value` prepares the value for display.
    """
    cluster = find_cluster(name)
    parsed, revision = parse_key(key), check_number(revision, "revision")
    try:
        found = request_once(
            cluster, KeyRequest.VALUE, KeyValue, key=parsed, revision=revision
        )
    except PanelError as error:
        if error.code != REVISION_COMPACTED:
            raise
        with count_waiting_read():
            read = partial(read_recorded_value, cluster, parsed, revision)
            if not (recorded := after_downloads(read)):
                raise
        found = recorded
    details = {"revision": found.mod_revision}
    record(actor, cluster=cluster, target=found.key, new=details)
    return found


@action("key.history", Policy.READ_VALUES, cluster="name", target="key")
def find_deletion(actor: Actor, name: str, key: str) -> Deletion | None:
    """Find the last delete of an absent key in etcd's history or the change log."""
    cluster, parsed = find_cluster(name), parse_key(key)
    revision = request_once(cluster, KeyRequest.DELETION, int, key=parsed)
    return describe_deletion(cluster, parsed, revision)


@sensitive_variables()
@action("key.history", Policy.READ_VALUES, cluster="name", target="key")
def read_history(actor: Actor, name: str, key: str, *, revision: int = 0) -> KeyHistory:
    """Return the versions up to a revision, each with the start of its value."""
    cluster = find_cluster(name)
    found = request_once(
        cluster,
        KeyRequest.HISTORY,
        KeyHistory,
        key=parse_key(key),
        revision=check_number(revision, "revision"),
    )
    details = {"versions": len(found.versions)}
    record(actor, cluster=cluster, target=found.key, new=details)
    return with_write_times(cluster, found)


@sensitive_variables()
@action("key.diff", Policy.READ_VALUES, cluster="name", target="key")
def diff_revisions(
    actor: Actor, name: str, key: str, *, old: int, new: int = 0, value_format: str = ""
) -> KeyDiff:
    """Compare the key at the revisions `old` and `new`; 0 is the current one."""
    cluster = find_cluster(name)
    parsed = parse_key(key)
    revisions = check_number(old, "old", low=1), check_number(new, "new")
    with count_waiting_read(), KeyspaceClient(cluster) as client:
        before, after = (
            client.request(KeyRequest.VALUE, KeyValue, key=parsed, revision=revision)
            for revision in revisions
        )
    details = {"revisions": [before.mod_revision, after.mod_revision]}
    record(actor, cluster=cluster, target=after.key, new=details)
    return diff_values(before, after, value_format)
