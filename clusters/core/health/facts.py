"""The facts that health checks store, as JSON, about clusters and their members.

The keys are a stored format. Any of them may be missing: an earlier panel did not write
it, or the check could not observe it. For hosts, see `HostFacts`.
"""

from collections.abc import Sequence
from typing import Any, TypedDict

from clusters.core.text import Text

# The result of an object's `as_json`, which only its `from_json` reads.
Serialized = dict[str, Any]


class MemberHealthFacts(TypedDict, total=False):
    """The facts of a member or proxy."""

    serves: bool
    role: str
    # The diagnosis; `cause` is its code.
    cause: str
    why: Serialized | None
    advice: Serialized | None
    remedy: str
    evidence: list[str]
    log_read_at: str
    # Its host has just said that it lacks the member's bind address.
    lacks_address: bool
    # The checks in a row that could not read its host, which passes its own check.
    host_failures: int
    # Its container, unit or process, and the operation that created it.
    instance: str
    operation: str
    started_at: str
    exit_code: int | None
    # Another program has its client port, whatever the `cause` of its state.
    is_port_taken: bool
    # It serves although its instance does not run, so somebody else has started it.
    runs_outside: bool
    # Reported by a member that answers. A silent one has `last_id` instead.
    id: str
    last_id: str
    cluster_id: str
    is_leader: bool
    version: str
    db_size: int
    db_size_in_use: int | None
    raft_index: int
    revision: int
    alarms: list[str]
    peer_urls: list[str]
    client_urls: list[str]
    # Only for members of external clusters, which have no observation of their own.
    name: str
    status: str
    since: str
    quota: int | None


class IssueFacts(TypedDict):
    """A stored `HealthIssue`."""

    code: str
    what: Serialized
    do: Serialized
    commands: list[str]


class ManualChanges(TypedDict):
    """The members that were added (`strangers`) or removed without the panel."""

    strangers: list[dict[str, str]]
    missing: list[str]


class ClusterHealthFacts(TypedDict, total=False):
    """The facts of a managed or external cluster."""

    # The summary: the most severe issue, and the others as `notes`.
    code: str
    what: Serialized
    why: Serialized
    do: Serialized
    commands: list[str]
    notes: list[IssueFacts]
    brief: Serialized | None
    host_warnings: list[Serialized]
    # Unix times of the latest full check, and of the latest check of either kind.
    began_at: float
    probed_at: float
    serving: int | None
    authentication: bool | None
    db_size: int | None
    space: Serialized | None
    trend: Sequence[Sequence[float]]  # the latest checks' TrendPoints
    growth: Serialized
    is_compacted: bool  # and still nearly full
    reached: Serialized  # a RevisionWatermark
    timed_revision: int  # the reported revision, or 0; see RevisionTime
    found_id: str  # an unexpected cluster ID
    broken_links: list[list[str]]
    confirmed_broken_links: list[list[str]]
    unequal_revisions: Serialized  # UnequalRevisions
    odd: Sequence[str]  # members whose hash is not the majority's
    no_majority: bool  # the data diverges, and no copy has a majority
    corrupt: Sequence[str]
    # Only for managed clusters.
    drift: list[Serialized]
    by_hand: ManualChanges
    outdated: Serialized | None
    split: Serialized | None
    unlisted: dict[str, bool | None]  # whether data has writes of its own, by its state
    disk_room: int | None  # the least free disk space for one member
    instances: int  # a checksum
    no_restart: list[str]  # members without a restart policy
    # Only for external clusters.
    members: dict[str, MemberHealthFacts]  # by member ID
    given_up: list[str]  # IDs of members that last ran with other data
    unchecked: int
    voters: list[str]  # IDs of those that have started, if a quorum has listed them
    expected_size: int  # 0 behind a gRPC proxy
    left_out: list[str]  # silent endpoints that no member can have
    revision: int | None
    is_quota_known: bool
    metrics_at: float


def build_diagnosis(cause: str, why: Text, advice: Text) -> MemberHealthFacts:
    return {"why": why.as_json(), "advice": advice.as_json(), "cause": cause}
