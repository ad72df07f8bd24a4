"""The table of step kinds and their rules. Their handlers are in the engine."""

from dataclasses import KW_ONLY, dataclass
from enum import Enum

from clusters.core.plan import StepKind
from clusters.core.text import Text, say


class Scope(Enum):
    """The steps of a prerequisite kind that a step waits for."""

    EVERY = "every"
    SAME_HOST = "same host"
    SAME_TARGET = "same target"


Prerequisites = tuple[tuple[StepKind, Scope], ...]


@dataclass(frozen=True, slots=True)
class StepRules:
    """Rules for ordering, running and displaying one kind of step."""

    # {name} is the step's target.
    title: Text
    phase: Text
    _: KW_ONLY
    # Only for plans that run in parallel; `in_sequence` and `in_phases` ignore it.
    needs: Prerequisites = ()
    # Across all attempts; None for the engine's default.
    timeout_seconds: int | None = None
    # It changes nothing in the cluster, so it does not count as a first change.
    is_preparation: bool = False
    # It cannot succeed while any host of the cluster is lost.
    needs_all_hosts: bool = False


def _every(*kinds: StepKind) -> Prerequisites:
    return tuple((kind, Scope.EVERY) for kind in kinds)


def _on_host(*kinds: StepKind) -> Prerequisites:
    return tuple((kind, Scope.SAME_HOST) for kind in kinds)


def _of_target(*kinds: StepKind) -> Prerequisites:
    return tuple((kind, Scope.SAME_TARGET) for kind in kinds)


_HOSTS_CHECKED = _every(StepKind.CHECK_HOST, StepKind.CHECK_DISCOVERY)
# Only downloads start before the hosts, discovery service and paths are checked.
_CHECKED = (*_HOSTS_CHECKED, *_every(StepKind.CHECK_PATHS))
_PULLED = _every(StepKind.PULL_IMAGE)
_NETWORK = _on_host(StepKind.CREATE_NETWORK)

_MINUTE = 60
_COPY = 60 * _MINUTE

_CHECKS = say("Checks")
STORAGE = say("Network and storage")
_DISCOVERY = say("Discovery")
_MEMBERS = say("Members")
_KEYS = say("Keys")
_BACKUPS = say("Backups")
_QUORUM = say("Quorum")
_PROXIES = say("Proxies")
FINAL = say("Final steps")
CONFIGURATION = say("Configuration")

# In display order: old resources come before those that replace them.
STEPS: dict[str, StepRules] = {
    StepKind.CHECK_HOST: StepRules(
        say("Check {name}"), _CHECKS, timeout_seconds=20, is_preparation=True
    ),
    StepKind.CHECK_DISCOVERY: StepRules(
        say("Check {name}"), _CHECKS, timeout_seconds=20, is_preparation=True
    ),
    StepKind.CHECK_MEMBER: StepRules(
        say("Check that {name} can be replaced"), _CHECKS, is_preparation=True
    ),
    StepKind.CHECK_LISTED: StepRules(
        say("Check that {name} is still a member"), _CHECKS, is_preparation=True
    ),
    StepKind.CHECK_CHANGE: StepRules(
        say("Check {name} and the hosts"), _CHECKS, is_preparation=True
    ),
    StepKind.CHECK_REMOVAL: StepRules(
        say("Check what else uses {name}"), _CHECKS, is_preparation=True
    ),
    StepKind.CHECK_SPACE: StepRules(
        say("Check {name} and its free disk space"), _CHECKS, is_preparation=True
    ),
    StepKind.EXAMINE_CLUSTER: StepRules(
        say("Check the endpoints and credentials of {name}"),
        _CHECKS,
        is_preparation=True,
    ),
    StepKind.PULL_IMAGE: StepRules(
        say("Fetch etcd {name}"),
        say("Downloads"),
        needs=_HOSTS_CHECKED,
        timeout_seconds=40 * _MINUTE,
    ),
    StepKind.CHECK_PATHS: StepRules(
        say("Check the network paths of {name}"),
        say("Network paths"),
        needs=(*_HOSTS_CHECKED, *_PULLED),
        is_preparation=True,
    ),
    StepKind.CREATE_NETWORK: StepRules(
        say("Create the network {name}"), STORAGE, needs=(*_CHECKED, *_PULLED)
    ),
    StepKind.JOIN_NETWORK: StepRules(
        say("Join the network {name}"), STORAGE, needs=(*_CHECKED, *_NETWORK)
    ),
    StepKind.PREPARE_RESTORE: StepRules(
        say("Prepare the restore of {name}"),
        _CHECKS,
        needs=(*_CHECKED, *_PULLED),
        timeout_seconds=_COPY,
        is_preparation=True,
        needs_all_hosts=True,
    ),
    StepKind.CHECK_SOURCE: StepRules(
        say("Check the source of {name}"), _CHECKS, is_preparation=True
    ),
    StepKind.COPY_SOURCE: StepRules(
        say("Take a snapshot of the source of {name}"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.CLONE_SOURCE: StepRules(
        say("Take a snapshot of the source of {name}"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.HASH_SOURCE: StepRules(
        say("Hash the keys of the source of {name}"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.SAVE_PREVIOUS_DATA: StepRules(
        say("Save the data of {name} from before the previous restore"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.COPY_FIRST: StepRules(
        say("Take a snapshot of {name} first"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.SAVE_BEFORE_STOP: StepRules(
        say("Take a snapshot of {name} first"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.CHECK_MEMBER_LISTS: StepRules(
        say("Check the stored member lists of {name}"),
        _CHECKS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.CREATE_VOLUME: StepRules(
        say("Create storage for {name}"), STORAGE, needs=(*_CHECKED, *_PULLED)
    ),
    StepKind.PREPARE_DISCOVERY: StepRules(
        say("Get a token from {name}"), _DISCOVERY, needs=(*_CHECKED, *_PULLED)
    ),
    StepKind.ATTACH_STORE: StepRules(
        say("Connect {name} to the cluster's network"),
        _DISCOVERY,
        needs=(*_CHECKED, *_NETWORK),
    ),
    StepKind.CREATE_DNS: StepRules(
        say("Create the name server {name}"),
        _DISCOVERY,
        needs=(*_CHECKED, *_PULLED, *_NETWORK),
    ),
    StepKind.START_DNS: StepRules(
        say("Start the name server {name}"),
        _DISCOVERY,
        needs=_every(StepKind.CREATE_DNS),
    ),
    StepKind.AWAIT_DNS: StepRules(
        say("Wait until {name} serves the DNS records"),
        _DISCOVERY,
        needs=_every(StepKind.START_DNS, StepKind.JOIN_NETWORK),
    ),
    StepKind.MOVE_LEADER: StepRules(say("Make {name} the leader"), _MEMBERS),
    StepKind.HAND_OVER: StepRules(say("Transfer leadership from {name}"), _MEMBERS),
    StepKind.STOP_MEMBER: StepRules(say("Stop {name}"), _MEMBERS, needs_all_hosts=True),
    StepKind.COMPACT: StepRules(
        say("Compact {name}"), _MEMBERS, timeout_seconds=10 * _MINUTE
    ),
    StepKind.DEFRAGMENT: StepRules(
        say("Defragment {name}"), _MEMBERS, timeout_seconds=30 * _MINUTE
    ),
    StepKind.CLEAR_ALARMS: StepRules(say("Clear the alarms of {name}"), FINAL),
    StepKind.TAKE_SNAPSHOT: StepRules(
        say("Take a snapshot of {name}"), _MEMBERS, timeout_seconds=_COPY
    ),
    StepKind.SAVE_HISTORY: StepRules(
        say("Take a snapshot of {name} with its history"),
        _MEMBERS,
        timeout_seconds=_COPY,
    ),
    StepKind.WRITE_POINT_IN_TIME: StepRules(
        say("Write the point-in-time snapshot of {name}"),
        _MEMBERS,
        timeout_seconds=_COPY,
    ),
    StepKind.VERIFY_SNAPSHOT: StepRules(
        say("Verify a snapshot of {name}"), _MEMBERS, timeout_seconds=_COPY
    ),
    StepKind.FETCH_BACKUP: StepRules(
        say("Download the backup of {name}"), _BACKUPS, timeout_seconds=24 * _COPY
    ),
    StepKind.REPLAY_BACKUP: StepRules(
        say("Replay the change log of {name}"), _BACKUPS, timeout_seconds=_COPY
    ),
    StepKind.RESTORE_BACKUP: StepRules(
        say("Start a temporary member of {name}"), _BACKUPS, timeout_seconds=_COPY
    ),
    StepKind.COMPARE_BACKUP: StepRules(
        say("Compare the backup with {name}"), _BACKUPS, timeout_seconds=_COPY
    ),
    StepKind.TIME_RESTORE: StepRules(
        say("Time a test restore on {name}"), _MEMBERS, timeout_seconds=_COPY
    ),
    StepKind.RESTORE_KEYS: StepRules(
        say("Restore keys of {name}"), _KEYS, timeout_seconds=_COPY
    ),
    StepKind.IMPORT_KEYS: StepRules(
        say("Write keys to {name}"), _KEYS, timeout_seconds=_COPY
    ),
    StepKind.COMMIT_DATA: StepRules(say("Record the restored data of {name}"), FINAL),
    StepKind.COMMIT_OPTIONS: StepRules(say("Save the new options of {name}"), FINAL),
    StepKind.PREPARE_DOWNGRADE: StepRules(
        say("Prepare {name} for the downgrade"), _CHECKS, needs_all_hosts=True
    ),
    StepKind.COMMIT_VERSION: StepRules(
        say("Wait until {name} has the new cluster version"),
        FINAL,
        needs_all_hosts=True,
    ),
    StepKind.UNSET_RESTART_POLICY: StepRules(
        say("Turn off automatic restart of {name}"), _MEMBERS
    ),
    StepKind.SAVE_RUNNING_DATA: StepRules(
        say("Take a snapshot of a running member of {name}"),
        _MEMBERS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.RECHECK_SOURCE: StepRules(
        say("Check that the source of {name} is unchanged"),
        _MEMBERS,
        timeout_seconds=_COPY,
        is_preparation=True,
    ),
    StepKind.REMOVE_MEMBER: StepRules(
        say("Remove {name}"), _MEMBERS, needs=_every(StepKind.COPY_FIRST)
    ),
    StepKind.TAKE_OFFLINE_SNAPSHOT: StepRules(
        say("Save the data of the most advanced member of {name}"),
        _MEMBERS,
        timeout_seconds=_COPY,
        needs_all_hosts=True,
    ),
    StepKind.REMOVE_UNKNOWN_MEMBER: StepRules(
        say("Remove {name} from etcd's member list"), _MEMBERS
    ),
    StepKind.LEAVE_CLUSTER: StepRules(
        say("Remove {name} from etcd's member list"),
        _MEMBERS,
        needs=(*_every(StepKind.CHECK_MEMBER), *_of_target(StepKind.REMOVE_MEMBER)),
    ),
    StepKind.JOIN_CLUSTER: StepRules(
        say("Add the new {name} as a learner"),
        _MEMBERS,
        needs=_every(StepKind.LEAVE_CLUSTER),
    ),
    StepKind.RESTORE_DATA: StepRules(
        say("Restore the data of {name}"),
        _MEMBERS,
        needs=(*_CHECKED, *_PULLED, *_every(StepKind.PREPARE_RESTORE)),
        timeout_seconds=_COPY,
    ),
    StepKind.CREATE_FOR_RAFT_SNAPSHOT: StepRules(
        say("Create {name} on its current version"), _MEMBERS
    ),
    StepKind.CREATE_MEMBER: StepRules(
        say("Create {name}"),
        _MEMBERS,
        needs=(
            *_CHECKED,
            *_PULLED,
            *_NETWORK,
            *_every(StepKind.PREPARE_DISCOVERY),
            *_of_target(StepKind.CREATE_VOLUME, StepKind.RESTORE_DATA),
        ),
    ),
    StepKind.START_MEMBER: StepRules(
        say("Start {name}"),
        _MEMBERS,
        needs=(
            *_CHECKED,
            *_PULLED,
            *_NETWORK,
            *_every(
                StepKind.PREPARE_DISCOVERY,
                StepKind.ATTACH_STORE,
                StepKind.AWAIT_DNS,
                StepKind.CREATE_MEMBER,
            ),
        ),
    ),
    # The checks are listed for the case that all members already run.
    StepKind.AWAIT_REGISTRATION: StepRules(
        say("Wait until all members have registered in {name}"),
        _QUORUM,
        needs=(*_CHECKED, *_every(StepKind.START_MEMBER)),
    ),
    StepKind.AWAIT_HEALTH: StepRules(
        say("Wait until all members of {name} are healthy"),
        _QUORUM,
        needs=(*_CHECKED, *_every(StepKind.START_MEMBER, StepKind.JOIN_NETWORK)),
        needs_all_hosts=True,
    ),
    StepKind.RESTART_STALLED_LEARNER: StepRules(
        say("Restart {name} if its join stalls"), _QUORUM
    ),
    StepKind.PROMOTE_MEMBER: StepRules(
        say("Promote {name} once it has caught up"),
        _QUORUM,
        needs=_of_target(StepKind.START_MEMBER),
        timeout_seconds=45 * _MINUTE,
    ),
    StepKind.AWAIT_MEMBER: StepRules(
        say("Wait until {name} is healthy"),
        _QUORUM,
        needs=_of_target(StepKind.START_MEMBER, StepKind.PROMOTE_MEMBER),
    ),
    StepKind.AWAIT_CLIENTS: StepRules(
        say("Pause for the clients of {name} to switch"),
        say("Clients"),
        is_preparation=True,
    ),
    StepKind.COMMIT_ADDRESS: StepRules(say("Save the new address of {name}"), _MEMBERS),
    StepKind.UPDATE_PEER_URL: StepRules(say("Update the peer URL of {name}"), _MEMBERS),
    StepKind.COMMIT_MOVE: StepRules(
        say("Check that the successor of {name} serves"), _MEMBERS
    ),
    StepKind.COMMIT_TLS: StepRules(say("Save the TLS settings of {name}"), _MEMBERS),
    StepKind.INSTALL_TLS: StepRules(
        say("Install and verify the certificates of {name}"), _MEMBERS
    ),
    # An extra member must find the token's cluster full, so it starts last.
    StepKind.START_PROXY: StepRules(
        say("Start the proxy {name}"),
        _PROXIES,
        needs=(
            *_PULLED,
            *_every(StepKind.AWAIT_HEALTH),
            *_of_target(StepKind.CREATE_MEMBER),
        ),
    ),
    StepKind.AWAIT_PROXY: StepRules(
        say("Wait until the proxy {name} reaches the members"),
        _PROXIES,
        needs=_of_target(StepKind.START_PROXY),
    ),
    StepKind.DETACH_STORE: StepRules(
        say("Disconnect {name} from the cluster's network"),
        FINAL,
        needs=_every(
            StepKind.AWAIT_REGISTRATION,
            StepKind.AWAIT_HEALTH,
            StepKind.AWAIT_PROXY,
            StepKind.REMOVE_MEMBER,
        ),
    ),
    StepKind.SET_RESTART_POLICY: StepRules(
        say("Turn on automatic restart of {name}"),
        FINAL,
        needs=(
            *_every(StepKind.AWAIT_HEALTH),
            *_of_target(
                StepKind.START_MEMBER, StepKind.AWAIT_MEMBER, StepKind.AWAIT_PROXY
            ),
        ),
    ),
    StepKind.REMOVE_VOLUME: StepRules(
        say("Remove the data of {name}"),
        STORAGE,
        needs=_of_target(StepKind.REMOVE_MEMBER),
    ),
    StepKind.REMOVE_OLD_DATA: StepRules(say("Remove the volume {name}"), STORAGE),
    # Members that lose their name server first are delayed by their engine.
    StepKind.REMOVE_DNS: StepRules(
        say("Remove the name server {name}"),
        STORAGE,
        needs=_every(StepKind.REMOVE_MEMBER),
    ),
    StepKind.LEAVE_NETWORK: StepRules(say("Leave the network {name}"), STORAGE),
    StepKind.REMOVE_NETWORK: StepRules(
        say("Remove the network {name}"),
        STORAGE,
        needs=_on_host(
            StepKind.REMOVE_MEMBER,
            StepKind.DETACH_STORE,
            StepKind.REMOVE_DNS,
            StepKind.LEAVE_NETWORK,
        ),
    ),
    StepKind.SAVE_AFTER_STOP: StepRules(
        say("Save the last writes to {name}"), FINAL, timeout_seconds=_COPY
    ),
    StepKind.VERIFY_WRITES: StepRules(say("Check that {name} accepts writes"), FINAL),
    StepKind.ENABLE_AUTH: StepRules(say("Enable authentication on {name}"), FINAL),
    StepKind.PROVE_COPY: StepRules(
        say("Compare {name} with its source"), FINAL, timeout_seconds=_COPY
    ),
    StepKind.ESTIMATE_PAUSE: StepRules(
        say("Predict the write pause for {name}"), FINAL
    ),
    StepKind.FORGET_MEMBER: StepRules(
        say("Remove {name} from the configuration"),
        CONFIGURATION,
        needs=_of_target(StepKind.REMOVE_MEMBER),
    ),
    StepKind.RECORD_HAND_OVER: StepRules(
        say("Record the hand-over on {name}"), CONFIGURATION
    ),
    StepKind.FORGET_CLUSTER: StepRules(
        say("Remove {name} from the panel"),
        CONFIGURATION,
        needs=_every(
            StepKind.REMOVE_MEMBER,
            StepKind.REMOVE_VOLUME,
            StepKind.REMOVE_OLD_DATA,
            StepKind.DETACH_STORE,
            StepKind.REMOVE_DNS,
            StepKind.LEAVE_NETWORK,
            StepKind.REMOVE_NETWORK,
        ),
    ),
}
