"""Labels, colors and icons for states, and titles for steps and choices."""

from collections.abc import Mapping
from dataclasses import dataclass

from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _
from django.utils.translation import pgettext_lazy

from clusters.core.discovery_config import StoreProtocol
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.observed import OrphanKind
from clusters.core.plan import StepKind
from clusters.core.spec import BootstrapMode, Role
from clusters.models.discovery_token import TokenState
from clusters.models.operation import OperationState, Via
from clusters.models.step import StepState
from clusters.queries.discovery.tokens import EXPIRED
from clusters.queries.members.rows import Condition
from clusters.queries.operations.progress import PAUSED

LazyText = str | Promise


@dataclass(frozen=True, slots=True)
class StateStyle:
    """The label, color and icon of a state; color and icon only repeat the label."""

    word: LazyText
    tone: str
    icon: str


CLUSTER: Mapping[str, StateStyle] = {
    ClusterState.HEALTHY: StateStyle(_("healthy"), "good", "check"),
    ClusterState.DEGRADED: StateStyle(_("degraded"), "warn", "alert"),
    "read-only": StateStyle(_("read-only"), "bad", "cross"),
    ClusterState.NO_QUORUM: StateStyle(_("no quorum"), "bad", "cross"),
    ClusterState.UNREACHABLE: StateStyle(_("unreachable"), "bad", "cross"),
    ClusterState.CREATING: StateStyle(_("being created"), "busy", "turning"),
    ClusterState.DELETING: StateStyle(_("being deleted"), "busy", "turning"),
    ClusterState.UNKNOWN: StateStyle(_("unknown"), "idle", "question"),
}

MEMBER: Mapping[str, StateStyle] = {
    MemberStatus.STARTED: StateStyle(
        pgettext_lazy("member", "started"), "good", "check"
    ),
    MemberStatus.UNSTARTED: StateStyle(
        pgettext_lazy("member", "not running"), "bad", "minus"
    ),
    MemberStatus.UNREACHABLE: StateStyle(_("unreachable"), "bad", "cross"),
    MemberStatus.CRASH_LOOP: StateStyle(_("crash loop"), "bad", "again"),
    MemberStatus.LOST: StateStyle(pgettext_lazy("member", "lost"), "bad", "cross"),
    MemberStatus.PROXY: StateStyle(_("proxy"), "good", "check"),
    MemberStatus.UNKNOWN: StateStyle(_("not checked yet"), "idle", "question"),
}

# For the member table, which also tells stopped members from unstarted ones.
CONDITION: Mapping[str, StateStyle] = {
    **MEMBER,
    Condition.STOPPED: StateStyle(pgettext_lazy("member", "stopped"), "bad", "cross"),
    Condition.KILLED: StateStyle(pgettext_lazy("member", "killed"), "bad", "cross"),
    Condition.JOINING: StateStyle(
        pgettext_lazy("member", "joining"), "busy", "turning"
    ),
    Condition.NOT_SERVING: StateStyle(
        pgettext_lazy("member", "not serving"), "bad", "alert"
    ),
}

OPERATION: Mapping[str, StateStyle] = {
    OperationState.QUEUED: StateStyle(OperationState.QUEUED.label, "idle", "clock"),
    OperationState.RUNNING: StateStyle(OperationState.RUNNING.label, "busy", "turning"),
    PAUSED: StateStyle(_("paused"), "warn", "pause"),
    OperationState.SUCCEEDED: StateStyle(
        OperationState.SUCCEEDED.label, "good", "check"
    ),
    OperationState.FAILED: StateStyle(OperationState.FAILED.label, "bad", "cross"),
    OperationState.REJECTED: StateStyle(OperationState.REJECTED.label, "warn", "block"),
    OperationState.CANCELLED: StateStyle(
        OperationState.CANCELLED.label, "idle", "minus"
    ),
    OperationState.NEEDS_OPERATOR: StateStyle(
        OperationState.NEEDS_OPERATOR.label, "warn", "hand"
    ),
    OperationState.ERRORED: StateStyle(OperationState.ERRORED.label, "bad", "alert"),
}

STEP: Mapping[str, StateStyle] = {
    StepState.QUEUED: StateStyle(StepState.QUEUED.label, "idle", "clock"),
    StepState.RUNNING: StateStyle(StepState.RUNNING.label, "busy", "turning"),
    StepState.SUCCEEDED: StateStyle(StepState.SUCCEEDED.label, "good", "check"),
    StepState.FAILED: StateStyle(StepState.FAILED.label, "bad", "cross"),
    StepState.CANCELLED: StateStyle(StepState.CANCELLED.label, "idle", "minus"),
}

CHECK: Mapping[str, StateStyle] = {
    "pass": StateStyle(_("passed"), "good", "check"),
    "note": StateStyle(_("note"), "idle", "info"),
    "warn": StateStyle(_("warning"), "warn", "alert"),
    "block": StateStyle(_("blocks creation"), "bad", "block"),
}

HOST: Mapping[str, StateStyle] = {
    "process": StateStyle(_("processes"), "idle", "process"),
    "docker": StateStyle(_("Docker engine"), "idle", "docker"),
    "memory": StateStyle(_("simulated"), "idle", "memory"),
}

ORPHAN: Mapping[str, StateStyle] = {
    OrphanKind.INSTANCE: StateStyle(_("member"), "idle", "process"),
    OrphanKind.VOLUME: StateStyle(_("volume"), "idle", "question"),
    OrphanKind.NETWORK: StateStyle(_("network"), "idle", "question"),
}

ROLE: Mapping[str, StateStyle] = {
    Role.VOTER: StateStyle(_("voter"), "idle", "check"),
    Role.LEARNER: StateStyle(_("learner"), "idle", "clock"),
    Role.PROXY: StateStyle(_("proxy"), "idle", "minus"),
}

TOKEN: Mapping[str, StateStyle] = {
    TokenState.ASKED: StateStyle(TokenState.ASKED.label, "busy", "turning"),
    TokenState.FRESH: StateStyle(TokenState.FRESH.label, "good", "check"),
    TokenState.IN_USE: StateStyle(TokenState.IN_USE.label, "busy", "turning"),
    TokenState.USED: StateStyle(TokenState.USED.label, "idle", "check"),
    TokenState.BURNT: StateStyle(TokenState.BURNT.label, "warn", "block"),
    TokenState.REFUSED: StateStyle(TokenState.REFUSED.label, "bad", "cross"),
    EXPIRED: StateStyle(_("expired"), "warn", "clock"),
}

MODE_TITLES: Mapping[str, LazyText] = {
    BootstrapMode.STATIC: _("Static member list"),
    BootstrapMode.DISCOVERY_V2: _("Own discovery store, v2"),
    BootstrapMode.DISCOVERY_PUBLIC: _("Public discovery service"),
    BootstrapMode.DISCOVERY_V3: _("Own discovery store, v3"),
    BootstrapMode.DNS_SRV: _("DNS SRV records"),
}

MODE_SENTENCES: Mapping[str, LazyText] = {
    BootstrapMode.STATIC: _("Each member starts with the full list of members."),
    BootstrapMode.DISCOVERY_V2: _(
        "Members register in your own etcd and wait until all have registered."
    ),
    BootstrapMode.DISCOVERY_PUBLIC: _(
        "Members register at a public service; the usual one, discovery.etcd.io, is "
        "often down."
    ),
    BootstrapMode.DISCOVERY_V3: _(
        "Members register in your own etcd, using the protocol added in etcd 3.6."
    ),
    BootstrapMode.DNS_SRV: _("Members find each other by SRV records in a DNS zone."),
}

PROTOCOL_SENTENCES: Mapping[str, LazyText] = {
    StoreProtocol.V2: _("For clusters of etcd 3.6 and older; it runs etcd 3.5."),
    StoreProtocol.V3: _("For clusters of etcd 3.6 and newer."),
}

INTERFACES: Mapping[str, LazyText] = {via.value: via.label for via in Via}

STEP_TITLES: Mapping[str, LazyText] = {
    StepKind.CHECK_HOST: _("Check {name}"),
    StepKind.CHECK_DISCOVERY: _("Check {name}"),
    StepKind.PULL_IMAGE: _("Fetch etcd {name}"),
    StepKind.CREATE_NETWORK: _("Create the network {name}"),
    StepKind.JOIN_NETWORK: _("Join the network {name}"),
    StepKind.PREPARE_DISCOVERY: _("Get a token from {name}"),
    StepKind.ATTACH_STORE: _("Connect {name} to the cluster's network"),
    StepKind.CREATE_DNS: _("Create the name server {name}"),
    StepKind.START_DNS: _("Start the name server {name}"),
    StepKind.AWAIT_DNS: _("Wait until {name} serves the DNS records"),
    StepKind.CREATE_VOLUME: _("Create storage for {name}"),
    StepKind.CREATE_MEMBER: _("Create {name}"),
    StepKind.START_MEMBER: _("Start {name}"),
    StepKind.AWAIT_REGISTRATION: _("Wait until all members have registered in {name}"),
    StepKind.AWAIT_HEALTH: _("Wait until all members of {name} are healthy"),
    StepKind.CHECK_MEMBER: _("Check that {name} can be replaced"),
    StepKind.CHECK_CHANGE: _("Check {name} and the hosts"),
    StepKind.MOVE_LEADER: _("Make {name} the leader"),
    StepKind.HAND_OVER: _("Transfer leadership from {name}"),
    StepKind.STOP_MEMBER: _("Stop {name}"),
    StepKind.COMPACT: _("Compact {name}"),
    StepKind.DEFRAGMENT: _("Defragment {name}"),
    StepKind.CLEAR_ALARMS: _("Clear the alarms of {name}"),
    StepKind.VERIFY_WRITES: _("Check that {name} accepts writes"),
    StepKind.TAKE_SNAPSHOT: _("Take a snapshot of {name}"),
    StepKind.COPY_FIRST: _("Take a snapshot of {name} first"),
    StepKind.VERIFY_SNAPSHOT: _("Verify a snapshot of {name}"),
    StepKind.PREPARE_RESTORE: _("Prepare the restore of {name}"),
    StepKind.SAVE_PREVIOUS_DATA: _(
        "Save the data of {name} from before the previous restore"
    ),
    StepKind.SAVE_RUNNING_DATA: _("Take a snapshot of a running member of {name}"),
    StepKind.TAKE_OFFLINE_SNAPSHOT: _(
        "Save the data of the most advanced member of {name}"
    ),
    StepKind.RESTORE_DATA: _("Restore the data of {name}"),
    StepKind.COMMIT_DATA: _("Record the restored data of {name}"),
    StepKind.COMMIT_OPTIONS: _("Save the new options of {name}"),
    StepKind.PREPARE_DOWNGRADE: _("Prepare {name} for the downgrade"),
    StepKind.COMMIT_VERSION: _("Wait until {name} has the new cluster version"),
    StepKind.UNSET_RESTART_POLICY: _("Turn off automatic restart of {name}"),
    StepKind.REMOVE_UNKNOWN_MEMBER: _("Remove {name} from etcd's member list"),
    StepKind.LEAVE_CLUSTER: _("Remove {name} from etcd's member list"),
    StepKind.JOIN_CLUSTER: _("Add the new {name} as a learner"),
    StepKind.PROMOTE_MEMBER: _("Promote {name} once it has caught up"),
    StepKind.AWAIT_MEMBER: _("Wait until {name} is healthy"),
    StepKind.START_PROXY: _("Start the proxy {name}"),
    StepKind.AWAIT_PROXY: _("Wait until the proxy {name} reaches the members"),
    StepKind.DETACH_STORE: _("Disconnect {name} from the cluster's network"),
    StepKind.SET_RESTART_POLICY: _("Turn on automatic restart of {name}"),
    StepKind.REMOVE_MEMBER: _("Remove {name}"),
    StepKind.FORGET_MEMBER: _("Remove {name} from the configuration"),
    StepKind.REMOVE_VOLUME: _("Remove the data of {name}"),
    StepKind.REMOVE_OLD_DATA: _("Remove the old data {name}"),
    StepKind.REMOVE_DNS: _("Remove the name server {name}"),
    StepKind.LEAVE_NETWORK: _("Leave the network {name}"),
    StepKind.REMOVE_NETWORK: _("Remove the network {name}"),
    StepKind.FORGET_CLUSTER: _("Remove {name} from the panel"),
}

# Checkbox labels for accepting warnings; other codes are shown as they are.
WARNINGS: Mapping[str, LazyText] = {
    "size_even": _("an even number of members"),
    "release_corrupting": _("a version that can corrupt data"),
    "published_beyond_loopback": _("ports that other machines can reach"),
    "clock_differs": _("a wrong clock"),
    "member_not_lost": _("a member whose data is not lost"),
    "breaks_quorum": _("that writes fail during the change"),
    "can_return": _("that these members cannot rejoin"),
    "exceeds_quota": _("a cluster that refuses writes"),
    "disables_authentication": _("that authentication is turned off"),
    "from_snapshot": _("that writes since the snapshot are lost"),
    "upgrade_with_auth": _("an upgrade that etcd does not support"),
    "login_untested": _("untested credentials"),
    "image_release_untold": _("an image whose tag does not name its version"),
}

# Short labels of release advisories, for lists; the full text is shown beside them.
ADVISORIES: Mapping[str, LazyText] = {
    "release_corrupting": _("can corrupt data"),
    "release_below_security_floor": _("lacks security fixes"),
    "release_end_of_life": _("no longer maintained"),
    "srv_trailing_dot": _("breaks DNS SRV clients"),
    "defrag_crash_inconsistency": _("unsafe defragmentation"),
    "learner_promotion_lost": _("loses promotions"),
}

EXPORT_TITLES: Mapping[str, LazyText] = {
    "compose": _("Compose file"),
    "commands": _("Commands"),
    "systemd": _("systemd units"),
    "zone": _("DNS zone"),
}

# The description of each export format: for containers, and for processes.
EXPORT_SENTENCES: Mapping[str, tuple[LazyText, LazyText]] = {
    "compose": (
        _("Runs with docker compose up: the same members on the same volumes."),
        _(
            "Runs with docker compose up: the same members in containers, without"
            " their data."
        ),
    ),
    "commands": (
        _("One command per member."),
        _("One command per member. The members start empty."),
    ),
    "systemd": (
        _("One unit per member, for /etc/systemd/system."),
        _("One unit per member, for /etc/systemd/system. The members start empty."),
    ),
    "zone": (
        _("DNS records by which clients and members find the cluster."),
        _("DNS records by which clients and members find the cluster."),
    ),
}

_UNKNOWN_TONE = "idle"


def get_style(table: Mapping[str, StateStyle], state: str) -> StateStyle:
    """Return a state's style; an unknown state is labeled with its own code."""
    found = table.get(state)
    return found or StateStyle(state.replace("_", " "), _UNKNOWN_TONE, "question")


def format_title(table: Mapping[str, LazyText], kind: str, name: str) -> str:
    """Return the title with `name` filled in; an unknown kind shows its own code."""
    template = table.get(kind)
    if template is None:
        return f"{kind.replace('_', ' ')} {name}"
    return str(template).replace("{name}", name)
