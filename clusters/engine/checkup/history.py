"""Follow a cluster's compact revision."""

from clusters.core.advice.evidence import History, update_history
from clusters.core.etcd.access import MemberAccess
from clusters.etcd.history import read_revision_range

CALL_SECONDS = 5.0


def read_history(
    access: MemberAccess, previous: History | None, now: float
) -> History | None:
    """Return the updated history, or the previous one if the member does not answer."""
    expected = previous.oldest if previous else 1
    found = read_revision_range(access, expected, CALL_SECONDS)
    return update_history(previous, *found, now) if found else previous
