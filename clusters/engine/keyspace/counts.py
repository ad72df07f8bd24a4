"""Count a cluster's keys and leases after an operation has changed them."""

from contextlib import suppress

from clusters.core.errors import PanelError
from clusters.core.keyspace.encoding import NUL
from clusters.engine.keyspace.access import prepare_session
from clusters.models import Cluster, MetricScrape, Operation


def recount(operation: Operation) -> None:
    """Store the numbers for Overview. One that etcd does not give becomes unknown."""
    if not (operation.rules.changes_keys and operation.touched):
        return
    # The steps may have changed its ID and members.
    if (cluster := Cluster.objects.filter(operations=operation).first()) is None:
        return
    keys, revision, leases = None, 0, None
    with suppress(PanelError), prepare_session(cluster)(None) as session:
        with suppress(PanelError):  # the panel's user may read only some keys
            found = session.range(NUL, NUL, count_only=True)
            keys, revision = found.count, found.header.revision
        leases = session.count_leases()
    MetricScrape.store_counts(cluster, revision, keys=keys, leases=leases)
