"""Answer the live reads of keys. A write is one call that compares first."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from clusters.core.errors import BackendError, ConflictError, NotFoundError, Unavailable
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.lease_query import LeaseQuery
from clusters.core.keyspace.leases import leases_denied_error
from clusters.core.keyspace.wire import KeyRequest, from_wire, to_wire
from clusters.core.text import say
from clusters.engine.keyspace.access import prepare_session
from clusters.models import Cluster
from clusters.models.clusters.key_rules import require_keys_writable

if TYPE_CHECKING:
    from clusters.etcd.keyspace.session import KeySession

_TYPES: Mapping[str, type[Any]] = {
    **dict.fromkeys(("key", "prefix", "end", "separator", "value"), bytes),
    "query": LeaseQuery,
}


def prepare_key_request(
    kind: KeyRequest, params: Mapping[str, Any]
) -> Callable[[], Any]:
    """Return the call; `params` are `cluster` and the arguments of its function.

    With a `member`, only that one is asked, and it needs no quorum.
    """
    cluster = Cluster.objects.filter(pk=params["cluster"]).first()
    if cluster is None:
        raise NotFoundError(say("There is no such cluster."), code="no_such_cluster")
    if kind.is_write:
        require_keys_writable(cluster)
    with refusals_as_conflicts():
        connect = prepare_session(cluster, params.get("member", ""))
    arguments = {
        name: from_wire(_TYPES[name], value) if name in _TYPES else value
        for name, value in params.items()
        if name not in {"cluster", "member"}
    }

    def call() -> Any:
        selected = key_from_text(next(iter(arguments.get("keys", ())), ""))
        key = arguments.get("key", arguments.get("prefix", selected))
        with (
            refusals_as_conflicts(),
            _lease_denials(kind),
            connect(None if "member" in params else key) as session,
        ):
            return to_wire(_run(kind, session, arguments))

    return call


@contextmanager
def refusals_as_conflicts() -> Iterator[None]:
    """Report that the cluster's state rules the request out, not the user's rights."""
    try:
        yield
    except Unavailable:
        raise
    except BackendError as error:
        raise ConflictError(error.text, code=error.code, advice=error.advice) from error


@contextmanager
def _lease_denials(kind: KeyRequest) -> Iterator[None]:
    """Do not advise another prefix for the list of leases, which has none."""
    try:
        yield
    except BackendError as error:
        if kind == KeyRequest.LEASES and error.code == "key_permission_denied":
            raise leases_denied_error() from error
        raise


def _run(kind: KeyRequest, session: KeySession, arguments: dict[str, Any]) -> object:
    from clusters.etcd import late_writes
    from clusters.etcd.keyspace import (
        export,
        leases,
        past_keys,
        search,
        space,
        tree,
        values,
        watch,
        writes,
    )

    functions: Mapping[KeyRequest, Callable[..., object]] = {
        KeyRequest.LIST: tree.list_keys,
        KeyRequest.VALUE: values.read_value,
        KeyRequest.HISTORY: values.read_history,
        KeyRequest.DELETION: values.find_deletion,
        KeyRequest.LEASES: leases.list_leases,
        KeyRequest.SPACE: space.measure_space,
        KeyRequest.COUNT: writes.count_prefix,
        KeyRequest.MEMBER_COUNT: type(session).count_member_keys,
        KeyRequest.PAST_COUNT: past_keys.count_past_keys,
        KeyRequest.ABSENT: past_keys.find_absent,
        KeyRequest.OLDEST: past_keys.find_oldest,
        KeyRequest.DELETES: past_keys.find_deletes,
        KeyRequest.SEARCH: search.search_keys,
        KeyRequest.EXPORT: export.export_part,
        KeyRequest.WATCH: watch.watch_keys,
        KeyRequest.CHANGES: late_writes.check_source,
        KeyRequest.PUT: writes.put_key,
        KeyRequest.DELETE: writes.delete_key,
        KeyRequest.DELETE_SELECTED: writes.delete_selected,
        KeyRequest.DELETE_PREFIX: writes.delete_prefix,
    }
    return functions[kind](session, **arguments)
