"""Follow a cluster's compact revision."""

from clusters.core.checkup.evidence import History, update_history
from clusters.etcd.connection import Connection

CALL_SECONDS = 5.0


def read_history(
    etcd: Connection, member: str, previous: History | None, now: float
) -> History | None:
    """Return the updated history, or the previous one if the member does not answer."""
    found = etcd.revision_range(
        member, previous.oldest if previous else 1, CALL_SECONDS
    )
    return update_history(previous, *found, now) if found else previous
