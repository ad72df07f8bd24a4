"""Follow the changes under a prefix. The watcher holds the position, not the worker."""

from clusters.actions.audit import audited, record
from clusters.actions.keyspace.client import KeyspaceClient, find_authorized
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.parameters import check_number, parse_prefix
from clusters.core.keyspace.results import WatchBatch
from clusters.core.keyspace.wire import KeyRequest


class KeyWatcher:
    """One user's position in the changes under a prefix. Close it after use."""

    def __init__(
        self, client: KeyspaceClient, prefix: bytes, revision: int, *, with_values: bool
    ) -> None:
        self._client, self._prefix = client, prefix
        self.revision = revision
        self.with_values = with_values

    def poll(self) -> WatchBatch:
        """Wait about two seconds for changes. After a PanelError, poll again."""
        batch = self._client.request(
            KeyRequest.WATCH,
            WatchBatch,
            prefix=self._prefix,
            revision=self.revision,
            with_values=self.with_values,
        )
        self.revision = batch.revision
        return batch

    def close(self) -> None:
        self._client.close()


@audited("key.watch", cluster="name", target="prefix")
def watch_keys(
    actor: Actor,
    name: str,
    prefix: str = "",
    *,
    revision: int = 0,
    with_values: bool = False,
) -> KeyWatcher:
    """Watch the changes after a revision, or from now on for 0.

    A watch with values needs the Operator role, and is audited once.
    """
    level = AccessLevel.READ_VALUES if with_values else AccessLevel.VIEW
    cluster = find_authorized(actor, name, level)
    parsed = parse_prefix(prefix)
    check_number(revision, "revision")
    if with_values:
        record(actor, "key.watch", cluster=cluster, target=key_to_text(parsed))
    client = KeyspaceClient(cluster)
    return KeyWatcher(client, parsed, revision, with_values=with_values)
