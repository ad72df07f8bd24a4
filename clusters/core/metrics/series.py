"""The series that the panel stores for each member."""

from collections.abc import Mapping
from enum import StrEnum
from typing import NamedTuple


class Series(StrEnum):
    """A series' name in REST, which ends with its unit. Latencies are p99 values."""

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


class History(NamedTuple):
    """Values by member name and series, one for each Unix timestamp in `times`.

    The timestamps are `step` seconds apart. None is a gap.
    """

    step: int
    times: list[int]
    members: Mapping[str, Mapping[Series, list[float | None]]]
