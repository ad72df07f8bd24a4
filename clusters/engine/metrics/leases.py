"""List the leases of the members whose counters alone do not give their number."""

from collections.abc import Mapping
from dataclasses import replace

from clusters.core.errors import BackendError
from clusters.core.metrics.tracking import Attempt, MemberState
from clusters.engine.metrics import dialing
from clusters.engine.metrics.targets import DueScrape, Target


def with_listed_leases(
    due: DueScrape, states: Mapping[str, MemberState], attempts: Mapping[str, Attempt]
) -> dict[str, Attempt]:
    found = dict(attempts)
    for target in due.targets:
        attempt = attempts[target.name]
        if states[target.name].needs_lease_listing(attempt.outcome):
            found[target.name] = attempt._replace(listed_leases=_count(due, target))
    return found


def _count(due: DueScrape, target: Target) -> int | None:
    from clusters.etcd.keyspace.session import open_session

    try:
        access = replace(due.etcd.access(target.address), is_periodic=True)
        with open_session([lambda: access], due.etcd_id, None) as session:
            return session.count_leases(dialing.TIMEOUT_SECONDS)
    except BackendError:
        return None
