"""Compare the voters' key counts, and their hashes as the panel's snapshots do."""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from clusters.core.backups.manifest import DataComparison
from clusters.core.diagnose.observation import Comparison, Observation
from clusters.core.errors import PanelError
from clusters.core.etcd.ids import as_hex
from clusters.core.keyspace.encoding import NUL
from clusters.engine.analysis.calls import call_all
from clusters.engine.backups.member_hashes import (
    compare_hashes,
    fetch_hashes,
    find_other_revisions,
)
from clusters.engine.endpoint_access import endpoint_access
from clusters.etcd.external.connection import ExternalConnection
from clusters.etcd.keyspace.session import open_session

# A hash reads the whole database, and a count only the index in memory.
_MAX_HASHED_BYTES, _MAX_COUNTED_BYTES = 64 << 20, 2 << 30
_QUICK_SECONDS = 2


def with_quick_comparison(seen: Observation) -> Observation:
    """Add what the user may read, if that is cheap and no member is struggling."""
    reports = {m.url: m.report for m in seen.health.voters if m.report and m.serves}
    size = max((one.db_size for one in reports.values()), default=0)
    is_corrupt = any("CORRUPT" in one.alarms for one in reports.values())
    is_slow = any(seen.slow_answers.seconds.values())
    if len(seen.serving) <= 1 or size > _MAX_COUNTED_BYTES or is_corrupt or is_slow:
        return seen
    revision = min(one.revision for one in seen.serving.values())
    # Releases have changed what a compaction keeps, and therefore the hash.
    is_hashed = len({one.version for one in seen.serving.values()}) == 1
    is_hashed &= size <= _MAX_HASHED_BYTES
    calls: list[Callable[[], Any]] = [
        partial(compare_members, seen) if is_hashed else lambda: None,
        *(partial(_count_keys, seen, url, revision) for url in reports if revision),
    ]
    compared, *counted = call_all(calls, _QUICK_SECONDS)
    with suppress(PanelError):
        seen = replace(seen, comparison=compared())
    for get_count in counted:
        with suppress(PanelError):
            seen = replace(seen, key_counts={**seen.key_counts, **get_count()})
    return seen


def _count_keys(seen: Observation, url: str, revision: int) -> dict[str, int]:
    access = partial(endpoint_access, seen.settings, None, url)
    with open_session([access], seen.survey.cluster_id, None) as session:
        found = session.range(NUL, NUL, count_only=True, revision=revision)
    return {as_hex(found.header.member_id): found.count}


def compare_members(seen: Observation) -> Comparison:
    """Compare with the most common hash; BackendError if etcd rejects the call."""
    spec, serving = seen.spec, seen.serving
    reached = {
        m.name: serving[m.id].revision for m in seen.health.voters if m.id in serving
    }
    if len(reached) <= 1:
        return Comparison()
    revision = min(reached.values())
    access_at = partial(endpoint_access, seen.settings, None)
    etcd = ExternalConnection(spec, access_at, seen.survey.cluster_id)
    hashes = fetch_hashes(etcd, reached, revision)
    if not hashes:
        return Comparison()
    counts = Counter(hashes.values())
    compactions = Counter(one.compact_revision for one in hashes.values())
    source = max(
        hashes,
        key=lambda n: (counts[hashes[n]], compactions[hashes[n].compact_revision]),
    )
    # At the lowest revision, a member that lacks only later writes has the same hash.
    earlier, later = (
        {m.name: reports[m.id] for m in seen.health.voters if m.id in reports}
        for reports in (seen.earlier, seen.later)
    )
    is_read = source in earlier and source in later
    others = find_other_revisions(source, earlier, later) if is_read else []
    members = compare_hashes(spec.voters, hashes, source)
    members |= dict.fromkeys(others, DataComparison.OTHER.value)
    return Comparison(revision=revision, members=members)
