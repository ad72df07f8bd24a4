"""The series that the panel stores for each member."""

from collections.abc import Mapping, Sequence
from enum import StrEnum
from types import MappingProxyType
from typing import Any, NamedTuple, Self


class Series(StrEnum):
    """A series' name in REST, which ends with its unit. Latencies are p99 values.

    The order is that of a stored sample's values, so a new series goes last.
    """

    SIZE = "size_bytes"
    IN_USE = "in_use_bytes"
    QUOTA = "quota_bytes"
    FSYNC = "fsync_p99_seconds"
    COMMIT = "commit_p99_seconds"
    PEER_ROUND_TRIP = "peer_round_trip_p99_seconds"
    REQUESTS = "requests_per_second"
    FAILED_PROPOSALS = "failed_proposals"
    LEADER_CHANGES = "leader_changes"
    MEMORY = "memory_bytes"
    KEYS = "keys"
    WATCHERS = "watchers"
    SLOW_WATCHERS = "slow_watchers"
    READS = "reads_per_second"
    WRITES = "writes_per_second"
    RECEIVED = "received_bytes_per_second"
    SENT = "sent_bytes_per_second"
    REQUEST_LATENCY = "request_p99_seconds"
    LEASES = "leases"


RATES = frozenset(
    {Series.REQUESTS, Series.READS, Series.WRITES, Series.RECEIVED, Series.SENT}
)
LATENCIES = frozenset(
    {Series.FSYNC, Series.COMMIT, Series.PEER_ROUND_TRIP, Series.REQUEST_LATENCY}
)


class History(NamedTuple):
    """Values by member name and series, one for each Unix timestamp in `times`.

    Each timestamp starts a slot of `step` seconds. None is a gap. `largest_member` has
    the size and the size in use that health checks recorded before the first value of
    any member; it is empty if the range has none.
    """

    step: int
    times: list[int]
    members: Mapping[str, Mapping[Series, list[float | None]]]
    largest_member: Mapping[Series, list[float | None]] = MappingProxyType({})


class Sample(NamedTuple):
    """One member's values at the Unix timestamp `at`.

    Rates, counts and latencies describe the preceding `seconds`. The sample stands for
    the time after `since`, which is the previous scrape unless a gap lies between them.
    """

    at: float
    since: float
    seconds: float
    values: Mapping[Series, float]

    def as_json(self) -> list[Any]:
        values = [self.values.get(series) for series in Series]
        return [self.at, self.since, self.seconds, values]

    @classmethod
    def from_json(cls, stored: Sequence[Any]) -> Self:
        at, since, seconds, values = stored
        if isinstance(values, dict):  # by name, from an earlier release
            values = [values.get(series) for series in Series]
        pairs = zip(Series, values, strict=False)
        return cls(at, since, seconds, {s: v for s, v in pairs if v is not None})
