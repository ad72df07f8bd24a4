"""Response serializers for clusters and their members."""

from rest_framework.serializers import CharField, DateTimeField, DictField, IntegerField

from clusters.api.fields import OptionValueField
from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.external_details import ExternalAnswer
from clusters.api.responses.findings import FindingAnswer
from clusters.api.responses.operations import OperationRowAnswer
from clusters.queries.cluster_rows import AdvisoryView, ClusterRow
from clusters.queries.clusters.container_access import ContainerAccess
from clusters.queries.clusters.detail import ClusterPage, DiscoveryView
from clusters.queries.clusters.host_losses import HostLossView
from clusters.queries.clusters.locations import ClientLocations, LocationView
from clusters.queries.clusters.space import DatabaseSpace
from clusters.queries.health.outdated import OutdatedView
from clusters.queries.health.recommended_actions import (
    RecommendedActionView,
    RequestView,
)
from clusters.queries.health.summaries import HealthSummaryView, NoteView
from clusters.queries.members.rows import MemberRow


@derived_from(AdvisoryView)
class MarkAnswer(Answer):
    """A lasting warning about a cluster, such as a dangerous version."""

    source = described("Where the warning comes from.")


@derived_from(NoteView)
class NoteAnswer(Answer):
    """Another finding about a cluster."""


class ClusterWarningAnswer(Answer):
    """A problem that the state does not show. A healthy cluster can have some."""

    code = CharField(
        help_text="For example operation_paused, backup_overdue, destination_failing "
        "or copy_overdue."
    )
    label = CharField(help_text=("A short name for the problem."))  # type: ignore[assignment]
    what = CharField()
    do = CharField()


@derived_from(HealthSummaryView)
class VerdictAnswer(Answer):
    """The health of a cluster: state, cause and recommended action."""

    state = described(
        "healthy, degraded, no_quorum, unreachable, creating, deleting or unknown."
    )
    code = described(
        "The main problem apart from members that are down: cluster_split, corrupt, "
        "definition_outdated, data_removed, data_anew, no_space, other_id, stranger, "
        "partition, quota_exceeded, quota_near, auth_on or host_unreachable; otherwise "
        "empty. For an external cluster, also why no endpoint is usable."
    )
    commands = described("Commands that fix the problem, in order.")
    notes = NoteAnswer(many=True, help_text="Other findings.")


@derived_from(RequestView)
class PanelRequestAnswer(Answer):
    """A request that the panel would accept as of its last health check."""

    path = described("Below /api/v1.")
    body = described("It accepts the warnings and confirms the action.")
    command = described("The same on the command line, which may ask first.")
    warnings = described("What the request accepts.")
    advisory = described("The codes of the warnings that need no acceptance.")


@derived_from(RecommendedActionView)
class NextActAnswer(Answer):
    """The recommended next step for a cluster."""

    offer = described(
        "How it is done: nothing, watch, resume, retry, accept, delete, adopt, "
        "disconnect, replace, remove, recover, start, restart, replace_ca, "
        "raise_quota, free_space, clear_alarms, hosts, member, repair_commands, type "
        "(a command) or no_way_out."
    )
    words = described("The action, as a short phrase.")
    does = described("The effect of the action.")
    commands = described("Commands to type, in order.")
    member = described("The affected member; otherwise empty.")
    operation = described("ID of the operation to watch or to retry; otherwise empty.")
    quota = described("With raise_quota: the proposed quota in bytes.")
    fallback = described(
        "The offer if the member does not return: replace, remove, recover or restart; "
        "otherwise empty."
    )
    host = described("The host to check or to run `commands` on, if any.")
    request = PanelRequestAnswer(
        allow_null=True, help_text="The action, if the panel can do it."
    )
    fallback_words = described("When to use the fallback.")
    fallback_request = PanelRequestAnswer(allow_null=True)


@derived_from(MemberRow)
class MemberAnswer(Answer):
    """One member, as `etcdctl member list` and `endpoint status` show it."""

    id = described("Hexadecimal.")
    id_is_predicted = described(
        "The ID was computed; the member has not reported it yet."
    )
    status = described(
        "started, unstarted, unreachable, crash_loop, lost, proxy or unknown."
    )
    condition = described(
        "The status in more detail: also stopped, killed, not_serving, joining or "
        "not_reachable."
    )
    advice = described("Recommended action.")
    cause = described("Why the member is down, as a code.")
    remedy = described("What the panel can do about it, as a code; otherwise empty.")
    evidence = described("Lines of the member's log that show the cause.")
    role = described("voter, learner or proxy.")
    zone = described("The host's zone; otherwise empty.")
    address = described(
        "The address of its machine, if other machines reach the member there; "
        "otherwise empty."
    )
    endpoint = described("Client address. Without an `address`, as seen from the host.")
    version = described("Version that the member reports; empty until then.")
    db_size = described("Bytes.")
    db_size_in_use = described("Bytes.")
    since = described("When this status began.")


@derived_from(DiscoveryView)
class MeetingAnswer(Answer):
    """How the members found each other. Fields of other modes are empty."""

    url = described("Discovery URL (discovery_v2, discovery_public).")
    token = described("Discovery token (discovery_v3).")
    dns = described("managed or external.")


@derived_from(LocationView)
class ClientLocationAnswer(Answer):
    """How a client in one location reaches the cluster."""

    location = described("machine, container or remote.")
    urls = described("Client URLs that work there. Empty if there are none.")
    note = described("Where exactly they work; otherwise empty.")
    network = described(
        "Docker network that a container must join, or `host`; otherwise empty."
    )
    allows_auto_sync = described(
        "The client URLs that the members advertise work there too."
    )
    reason = described("Why there are no URLs; otherwise empty.")
    cure = described("How to get some; otherwise empty.")
    cure_address = described("The bind address that the cure sets; otherwise empty.")


@derived_from(ClientLocations)
class ClientLocationsAnswer(Answer):
    """The endpoints, by where the client runs."""

    machine = ClientLocationAnswer(help_text="On the members' machine.")
    container = ClientLocationAnswer(help_text="In a container on that machine.")
    remote = ClientLocationAnswer(help_text="On another machine.")
    widest = described("The farthest location that the bind address is meant for.")
    summary = described("Where clients can reach the cluster, as a sentence.")
    leaks_loopback_ports = described(
        "Other machines on the same network segment may reach the ports on 127.0.0.1, "
        "because Docker Engine is older than 28."
    )


@derived_from(ContainerAccess)
class ContainerAccessAnswer(Answer):
    """How programs in other containers reach the cluster."""

    network = described("Docker network to join. Empty if the members are processes.")
    urls = described("Client URLs as seen from a container.")
    aliases = described("Other URLs of the same members.")
    compose = described(
        "Lines to add to the program's Compose file. Empty if none are needed."
    )
    etcdctl = described(
        "A command that runs etcdctl in a member's container; otherwise empty."
    )


@derived_from(ClusterRow)
class ClusterRowAnswer(Answer):
    """One cluster in a list."""

    is_managed = described(
        "False for an external cluster, which the panel did not create."
    )
    verdict = VerdictAnswer()
    findings = FindingAnswer(many=True, help_text="The most severe is first.")
    warnings = ClusterWarningAnswer(many=True)
    marks = MarkAnswer(many=True)
    hands_off = described("True if automatic repair is paused.")
    is_protected = described("True if it cannot be deleted or disconnected.")
    serving = described("Number of members that answer reads.")
    unchecked = described(
        "Voters of an external cluster that are not reachable from here. They count "
        "neither as serving nor as down."
    )
    missing_voters = described(
        "How many more voters than `size` an external cluster should have."
    )
    operation = described("ID of the running operation, if any.")
    operation_variant = described("The `variant` of the running operation, if any.")
    is_held = described("The running operation is paused.")
    next_act = NextActAnswer(allow_null=True)
    tls = described("The members serve clients over mutual TLS.")
    tls_state = described(
        "off, on, mixed (TLS is being enabled, and plain HTTP is still accepted) or "
        "rotating (the old and the new CAs are both trusted)."
    )
    server_names = described("Extra names in the server certificates.")


class OldDataAnswer(Answer):
    """Data of a replaced member."""

    member = CharField()
    host = CharField()
    volume = CharField(help_text="Volume, or data folder.")
    since = CharField(help_text="When the member was replaced.")


@derived_from(HostLossView)
class HostLossAnswer(Answer):
    """The effect of losing one host or zone, given the members that serve now."""

    kind = described("host or zone.")
    members = described("The voters on or in it.")
    remaining = described("Voters that would still serve.")
    is_down = described("None of its voters serves now.")


@derived_from(OutdatedView)
class OutdatedAnswer(Answer):
    """How the running members differ from an outdated configuration."""

    fingerprint = described("Send it to `adopt/` to adopt exactly these.")


@derived_from(ClusterPage)
class ClusterAnswer(ClusterRowAnswer):
    """A cluster: configuration, state and how to connect."""

    generation = described("Increases with each change of the configuration.")
    replace_after = described(
        "Minutes after which the panel replaces a lost member automatically. Null: "
        "only on request."
    )
    free_space_days = described(
        "Days between automatic compaction and defragmentation runs. Null: only on "
        "request."
    )
    old_data = OldDataAnswer(
        many=True, help_text="Data of replaced members. Removed after a day."
    )
    memory = described("Memory limit of each member; empty: none.")
    cpus = described("CPU limit of each member; empty: none.")
    labels = described("User-defined labels of the members' containers.")
    options = DictField(child=OptionValueField())
    cluster_id = described(
        "Hexadecimal. Computed from URLs and token until the members report it."
    )
    found_id = described(
        "A different cluster ID that all members report; otherwise empty."
    )
    went_back = described(
        "The data is older than at an earlier check, which you have to accept."
    )
    failures_survived = described(
        "How many more members may fail. Computed from the size until the first check; "
        "0 while the state is unknown."
    )
    host_losses = HostLossAnswer(
        many=True, help_text="Empty while the cluster is not known to have a quorum."
    )
    client_urls = described(
        "The endpoints as URLs, with http or https. A loopback address works only on "
        "the members' machine; see `client_locations`."
    )
    etcdctl = described("An etcdctl command that works on the host.")
    loopback_hosts = described(
        "SSH hosts whose endpoints work only on their own machine."
    )
    from_containers = ContainerAccessAnswer()
    client_locations = ClientLocationsAnswer(
        allow_null=True, help_text="Null for an external cluster."
    )
    serves = described("v2 or v3 if the cluster is a discovery store; otherwise empty.")
    drift = described(
        "Differences from the configuration, as steps of a plan that returns to it. "
        "With `outdated`, the next step is to adopt the running members instead."
    )
    can_align = described(
        "etcd's member list was changed outside the panel; `sync-members/` syncs it "
        "with the configuration."
    )
    outdated = OutdatedAnswer(allow_null=True)
    external = ExternalAnswer(allow_null=True, help_text="Null for a managed cluster.")
    meeting = MeetingAnswer()
    members = MemberAnswer(many=True)
    operations = OperationRowAnswer(many=True, help_text="The newest operations.")


class SpaceSampleAnswer(Answer):
    """The largest database of the cluster at one moment."""

    at = DateTimeField()
    size = IntegerField(help_text="Bytes.")
    in_use = IntegerField(help_text="Bytes.")


@derived_from(DatabaseSpace, exclude=["advised_retention"])
class SpaceAnswer(Answer):
    """The database that is nearest to its quota. Null: not known now."""

    size = described("Bytes.")
    in_use = described("Bytes.")
    free = described("Bytes that defragmentation can reclaim.")
    compactable_bytes = described(
        "Bytes of old revisions, which compaction would free, in the snapshot that an "
        "analysis read in the last 10 minutes."
    )
    quota = described("Bytes. Null: no limit.")
    is_quota_known = described(
        "False if an external cluster does not report its quota, which is then null."
    )
    full_at = described(
        "When the database will be full at its current growth rate. Null if it does "
        "not grow steadily."
    )
    outlook = described("The same as a sentence; otherwise empty.")
    compaction_note = described(
        "Advice if neither etcd nor the panel compacts; otherwise empty."
    )
    day = SpaceSampleAnswer(
        many=True, help_text="The last 24 hours, a sample for each five minutes."
    )
    month = SpaceSampleAnswer(
        many=True, help_text="The last 30 days, a sample for each three hours."
    )
