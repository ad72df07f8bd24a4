"""Plans: graphs of steps that lead from the observed to the desired state."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Self

from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, say

# Version of the step kinds and their meaning. A plan frozen under another version is
# not resumed.
PLAN_VERSION = 1


class StepKind(StrEnum):
    """All kinds of steps; each makes one external call. `STEPS` has their rules."""

    CHECK_HOST = "check_host"
    CHECK_DISCOVERY = "check_discovery"
    CHECK_PATHS = "check_paths"
    CHECK_MEMBER = "check_member"
    CHECK_LISTED = "check_listed"
    CHECK_CHANGE = "check_change"
    CHECK_REMOVAL = "check_removal"
    CHECK_MEMBER_LISTS = "check_member_lists"
    PULL_IMAGE = "pull_image"
    CREATE_NETWORK = "create_network"
    JOIN_NETWORK = "join_network"
    PREPARE_DISCOVERY = "prepare_ticket"
    ATTACH_STORE = "attach_store"
    CREATE_DNS = "create_dns"
    START_DNS = "start_dns"
    AWAIT_DNS = "await_dns"
    CREATE_VOLUME = "create_volume"
    CREATE_MEMBER = "create_member"
    CREATE_FOR_RAFT_SNAPSHOT = "create_for_raft_snapshot"
    START_MEMBER = "start_member"
    AWAIT_REGISTRATION = "await_registration"
    AWAIT_HEALTH = "await_health"
    MOVE_LEADER = "move_leader"
    HAND_OVER = "hand_over"
    STOP_MEMBER = "stop_member"
    CHECK_SPACE = "check_space"
    COMPACT = "compact"
    DEFRAGMENT = "defragment"
    CLEAR_ALARMS = "clear_alarms"
    VERIFY_WRITES = "verify_writes"
    ENABLE_AUTH = "enable_auth"
    COMMIT_OPTIONS = "keep_options"
    PREPARE_DOWNGRADE = "prepare_downgrade"
    COMMIT_VERSION = "keep_version"
    UNSET_RESTART_POLICY = "unset_restart_policy"
    REMOVE_UNKNOWN_MEMBER = "remove_stranger"
    LEAVE_CLUSTER = "leave_cluster"
    JOIN_CLUSTER = "join_cluster"
    RESTART_STALLED_LEARNER = "restart_stalled_learner"
    PROMOTE_MEMBER = "promote_member"
    AWAIT_MEMBER = "await_member"
    AWAIT_CLIENTS = "await_clients"
    COMMIT_ADDRESS = "commit_address"
    UPDATE_PEER_URL = "update_peer_url"
    COMMIT_MOVE = "commit_move"
    COMMIT_TLS = "commit_tls"
    INSTALL_TLS = "install_tls"
    START_PROXY = "start_proxy"
    AWAIT_PROXY = "await_proxy"
    SET_RESTART_POLICY = "set_restart_policy"
    DETACH_STORE = "detach_store"
    REMOVE_MEMBER = "remove_member"
    FORGET_MEMBER = "forget_member"
    REMOVE_VOLUME = "remove_volume"
    REMOVE_OLD_DATA = "remove_old_data"
    REMOVE_DNS = "remove_dns"
    LEAVE_NETWORK = "leave_network"
    REMOVE_NETWORK = "remove_network"
    RECORD_HAND_OVER = "record_hand_over"
    FORGET_CLUSTER = "forget_cluster"
    TAKE_SNAPSHOT = "take_snapshot"
    COPY_FIRST = "copy_first"
    SAVE_BEFORE_STOP = "save_before_stop"
    SAVE_AFTER_STOP = "save_after_stop"
    VERIFY_SNAPSHOT = "prove_snapshot"
    PREPARE_RESTORE = "prepare_restore"
    SAVE_PREVIOUS_DATA = "save_earlier_data"
    SAVE_RUNNING_DATA = "save_running_data"
    TAKE_OFFLINE_SNAPSHOT = "rescue_data"
    RESTORE_DATA = "restore_data"
    COMMIT_DATA = "keep_data"
    SAVE_HISTORY = "save_history"
    WRITE_POINT_IN_TIME = "rewind_snapshot"
    FETCH_BACKUP = "fetch_backup"
    REPLAY_BACKUP = "replay_backup"
    RESTORE_BACKUP = "restore_backup"
    COMPARE_BACKUP = "compare_backup"
    RESTORE_KEYS = "restore_keys"
    IMPORT_KEYS = "import_keys"
    EXAMINE_CLUSTER = "examine_cluster"
    CHECK_SOURCE = "check_source"
    COPY_SOURCE = "copy_source"
    CLONE_SOURCE = "clone_source"
    HASH_SOURCE = "hash_source"
    RECHECK_SOURCE = "recheck_source"
    PROVE_COPY = "prove_copy"  # compares a migration's target with its source
    TIME_RESTORE = "time_restore"
    ESTIMATE_PAUSE = "estimate_pause"


@dataclass(frozen=True, kw_only=True, slots=True)
class Step:
    """One change and its cause. `needs` has the keys of its prerequisite steps.

    `turn` numbers repeated steps of the same kind and target, starting at 1.
    """

    kind: StepKind
    target: str
    cause: Text
    host: str = ""
    needs: tuple[str, ...] = field(default=())
    turn: int = 1

    @property
    def key(self) -> str:
        where = f"@{self.host}" if self.host else ""
        which = f" #{self.turn}" if self.turn > 1 else ""
        return f"{self.kind} {self.target}{where}{which}"

    def __str__(self) -> str:
        return f"{self.key}: {self.cause}"

    def as_json(self) -> dict[str, Any]:
        return {
            "kind": self.kind.value,
            "target": self.target,
            "host": self.host,
            "cause": self.cause.as_json(),
            "needs": list(self.needs),
            "turn": self.turn,
        }

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            kind=StepKind(stored["kind"]),
            target=stored["target"],
            host=stored["host"],
            cause=Text.from_json(stored["cause"]),
            needs=tuple(stored["needs"]),
            turn=stored.get("turn", 1),
        )


Plan = tuple[Step, ...]


def member_step(member: MemberSpec, kind: StepKind, cause: Text) -> Step:
    """Return a step for one member, on its host."""
    return Step(kind=kind, target=member.name, host=member.host, cause=cause)


def hand_over_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    """Yield the step that precedes a member's stop, unless nobody else could lead."""
    if len(spec.peers) > 1:
        cause = say("shortens the pause in writes")
        yield member_step(member, StepKind.HAND_OVER, cause)


def format_plan(plan: Iterable[Step]) -> str:
    """Format a plan with one line per step: kind, target and cause."""
    return "\n".join(str(step) for step in plan)
