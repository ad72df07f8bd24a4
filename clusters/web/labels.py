"""Labels, colors and icons for states, and titles for steps and choices."""

from collections.abc import Mapping
from dataclasses import dataclass

from django.utils.functional import Promise, lazy
from django.utils.translation import gettext_lazy as _
from django.utils.translation import pgettext_lazy

from clusters.core.discovery_config import StoreProtocol
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.migration.results import CopyOutcome
from clusters.core.observed import OrphanKind
from clusters.core.operations.membership import MilestoneState
from clusters.core.spec import BootstrapMode, Role
from clusters.models.discovery_token import TokenState
from clusters.models.operation import OperationState, Via
from clusters.models.step import StepState
from clusters.queries.discovery.tokens import EXPIRED
from clusters.queries.members.rows import (
    DAMAGED,
    HUNG,
    REMOVED,
    STOPPED_BY_USER,
    Condition,
)
from clusters.queries.operations.membership import format_state
from clusters.queries.operations.progress import INCOMPLETE, PAUSED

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
    "read-only": StateStyle(_("no writes"), "bad", "cross"),
    "split": StateStyle(_("split"), "bad", "cross"),
    ClusterState.NO_QUORUM: StateStyle(_("no quorum"), "bad", "cross"),
    ClusterState.UNREACHABLE: StateStyle(_("unreachable"), "bad", "cross"),
    ClusterState.CREATING: StateStyle(_("being created"), "busy", "turning"),
    ClusterState.DELETING: StateStyle(_("being deleted"), "busy", "turning"),
    ClusterState.STOPPED: StateStyle(_("stopped"), "idle", "minus"),
    ClusterState.UNKNOWN: StateStyle(_("unknown"), "idle", "question"),
}

MEMBER: Mapping[str, StateStyle] = {
    MemberStatus.STARTED: StateStyle(
        pgettext_lazy("member", "serving"), "good", "check"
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
    STOPPED_BY_USER: StateStyle(pgettext_lazy("member", "stopped"), "idle", "minus"),
    HUNG: StateStyle(pgettext_lazy("member", "hung"), "bad", "cross"),
    DAMAGED: StateStyle(pgettext_lazy("member", "damaged"), "bad", "cross"),
    REMOVED: StateStyle(pgettext_lazy("member", "removed"), "idle", "minus"),
    Condition.JOINING: StateStyle(
        pgettext_lazy("member", "joining"), "busy", "turning"
    ),
    Condition.NOT_REACHABLE: StateStyle(
        _("not reachable from here"), "idle", "question"
    ),
    Condition.NOT_SERVING: StateStyle(
        pgettext_lazy("member", "not serving"), "bad", "alert"
    ),
}

HOST_STATUS: Mapping[str, StateStyle] = {
    "usable": StateStyle(_("usable"), "good", "check"),
    "unusable": StateStyle(_("cannot be used"), "bad", "block"),
}

OPERATION: Mapping[str, StateStyle] = {
    OperationState.QUEUED: StateStyle(OperationState.QUEUED.label, "idle", "clock"),
    OperationState.RUNNING: StateStyle(OperationState.RUNNING.label, "busy", "turning"),
    PAUSED: StateStyle(_("paused"), "warn", "pause"),
    INCOMPLETE: StateStyle(_("incomplete"), "warn", "alert"),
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

MILESTONE: Mapping[str, StateStyle] = {
    state: StateStyle(lazy(format_state, str)(state), tone, icon)
    for state, tone, icon in (
        (MilestoneState.PENDING, "idle", "clock"),
        (MilestoneState.WAITING, "busy", "turning"),
        (MilestoneState.REACHED, "good", "check"),
        (MilestoneState.FAILED, "bad", "cross"),
        (MilestoneState.NOT_CHECKED, "idle", "minus"),
    )
}

CHECK: Mapping[str, StateStyle] = {
    "pass": StateStyle(_("passed"), "good", "check"),
    "note": StateStyle(_("note"), "idle", "info"),
    "warn": StateStyle(_("warning"), "warn", "alert"),
    "block": StateStyle(_("blocks creation"), "bad", "block"),
}

ALERT: Mapping[str, StateStyle] = {
    "critical": StateStyle(_("critical"), "bad", "cross"),
    "warning": StateStyle(_("warning"), "warn", "alert"),
    "silenced": StateStyle(_("silenced"), "idle", "minus"),
    "pending": StateStyle(_("pending"), "idle", "clock"),
}

SILENCE: Mapping[str, StateStyle] = {
    "scheduled": StateStyle(pgettext_lazy("silence", "scheduled"), "idle", "clock"),
    "active": StateStyle(pgettext_lazy("silence", "active"), "busy", "pause"),
    "expired": StateStyle(_("expired"), "idle", "minus"),
}

HOST: Mapping[str, StateStyle] = {
    "process": StateStyle(_("processes"), "idle", "process"),
    "docker": StateStyle(_("Docker engine"), "idle", "docker"),
    "systemd": StateStyle(_("systemd over SSH"), "idle", "systemd"),
    "memory": StateStyle(_("simulated"), "idle", "memory"),
    "external": StateStyle(_("External"), "idle", "external"),
}

AUTHENTICATION: Mapping[str, StateStyle] = {
    "panel_key": StateStyle(_("the panel's key"), "idle", "key"),
    "own_key": StateStyle(_("a key of its own"), "idle", "key"),
    "tls": StateStyle(_("TLS certificates"), "idle", "key"),
    "none": StateStyle(_("none"), "idle", "key"),
    "environment": StateStyle(_("the worker's own configuration"), "idle", "key"),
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
    BootstrapMode.STATIC: _(
        "Choose this unless you need another mode. Each member starts with the full "
        "list of members, so no other service is needed."
    ),
    BootstrapMode.DISCOVERY_V2: _(
        "Choose this for discovery before etcd 3.6, or if your scripts use discovery "
        "URLs."
    ),
    BootstrapMode.DISCOVERY_PUBLIC: _(
        "Choose this only if you must use a public service. The usual one, "
        "discovery.etcd.io, is often down."
    ),
    BootstrapMode.DISCOVERY_V3: _(
        "Choose this if members should find each other by registering in your own "
        "etcd. Needs etcd 3.6 or newer."
    ),
    BootstrapMode.DNS_SRV: _(
        "Choose this if your addresses are in DNS already, and clients should find "
        "the members there too."
    ),
}

PROTOCOL_SENTENCES: Mapping[str, LazyText] = {
    StoreProtocol.V2: _("For clusters of etcd 3.6 and older; it runs etcd 3.5."),
    StoreProtocol.V3: _("For clusters of etcd 3.6 and newer."),
}

COPY_OUTCOMES: Mapping[str, LazyText] = {
    CopyOutcome.PUT: _("write to the target"),
    CopyOutcome.DELETE: _("delete on the target"),
    CopyOutcome.EQUAL: _("already equal"),
    CopyOutcome.CHANGED_ON_TARGET: _("skip: it has changed on the target"),
    CopyOutcome.LEASE_MISSING: _("skip: the target lacks its lease"),
    CopyOutcome.TOO_LARGE: _(
        "skip: its transaction exceeds the target's max_request_bytes or max_txn_ops"
    ),
    CopyOutcome.KEPT: _("the target keeps its own"),
    CopyOutcome.TRANSACTION_SKIPPED: _(
        "skip: another key of its transaction is skipped"
    ),
}

INTERFACES: Mapping[str, LazyText] = {via.value: via.label for via in Via}

# Checkbox labels for accepting warnings: statements that follow "I accept:". Other
# codes are shown as they are.
WARNINGS: Mapping[str, LazyText] = {
    "unsafe_defragmentation": _("defragmenting can corrupt a member of this release"),
    "members_skipped": _("some members are not defragmented"),
    "kubernetes_compacts": _("Kubernetes clients may have to list all objects again"),
    "late_users_uncopied": _("some changes of users may be only on the source"),
    "late_writes_uncopied": _("some writes may be only on the source"),
    "undoes_cut_over": _("clients must use the source again"),
    "undo_of_migration": _("the source's clients get the wrong data"),
    "empties_cluster": _("the cluster has no keys afterwards"),
    "redoes_cut_over": _("the source's later writes are missing"),
    "continuous_backup_ends": _("the target has no continuous backup"),
    "lower_request_limit": _("the target refuses larger requests"),
    "stored_value_too_large": _("the target refuses to write that value again"),
    "size_even": _("the cluster has an even number of members"),
    "other_flag": _("members run with flags whose effect the panel does not check"),
    "lease_remainders": _("long leases can expire although they are renewed"),
    "release_corrupting": _("this version can corrupt data"),
    "release_data_loss": _("this version can lose data"),
    "published_beyond_loopback": _("other machines can read and write every key"),
    "loopback_unreachable": _("I must forward the ports myself"),
    "no_tls": _("traffic between machines is not encrypted"),
    "ca_without_key_usage": _("clients that verify strictly cannot connect"),
    "address_of_other_host": _("the address may belong to another machine"),
    "cuts_off_clients": _("clients on other machines are cut off"),
    "closes_http": _("clients without TLS are refused"),
    "drops_certificates": _("these certificates stop working"),
    "lowers_tolerance": _("the cluster survives fewer failures"),
    "store_stays": _("the discovery store stays on the host"),
    "clock_differs": _("the clocks of the host and the panel differ"),
    "member_not_lost": _("the member is replaced although its data may be intact"),
    "no_quorum": _("writes may pause"),
    "breaks_quorum": _("the cluster loses its quorum and refuses writes"),
    "cluster_split": _("the other side's writes are only in a snapshot"),
    "can_return": _("members that still have their data cannot rejoin"),
    "target_has_keys": _("the target's own keys are replaced"),
    "leases_renewed": _("leases that clients still renew expire on the target"),
    "exceeds_quota": _("the restored cluster refuses writes"),
    "newer_data_unreadable": _("the newer data is not restored"),
    "keys_of_other_cluster": _("the keys come from another cluster"),
    "shrinks": _("members are removed"),
    "stops_answering": _("the member stops answering"),
    "disk_space_unknown": _("defragmenting can fill a disk"),
    "empty_values": _("the keys get empty values"),
    "file_incomplete": _("only the keys in the file are imported"),
    "file_ambiguous": _("the file is read as described"),
    "binary_keys": _("the keys are binary"),
    "separator_differs": _("the keys get such names"),
    "export_empty": _("the file is replaced by an empty export"),
    "prefix_kept": _("the keys keep their names"),
    "leased_targets": _("these keys are overwritten, and expire with their leases"),
    "keys_overwritten": _("existing keys lose their values"),
    "kubernetes_keys_deleted": _("Kubernetes loses these objects"),
    "encrypted_for_name": _("Kubernetes cannot decrypt these values"),
    "files_ignored": _("the rest of the archive is left out"),
    "invalid_syntax": _("the value is no longer valid JSON or YAML"),
    "kubernetes_keys": _("Kubernetes objects are written without the API server"),
    "encrypted_values": _("Kubernetes may be unable to decrypt these values"),
    "disables_authentication": _("authentication is turned off"),
    "from_snapshot": _("writes since the snapshot are lost"),
    "after_key_drop": _("the missing keys are not restored"),
    "newer_data": _("the newer data is left out"),
    "other_history": _("the other history is not used"),
    "destination_not_listed": _("these destinations may have newer data"),
    "less_protection": _("backups protect less"),
    "retention_unit_changes": _("the retention changes its unit"),
    "window_shortened": _("these recorded changes are deleted"),
    "older_patch": _("the cluster goes back to an older release"),
    "upgrade_with_auth": _("etcd does not support this upgrade"),
    "certificates_refused": _("these certificates are refused"),
    "gateway_clients_refused": _(
        "HTTP clients are refused unless I have prepared them"
    ),
    "users_lose_access": _("these users lose access"),
    "users_return": _("these users get access again"),
    "enables_authentication": _("authentication is turned on"),
    "users_not_compared": _("the users may change"),
    "gateway_needs_password": _("gateway clients need a password"),
    "go_clients_must_restart": _("Go clients may need a restart"),
    "certificate_becomes_root": _("a client may become root"),
    "unknown_certificates": _("other certificates may be refused"),
    "anonymous_clients_refused": _("clients without a password are refused"),
    "passwords_in_clear_text": _("passwords are sent in clear text"),
    "no_root_password": _("only the panel knows a password with the root role"),
    "application_exists": _("the existing user gets new credentials"),
    "earlier_certificates": _("the earlier certificates have this access too"),
    "prefix_not_enforced": _("the prefix is not enforced yet"),
    "authentication_not_imported": _("the cluster has no authentication"),
    "literal_asterisk": _("the keys contain an asterisk"),
    "folder_without_prefix": _("the permission is for this one key"),
    "key_has_whitespace": _("the keys contain these characters"),
    "permission_limits_nothing": _("the narrower permission protects nothing"),
    "access_remains": _("this access remains"),
    "prefix_wide": _("the application has access to these keys too"),
    "prefix_shared": _("the application shares keys with these roles"),
    "replaces_panel_password": _("the panel's own password is discarded"),
    "unencrypted_destination": _(
        "copies of this cluster's data are stored unencrypted"
    ),
    "no_snapshots": _("the cluster gets no backups"),
    "login_untested": _("the credentials are saved without a test"),
    "machine_unverified": _("the address may lead to another machine"),
    "host_missing": _("the cluster is taken over without these members"),
    "hand_over": _("the panel no longer manages this cluster"),
    "ca_keys_deleted": _("the panel deletes the CA keys"),
    "panel_login_deleted": _("the panel's access as root ends"),
    "ca_keys_incomplete": _("client certificates of the missing CA stop working"),
    "member_list_unknown": _("the cluster may have more members"),
    "data_used_elsewhere": _("the data is erased while it is in use"),
    "containers_attached": _("these containers are detached from the network"),
    "host_has_data": _("the retained data is given up"),
    "superseded_may_serve": _("the old members may still accept writes"),
    "image_release_untold": _("the image may contain another version of etcd"),
    "key_in_use": _("these hosts refuse the panel until they have the new key"),
    "member_database": _("the file may lack the newest writes"),
    "base_snapshot": _("the restore window becomes shorter"),
    "only_copies": _("these snapshots are no longer listed"),
    "foreign_copy": _("the other panel loses this copy"),
    "snapshots_go": _("these snapshots are deleted"),
    "srv_extra": _("an SRV record points to a name without an address"),
    "srv_http_too": _("the zone also has SRV records for http"),
    "srv_https_too": _("the zone also has SRV records for https"),
    "dns_unreachable": _("a name server does not answer"),
    "dns_failed": _("a name server answers with an error"),
}

# Short labels of release advisories, for lists; the full text is shown beside them.
ADVISORIES: Mapping[str, LazyText] = {
    "release_corrupting": _("can corrupt data"),
    "release_below_security_floor": _("lacks security fixes"),
    "release_end_of_life": _("no longer maintained"),
    "srv_trailing_dot": _("breaks DNS SRV clients"),
    "defrag_crash_inconsistency": _("unsafe defragmentation"),
    "learner_promotion_lost": _("loses promotions"),
    "defrag_snapshot_corruption": _("defragmentation can corrupt data"),
}

EXPORT_TITLES: Mapping[str, LazyText] = {
    "compose": _("Compose file"),
    "commands": _("Commands"),
    "systemd": _("systemd units"),
    "zone": _("DNS zone"),
    "definition": _("Definition"),
}

_FOR_APPLY = _(
    "For etcdpanel apply: it creates the cluster, or changes it back to these settings."
)
# The description of each export format: for containers, and for processes.
EXPORT_SENTENCES: Mapping[str, tuple[LazyText, LazyText]] = {
    "definition": (_FOR_APPLY, _FOR_APPLY),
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
