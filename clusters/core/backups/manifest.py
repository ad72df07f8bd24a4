"""The manifest that is stored next to each snapshot file.

It makes the snapshot folder usable without the panel: it records the source cluster,
the snapshot's consistency and how to create a similar cluster.
"""

import re
import uuid
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, fields
from enum import StrEnum
from typing import Any, Self

from clusters.core.clock import parse_time
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.spec import LOOPBACK, ClusterSpec
from clusters.core.text import Text, say, say_count

# A snapshot's FOLDER/NAME, without the extension of its two files.
KEY = re.compile(r"[A-Za-z0-9][-\w.]{0,99}/[A-Za-z0-9][-\w.]{0,99}", re.ASCII)
# Relative to the panel's home folder.
FOLDER = "snapshots"
# Used in a definition instead of a key: the snapshot that the same operation takes.
OWN_SNAPSHOT = "own"
# Likewise, the point-in-time snapshot that the same operation writes.
RECORDED_SNAPSHOT = "recorded"
# Likewise, but its source is a new snapshot of the running cluster.
POINT_IN_TIME_SNAPSHOT = "rewound"
# Likewise, the snapshot that a clone takes of its source.
CLONED_SNAPSHOT = "cloned"
FILE_DAMAGED = say("The snapshot's file is damaged: its checksum does not match.")
USE_A_COPY = say(
    "Try again: if a destination has a copy, the panel downloads it. Otherwise use "
    "another snapshot."
)
# IDs derive from the snapshot's key, so they stay the same in a new database.
_ID_NAMESPACE = uuid.UUID("5d2bd9a4-6a0f-5f5c-8c43-6d8ffb9d1a61")
_MAX_TIME = 2**36
_MAX_SEQUENCE = 999_999
_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", re.ASCII)


class DataComparison(StrEnum):
    """The result of comparing a member's data with the snapshot's source member."""

    SAME = "same"
    OTHER = "other"
    SILENT = "silent"
    # Not compared: the snapshot was uploaded, or taken from a stopped member.
    UNKNOWN = "unknown"
    # A member of an external cluster for which the panel has no endpoint.
    NOT_REACHABLE = "not_reachable"


class SnapshotReason(StrEnum):
    """The reason a snapshot was taken, which determines its retention."""

    MANUAL = "manual"
    SCHEDULED = "scheduled"
    BEFORE_CHANGE = "before_change"
    BEFORE_RESTORE = "before_restore"
    RECOVERY = "recovery"
    BEFORE_DELETE = "before_delete"
    AFTER_RESTORE = "after_restore"
    BEFORE_POINT_IN_TIME = "before_rewind"
    POINT_IN_TIME = "point_in_time"
    ANALYSIS = "analysis"
    CLONE = "clone"

    @classmethod
    def parse(cls, stored: object) -> SnapshotReason:
        """Parse a reason; a missing or unknown one is manual, which never expires."""
        return next((reason for reason in cls if reason == stored), cls.MANUAL)


@dataclass(frozen=True, kw_only=True, slots=True)
class BranchPosition:
    """A snapshot's place in its cluster's `History`. Orders are `Manifest.order`."""

    # Replaces the snapshot's time if that is not after the previous snapshot's.
    order: float = 0
    # The order at which a reset began the branch, or 0. None if it was not recorded.
    reset: float | None = None
    # No user had accepted that reset yet.
    in_doubt: bool = False
    # The cluster ID, order and revision of the restored snapshot that began the branch.
    parent: str = ""
    parent_order: float = 0
    fork: int = 0
    # The lineage of the last health check, and whether the revision fell since.
    lineage: float = 0
    fell: bool = False

    def as_json(self) -> dict[str, Any]:
        values = {name: value for name, value in asdict(self).items() if value}
        return values if self.reset is None else values | {"reset": self.reset}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(**{f.name: stored[f.name] for f in fields(cls) if f.name in stored})


@dataclass(frozen=True, kw_only=True, slots=True)
class Manifest:
    """The metadata of a snapshot.

    `taken_at` is UTC, as in 2026-12-18T14:00:00Z. `hash_kv` is etcd's HashKV at
    `revision`, and `members` has each member's DataComparison at that revision, or one
    just before it. Without a quorum, the newest writes may be missing. `create` is a
    `POST /clusters/` body for a similar cluster, and `operation` is the one that took
    the snapshot. `proof` is the stored name of `verification`, the result of the last
    test restore, if any.

    An `uploaded` snapshot belongs to no cluster of this panel; its values come from the
    file and its time is that of the upload. `sequence` numbers a cluster's snapshots
    within one second. `ports` has the client and peer port of each voter.
    `keys_dropped_at` is when the next snapshot held far fewer keys, and
    `schedule_version` when the schedule last changed, both as Unix timestamps.
    `external` is set for an external cluster, and lists its members.

    `rewind`, the stored name of `point_in_time`, is set for a point-in-time snapshot.
    Its `taken_at` is the time of its data,
    and its `members` are those of the snapshot from which it was written.
    `change_log` is LOG/NUMBER for a base snapshot of that change log.
    `compaction_mark` is the file's own, if it is later than that of the hash.
    `after_writes` marks a scheduled one that followed the panel's own writes.
    `no_majority` means that no hash was that of most of the compared members.
    `marked_removed` has the IDs of members that the file also lists as removed.
    `damaged` means that the file on the panel's disk no longer has its checksum.
    `expires_at` is a Unix timestamp, set for a final snapshot that nobody asked for.
    `panel_settings` are those that a managed cluster had, besides its definition.
    """

    cluster: str
    cluster_uuid: str
    cluster_id: str
    taken_at: str
    revision: int
    compact_revision: int
    hash_kv: int
    keys: int
    members: Mapping[str, str]
    has_quorum: bool
    member: str
    member_id: str
    raft_term: int
    etcd_version: str
    authentication: bool
    create: Mapping[str, Any]
    operation: str
    size: int = 0
    sha256: str = ""
    pinned: bool = False
    proof: Mapping[str, Any] = field(default_factory=dict)
    uploaded: bool = False
    reason: SnapshotReason = SnapshotReason.MANUAL
    sequence: int = 0
    keys_dropped_at: float = 0
    schedule_version: float = 0
    ports: list[list[int]] = field(default_factory=list)
    external: Mapping[str, Any] = field(default_factory=dict)
    rewind: Mapping[str, int] = field(default_factory=dict)
    change_log: str = ""
    compaction_mark: int = 0
    branch: BranchPosition = BranchPosition()
    after_writes: bool = False
    # It holds a side that the recovery of a split did not continue.
    split_side: bool = False
    no_majority: bool = False
    marked_removed: list[str] = field(default_factory=list)
    damaged: bool = False
    expires_at: int = 0
    panel_settings: Mapping[str, Any] = field(default_factory=dict)
    format: int = 1

    @property
    def point_in_time(self) -> Mapping[str, int]:
        return self.rewind

    @property
    def verification(self) -> Mapping[str, Any]:
        return self.proof

    @property
    def key(self) -> str:
        """Return the snapshot's key: FOLDER/NAME."""
        stamp = self.taken_at.replace(":", "-")
        suffix = f"-{self.sequence}" if self.sequence else ""
        return f"{self.cluster_uuid}/{stamp}-r{self.revision}{suffix}"

    @property
    def timestamp(self) -> float:
        return parse_time(self.taken_at)

    @property
    def order(self) -> float:
        """Return a number that rises with each of a cluster's snapshots."""
        return float(self.branch.order or self.timestamp + self.sequence / 1e6)

    @property
    def history_start(self) -> int:
        """Return the first revision that its history can restore."""
        return min(max(self.compact_revision, self.compaction_mark), self.revision)

    @property
    def is_verified(self) -> bool:
        """Return whether a test restore produced the expected data."""
        return bool(self.verification.get("sound"))

    @property
    def verified_at(self) -> str:
        return (
            str(self.verification["at"])
            if self.is_verified and not self.damaged
            else ""
        )

    @property
    def is_consistent(self) -> bool:
        """Return whether it was taken with a quorum and no member's data differed."""
        return self.has_quorum and DataComparison.OTHER not in self.members.values()

    def as_json(self) -> dict[str, Any]:
        values = asdict(self) | {"reason": str(self.reason)}
        values["branch"] = self.branch.as_json()
        optional = (
            "external",
            "rewind",
            "change_log",
            "compaction_mark",
            "branch",
            "after_writes",
            "split_side",
            "no_majority",
            "marked_removed",
            "damaged",
            "expires_at",
            "panel_settings",
        )
        return {name: v for name, v in values.items() if v or name not in optional}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Parse a manifest, ignoring unknown fields; raise ValueError if invalid."""
        known = {
            one.name: stored[one.name]
            for one in fields(cls)
            if stored.get(one.name) is not None
        }
        if not all(is_valid(known.get(name)) for name, is_valid in _VALIDATORS.items()):
            raise ValueError("no manifest of a snapshot")
        known["reason"] = SnapshotReason.parse(known.get("reason"))
        known["branch"] = BranchPosition.from_json(known.get("branch", {}))
        try:
            return cls(**known)
        except TypeError as error:
            raise ValueError("no manifest of a snapshot") from error


def parse_key(key: str) -> tuple[int, float] | None:
    """Return the revision and the Unix time that a snapshot's key shows."""
    found = re.search(r"/(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z-r(\d{1,19})", key)
    with suppress(ValueError):
        if found:
            return int(found[5]), parse_time("{}T{}:{}:{}Z".format(*found.groups()))
    return None


def get_snapshot_id(key: str) -> uuid.UUID:
    return uuid.uuid5(_ID_NAMESPACE, key)


def snapshot_file_path(key: str) -> str:
    """Return the path of the snapshot's data file, relative to the panel's home."""
    return f"{FOLDER}/{key}.db"


def _is_valid_verification(record: Mapping[str, Any]) -> bool:
    return not record or (
        _TIME.fullmatch(str(record.get("at"))) is not None
        and all(_is_count(record.get(name)) for name in ("revision", "keys", "seconds"))
    )


def _is_count(value: object) -> bool:
    return type(value) is int and value >= 0


def _is_optional_time(value: object) -> bool:
    return value is None or (isinstance(value, int | float) and 0 <= value < _MAX_TIME)


def _is_valid_branch(branch: Mapping[str, Any]) -> bool:
    times = ("order", "reset", "parent_order", "lineage")
    return (
        all(
            _is_optional_time(branch[n]) and branch[n] is not None
            for n in branch
            if n in times
        )
        and isinstance(branch.get("parent", ""), str)
        and _is_count(branch.get("fork", 0))
    )


# Manifests are untrusted, and these fields are displayed, compared and searched.
_VALIDATORS: Mapping[str, Callable[[Any], bool]] = {
    **dict.fromkeys(("revision", "compact_revision", "keys", "size"), _is_count),
    **dict.fromkeys(("cluster", "cluster_uuid"), lambda v: isinstance(v, str)),
    "taken_at": lambda v: isinstance(v, str) and _TIME.fullmatch(v) is not None,
    "members": lambda v: isinstance(v, dict),
    "marked_removed": lambda v: v is None or isinstance(v, list),
    "pinned": lambda v: isinstance(v, bool),
    # Missing in manifests from before uploads were supported.
    "uploaded": lambda v: v is None or isinstance(v, bool),
    "sequence": lambda v: v is None or (_is_count(v) and v <= _MAX_SEQUENCE),
    **dict.fromkeys(("keys_dropped_at", "schedule_version"), _is_optional_time),
    "expires_at": _is_optional_time,
    "external": lambda v: v is None or isinstance(v, dict),
    "panel_settings": lambda v: v is None or isinstance(v, dict),
    "compaction_mark": lambda v: v is None or _is_count(v),
    "damaged": lambda v: v is None or isinstance(v, bool),
    "after_writes": lambda v: v is None or isinstance(v, bool),
    "split_side": lambda v: v is None or isinstance(v, bool),
    "no_majority": lambda v: v is None or isinstance(v, bool),
    "change_log": lambda v: v is None or isinstance(v, str),
    "branch": lambda v: v is None or (isinstance(v, dict) and _is_valid_branch(v)),
    "rewind": lambda v: (
        v is None
        or (
            isinstance(v, dict)
            and all(map(_is_count, v.values()))
            and _is_optional_time(v.get("source_time"))
            and _is_optional_time(v.get("expires_at"))
        )
    ),
    # Missing until the first test restore.
    "proof": lambda v: v is None or (isinstance(v, dict) and _is_valid_verification(v)),
}


def build_create_body(spec: ClusterSpec) -> dict[str, Any]:
    """Return a request body for a cluster of the same size on the same hosts.

    Ports are omitted, because the old cluster's may still be in use.
    """
    body: dict[str, Any] = {
        "name": spec.name,
        "size": spec.size,
        "version": spec.version,
        "hosts": list(spec.hosts),
        "options": dict(spec.options),
    }
    settings = {name: getattr(spec, name) for name in SETTINGS}
    body |= {name: value for name, value in settings.items() if value}
    if spec.bind_address != LOOPBACK:
        body["bind_address"] = spec.bind_address
    if spec.has_certificates:
        body |= {"tls": True, "server_names": list(spec.server_names)}
    return body


def reason_label(manifest: Manifest) -> Text:
    labels = {
        SnapshotReason.MANUAL: say("other side of a split")
        if manifest.split_side
        else say("manual"),
        SnapshotReason.SCHEDULED: say("after writing keys")
        if manifest.after_writes
        else say("scheduled"),
        SnapshotReason.BEFORE_CHANGE: say("before a change"),
        SnapshotReason.BEFORE_RESTORE: say("before a restore"),
        SnapshotReason.AFTER_RESTORE: say("after a restore"),
        SnapshotReason.RECOVERY: say("for a recovery"),
        SnapshotReason.BEFORE_POINT_IN_TIME: say("source of a point-in-time snapshot"),
        SnapshotReason.POINT_IN_TIME: say("point in time"),
        SnapshotReason.ANALYSIS: say("for an analysis"),
        SnapshotReason.CLONE: say("for a clone"),
        SnapshotReason.BEFORE_DELETE: say("before disconnecting")
        if manifest.external
        else say("before deletion"),
    }
    return labels[manifest.reason]


def describe_snapshot(manifest: Manifest) -> Text:
    """Describe the key count, the revision and the members' agreement."""
    contents = say_count(
        manifest.keys,
        "{keys} key, revision {revision}",
        "{keys} keys, revision {revision}",
        keys=f"{manifest.keys:,}",
        revision=manifest.revision,
    )
    return say("{what}, {how}", what=contents, how=describe_agreement(manifest))


def describe_agreement(manifest: Manifest) -> Text:
    """Describe whether the members held the same data, and which did not."""
    if manifest.point_in_time and manifest.is_consistent:
        return _describe_point_in_time(manifest)
    is_proxied = manifest.external and not manifest.members
    if manifest.uploaded or not manifest.has_quorum or is_proxied:
        return _not_compared(manifest)
    others = _names(manifest, DataComparison.OTHER)
    if others:
        return say("{names} had different data", names=others)
    if len(manifest.members) == 1 or _names(manifest, DataComparison.UNKNOWN):
        stopped = say("from {name}, after writes had stopped", name=manifest.member)
        return say("from the only member") if len(manifest.members) == 1 else stopped
    return _describe_equal_members(manifest)


def _describe_point_in_time(manifest: Manifest) -> Text:
    if (
        manifest.point_in_time.get("source_revision", manifest.revision)
        < manifest.revision
    ):
        return say("from an earlier snapshot and the change log")
    if seconds := manifest.point_in_time.get("uncertain_seconds"):
        return say(
            "may lack the last {seconds} s before the requested time",
            seconds=seconds,
        )
    return say("from the history in a later snapshot")


def _describe_equal_members(manifest: Manifest) -> Text:
    same = sum(
        comparison == DataComparison.SAME for comparison in manifest.members.values()
    )
    if same == len(manifest.members) == 2:  # noqa: PLR2004
        return say("identical on both members")
    if same == len(manifest.members):
        return say("identical on all {count} members", count=same)
    if manifest.external and not _names(manifest, DataComparison.SILENT):
        return say(
            "compared on {same} of {count} members; not reachable from here: {names}",
            same=same,
            count=len(manifest.members),
            names=_names(manifest, DataComparison.NOT_REACHABLE),
        )
    return say(
        "identical on {same} of {count} members ({names} did not answer)",
        same=same,
        count=len(manifest.members),
        names=_names(manifest, DataComparison.SILENT),
    )


def _not_compared(manifest: Manifest) -> Text:
    if manifest.external and manifest.has_quorum:
        return say("through a gRPC proxy: members not compared")
    if not manifest.uploaded:
        return say("without a quorum: the newest writes may be missing")
    if not manifest.has_quorum:
        return say(
            "uploaded from a member's database: the newest writes may be missing"
        )
    return say("uploaded")


def get_divergent_members(manifest: Manifest) -> tuple[str, ...]:
    """Return the members whose data differs from the majority's, if there is one."""
    return () if manifest.no_majority else find_minority(manifest.members)


def find_minority(results: Mapping[str, str]) -> tuple[str, ...]:
    """Return the smaller side of the `DataComparison` values by name; none on a tie."""
    others = tuple(n for n, result in results.items() if result == DataComparison.OTHER)
    same = [n for n, result in results.items() if result == DataComparison.SAME]
    if len(others) < len(same):
        return others
    return tuple(same) if len(same) < len(others) else ()


def _names(manifest: Manifest, comparison: DataComparison) -> str:
    return ", ".join(
        name for name, result in manifest.members.items() if result == comparison
    )
