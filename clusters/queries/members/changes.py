"""Preview a change to a cluster's members: its plan and validation problems."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.errors import Problem
from clusters.core.external.maintenance import (
    build_maintenance_request,
    known_fault_tolerance,
    maintenance_problems,
)
from clusters.core.health.absence import is_absent
from clusters.core.health.issue import IssueCode
from clusters.core.health.lost_data import DATA_REMOVED, is_lost
from clusters.core.health.status import MemberStatus
from clusters.core.health.stopped import stopped_problem
from clusters.core.hosts.container_settings import SETTINGS, with_settings
from clusters.core.members.allocation import allocate_members
from clusters.core.members.client_impact import ClientImpact, find_client_impact
from clusters.core.members.eligibility import get_eligible_hosts
from clusters.core.members.fault_tolerance import (
    FaultTolerance,
    compute_fault_tolerance,
    estimate_seconds,
    estimate_stop_seconds,
)
from clusters.core.members.validation import (
    BREAKS_QUORUM,
    NO_QUORUM,
    ObservedMembers,
    choose_members_to_remove,
    choose_members_to_restart,
    get_restart_order,
    get_rollout_order,
    is_quorum_lost,
    quorum_problems,
)
from clusters.core.observed import ObservedCluster
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.plan import Plan, format_plan
from clusters.core.plan.endpoints import EndpointChange
from clusters.core.reconfiguration.options import changed_options
from clusters.core.reconfiguration.space import find_changed
from clusters.core.reconfiguration.upgrades import is_older_patch
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.core.tls.stages import Stage
from clusters.models import CheckupEvidence, Cluster, Observation
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.cluster_rows import (
    AdvisoryView,
    find_cluster,
    observed_facts,
    release_advisories,
)
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.members.bind_address import (
    BindChange,
    bind_fields,
    build_bind_request,
)
from clusters.queries.members.change_requests import ChangeContext, ChangeRequest
from clusters.queries.members.client_notes import impact_fields, load_client_facts
from clusters.queries.members.confirmation import (
    SettingChange,
    plan_fingerprint,
    setting_changes,
)
from clusters.queries.members.external import (
    observed_external_members,
)
from clusters.queries.members.lookup import resolve_member_name
from clusters.queries.members.moves import MemberMove, build_move_request, move_fields
from clusters.queries.members.replace import assumed_state, hosts_without_release
from clusters.queries.members.space import build_space_request, with_recommended_options
from clusters.queries.members.stop_start import (
    build_start_request,
    build_stop_request,
    find_outside_problem,
)
from clusters.queries.members.tls_changes import build_stage_request
from clusters.queries.members.upgrades import ReleaseStepView, release_path
from clusters.queries.members.validation import (
    VALIDATORS,
    adoptable_members,
    target_version,
)
from clusters.queries.members.wal_replay import build_replay_request
from clusters.queries.provisioning.previews import PlannedStep, planned_step
from clusters.queries.provisioning.supplied_ca import added_name_problems
from clusters.queries.tls.delivery import unknown_ca_warnings
from clusters.queries.waiting_rollouts import rollout_notes

_EMPTY_REQUEST: Mapping[str, Any] = {"members": (), "strangers": (), "again": ()}
_NOT_IN_FINGERPRINT = {"wait_for_clients", "absent", "checks_member_lists"}
_MEMBERSHIP_KINDS = {
    OperationKind.ADD,
    OperationKind.REMOVE,
    OperationKind.RESIZE,
    OperationKind.ALIGN,
}
_RELEASE_KINDS = {OperationKind.UPGRADE, OperationKind.DOWNGRADE}
TLS_KINDS = frozenset(map(OperationKind, Stage))
# A waiting rollout stops after these: its plan is for another definition.
_DEFINITION_KINDS = {
    *_MEMBERSHIP_KINDS,
    *_RELEASE_KINDS,
    *(OperationKind.CONFIGURE, OperationKind.BIND, OperationKind.ENABLE_TLS),
    OperationKind.MOVE,
}
_PROCESS_KINDS = {OperationKind.START, OperationKind.STOP, OperationKind.RESTART}
_NEEDS_NO_QUORUM = {
    OperationKind.START,
    OperationKind.REPLACE_CA,
    OperationKind.STOP_CLUSTER,
    OperationKind.START_CLUSTER,
}
_REQUEST_BUILDERS = {
    OperationKind.MOVE: build_move_request,
    OperationKind.FIX_SPACE: build_space_request,
    OperationKind.BIND: build_bind_request,
    OperationKind.STOP_CLUSTER: build_stop_request,
    OperationKind.START_CLUSTER: build_start_request,
    **dict.fromkeys(TLS_KINDS, build_stage_request),
}
# With fewer members, a single failed disk can lose the data.
_SAFE_SIZE = 3
_RUNNING_STATUSES = {
    MemberStatus.STARTED,
    MemberStatus.UNREACHABLE,
    MemberStatus.CRASH_LOOP,
}


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberChange:
    """The preview of a member change, based on the last health check.

    `joining` and `leaving` are member names, `size` is the number of voters afterwards,
    and `seconds` is the estimated duration. `places` are the hosts that can take new
    members; `newcomers` are not in the definition yet. `runs` is the current release
    and `marks` its advisories; `version` is the target release, and `way` the path to
    it and on to the newest. `fingerprint` identifies the plan that a user confirms.
    Only a move has `moves`, and only a change of the bind address has `bind_change`.
    `client_notes` and `endpoints` show its `impact`.
    """

    cluster: str
    kind: str
    member: str
    generation: int
    size: int
    joining: tuple[str, ...]
    leaving: tuple[str, ...]
    hosts: tuple[str, ...]
    ledger: FaultTolerance
    seconds: int
    problems: tuple[Problem, ...]
    steps: tuple[PlannedStep, ...]
    text: str
    places: tuple[str, ...] = ()
    newcomers: tuple[MemberSpec, ...] = ()
    request: Mapping[str, Any] = field(default_factory=dict)
    runs: str = ""
    marks: tuple[AdvisoryView, ...] = ()
    version: str = ""
    way: tuple[ReleaseStepView, ...] = ()
    settings: tuple[SettingChange, ...] = ()
    fingerprint: str = ""
    moves: tuple[MemberMove, ...] = ()
    endpoints: EndpointChange = field(default_factory=EndpointChange)
    client_notes: tuple[str, ...] = ()
    impact: ClientImpact = field(default_factory=ClientImpact)
    bind_change: BindChange | None = None

    @property
    def eligible_hosts(self) -> tuple[str, ...]:
        return self.places

    @property
    def word(self) -> str:
        """Return the name to type as confirmation, or "" if none is needed."""
        if any(p.code == BREAKS_QUORUM and p.can_accept for p in self.problems):
            return self.cluster
        return self.member if self.kind == OperationKind.REMOVE else ""


def member_change(
    name: str,
    change_request: ChangeRequest,
    candidates: Mapping[str, HostCandidate] | None = None,
    spec: ClusterSpec | None = None,
) -> MemberChange:
    """Return the plan and its problems; NotFoundError for unknown names.

    `candidates` stand in for the stored hosts when several plans share them. `spec`
    is the definition after earlier changes of the same members, which have yet to run.
    """
    cluster = find_cluster(name)
    if not cluster.is_managed:
        require_permitted(name, change_request.kind)
        return _external_change(cluster, change_request)
    spec = spec or cluster.to_spec()
    observed_members = _observed_members(cluster, spec.version)
    if change_request.member:
        change_request = replace(
            change_request, member=resolve_member_name(spec, change_request.member)
        )
    change_request = with_recommended_options(name, change_request)
    candidates = candidates or host_candidates()
    facts = observed_facts(cluster)
    db_size = facts.get("db_size") or 0
    notes = {note["code"] for note in facts.get("notes", ())}
    clients = load_client_facts(cluster, candidates)
    context = ChangeContext(
        spec=spec,
        change_request=change_request,
        observed=observed_members,
        candidates=candidates,
        manual_changes=facts.get("by_hand") or {"strangers": [], "missing": []},
        db_size=db_size,
        has_authentication=bool(notes & {IssueCode.AUTH_ON, IssueCode.LOGGED_IN}),
        needs_credentials=IssueCode.AUTH_ON in notes,
    )
    problems = _validate(context)
    is_planned = all(problem.can_accept for problem in problems)
    new, request = _build_request(context) if is_planned else ((), _EMPTY_REQUEST)
    target = replace(spec, members=(*spec.members, *new))
    target = OPERATIONS[change_request.kind].target(target, request)
    is_membership = change_request.kind in _MEMBERSHIP_KINDS
    steps: Plan = ()
    if is_planned:
        running = () if is_membership else spec.members
        missing_image = _hosts_missing_image(context, target)
        new_hosts = set(target.hosts) - set(spec.hosts)
        observed = assumed_state(target, running, missing_image, new_hosts)
        steps = OPERATIONS[change_request.kind].planner(target, observed)
    missing = context.manual_changes["missing"]  # the quorum is that of etcd's list
    listed = tuple(member for member in spec.members if member.name not in missing)
    tolerance = compute_fault_tolerance(
        replace(spec, members=listed), target, observed_members.serving, steps
    )
    if steps:
        if _needs_quorum(context, request["members"]):
            problems += tuple(_quorum_problems(context, tolerance))
        problems += tuple(added_name_problems(spec, target, "members"))
        problems += (
            *unknown_ca_warnings(cluster, steps),
            *_rollout_notes(context, target),
        )
    named = tuple(request["members"])
    joining = [
        m for m in target.peers if not m.counts_toward_size and m.name not in named
    ]
    result = {
        **{key: request[key] for key in request if key not in _NOT_IN_FINGERPRINT},
        "members": sorted(named),  # an election changes only their order
        "joining": [(member.name, member.host) for member in joining],
    }
    is_stop = change_request.kind == OperationKind.STOP_CLUSTER
    change = MemberChange(
        cluster=name,
        kind=str(change_request.kind),
        member=change_request.member,
        generation=cluster.generation,
        size=tolerance.after.voters,
        joining=tuple(member.name for member in joining) if steps else (),
        leaving=(*named, *request["strangers"]) if is_membership else (),
        hosts=tuple(dict.fromkeys(member.host for member in joining)),
        ledger=tolerance,
        seconds=(estimate_stop_seconds if is_stop else estimate_seconds)(
            steps, db_size
        ),
        problems=problems,
        steps=tuple(map(planned_step, steps)),
        text=format_plan(steps),
        places=get_eligible_hosts(spec, candidates),
        newcomers=new,
        request=request,
        settings=setting_changes(spec, request, tolerance.after.voters)
        if steps
        else (),
        fingerprint=plan_fingerprint(cluster, tolerance, result),
        **(_release_fields(context) if change_request.kind in _RELEASE_KINDS else {}),
    )
    if steps:
        impact = find_client_impact(change.kind, spec, target, steps, clients)
        change = replace(change, **impact_fields(impact))
    return _with_own_fields(change, context, is_planned=is_planned)


def _validate(context: ChangeContext) -> tuple[Problem, ...]:
    spec, kind = context.spec, context.change_request.kind
    if problem := find_outside_problem(spec):
        return (problem,)
    needs_members = kind not in {*_NEEDS_NO_QUORUM, OperationKind.STOP}
    if needs_members and spec.is_stopped and not context.observed.serving:
        return (stopped_problem(spec.name),)
    return tuple(VALIDATORS[kind](context))


def _rollout_notes(context: ChangeContext, target: ClusterSpec) -> list[Problem]:
    spec, kind = context.spec, context.change_request.kind
    if context.change_request.by_rollout:
        return []
    if kind in {OperationKind.STOP_CLUSTER, OperationKind.STOP}:
        return rollout_notes(spec.name, ends_service=True)
    changes_options = kind == OperationKind.FIX_SPACE and bool(target.rounds)
    is_changed = kind in _DEFINITION_KINDS or changes_options
    return rollout_notes(spec.name) if is_changed else []


def _with_own_fields(
    change: MemberChange, context: ChangeContext, *, is_planned: bool
) -> MemberChange:
    """Add the fields that only one kind of change has."""
    if change.kind == OperationKind.MOVE:
        fields = move_fields(context, is_planned=is_planned)
        return replace(change, leaving=tuple(change.request["members"]), **fields)
    if change.kind == OperationKind.BIND and is_planned:
        return replace(change, **bind_fields(context, change.impact))
    return change


def _quorum_problems(
    context: ChangeContext, tolerance: FaultTolerance
) -> Iterator[Problem]:
    """A restart may be the only cure for members that shut the panel out."""
    kind, member = context.change_request.kind, context.change_request.member
    is_single = kind == OperationKind.RESTART and member
    if kind == OperationKind.STOP and not tolerance.now.has_quorum:
        text = say(
            "The panel sees too few members serving. If they still serve clients, "
            "stopping {name} may end their quorum.",
            name=member,
        )
        yield Problem(field="members", code=BREAKS_QUORUM, text=text, can_accept=True)
    elif (
        is_single
        and not tolerance.now.has_quorum
        and member not in context.observed.serving
    ):
        text = say(
            "The panel sees too few members serving. If {name} still serves clients, "
            "writes may pause until it has restarted.",
            name=member,
        )
        yield replace(NO_QUORUM, text=text, can_accept=True)
    else:
        yield from quorum_problems(tolerance, can_accept=kind not in _MEMBERSHIP_KINDS)


def _needs_quorum(context: ChangeContext, names: Collection[str]) -> bool:
    """Return False for a change that can only help a cluster without a quorum."""
    kind = context.change_request.kind
    if kind in _PROCESS_KINDS and context.observed.absent.issuperset(names):
        return False
    # Without a quorum, stopping one member that does not serve interrupts nothing.
    is_single = kind in _PROCESS_KINDS and bool(context.change_request.member)
    return kind not in _NEEDS_NO_QUORUM and not (
        is_single and is_quorum_lost(context.spec, context.observed)
    )


def _external_change(cluster: Cluster, change_request: ChangeRequest) -> MemberChange:
    """Preview maintenance of an external cluster, whose members stay the same."""
    spec, kind = cluster.to_spec(), str(change_request.kind)
    facts, observed = observed_facts(cluster), observed_external_members(cluster, spec)
    member = change_request.member and resolve_member_name(spec, change_request.member)
    request = build_maintenance_request(kind, spec, observed, member)
    problems = tuple(
        maintenance_problems(
            kind, spec, observed, request, evidence=CheckupEvidence.read(cluster)
        )
    )
    steps: Plan = ()
    if all(problem.can_accept for problem in problems):
        rules = OPERATIONS[kind]
        steps = rules.planner(
            rules.target(spec, request), ObservedCluster(installation="")
        )
    tolerance = known_fault_tolerance(spec, observed)
    result = {"members": sorted(request["members"])}
    return MemberChange(
        cluster=cluster.name,
        kind=kind,
        member=member,
        generation=cluster.generation,
        size=spec.size,
        joining=(),
        leaving=(),
        hosts=(),
        ledger=tolerance,
        seconds=estimate_seconds(steps, facts.get("db_size") or 0),
        problems=problems,
        steps=tuple(map(planned_step, steps)),
        text=format_plan(steps),
        request=request,
        fingerprint=plan_fingerprint(cluster, tolerance, result),
    )


def _release_fields(context: ChangeContext) -> dict[str, Any]:
    now, goal = context.spec.version, target_version(context)
    names = () if context.spec.capabilities.images else context.spec.hosts
    way = release_path(now, goal, [context.candidates[name] for name in names])
    found = {"way": way, "marks": release_advisories(now)}
    return {"runs": now, "version": goal, **found}


def _hosts_missing_image(
    context: ChangeContext, target: ClusterSpec
) -> tuple[str, ...]:
    """Return the hosts known to need the target image first.

    Custom images are not tracked, so a change of image counts for every host.
    """
    if (
        context.change_request.kind == OperationKind.CONFIGURE
        and target.image != context.spec.image
    ):
        return context.spec.hosts
    if context.change_request.kind in _RELEASE_KINDS:
        return hosts_without_release(target, target.hosts, context.candidates)
    new_hosts = [host for host in target.hosts if host not in context.spec.hosts]
    return hosts_without_release(target, new_hosts, context.candidates)


def _observed_members(cluster: Cluster, version: str) -> ObservedMembers:
    """With a `version` that the cluster has yet to reach, assume that all run it."""
    rows = Observation.objects.filter(member__cluster=cluster).select_related("member")
    observations = {row.member.name: row for row in rows if row.member is not None}
    serving = {
        name for name, row in observations.items() if row.member_facts.get("serves")
    }
    return ObservedMembers(
        serving=frozenset(serving),
        running=frozenset(
            n for n, row in observations.items() if row.status in _RUNNING_STATUSES
        ),
        lost=frozenset(
            name
            for name, row in observations.items()
            if name not in serving
            and is_lost(row.status, row.member_facts.get("cause", ""))
        ),
        absent=frozenset(
            name
            for name, row in observations.items()
            if is_absent(row.status, row.member_facts.get("cause", ""))
        ),
        leaderless=frozenset(
            name
            for name, row in observations.items()
            if name not in serving and row.status == MemberStatus.STARTED
        ),
        emptied=frozenset(
            n
            for n, row in observations.items()
            if row.member_facts.get("cause") == DATA_REMOVED
        ),
        without_address=frozenset(
            n
            for n, row in observations.items()
            if row.member_facts.get("lacks_address")
        ),
        leader=next(
            (n for n in serving if observations[n].member_facts.get("is_leader")), ""
        ),
        releases=frozenset(
            row.member_facts["version"] if version == cluster.version else version
            for row in observations.values()
            if row.member_facts.get("version")
        ),
    )


def _build_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Return the new members and the request for the operation."""
    if context.change_request.kind == OperationKind.ALIGN:
        return _align_request(context)
    if build := _REQUEST_BUILDERS.get(context.change_request.kind):
        new, request = build(context)
        return new, {**_EMPTY_REQUEST, **request}
    if context.change_request.kind == OperationKind.CONFIGURE:
        settings = with_settings(context.spec, context.change_request.container)
        options = changed_options(context.spec, context.change_request.options)
        changes_space = find_changed(context.spec.options, options)
        return (), {
            **_EMPTY_REQUEST,
            "members": get_rollout_order(context.spec, context.observed),
            "options_then": options,
            **({} if changes_space else {"keeps_space": True}),  # the forecast goes on
            "container_then": {name: getattr(settings, name) for name in SETTINGS},
        }
    if context.change_request.kind in _RELEASE_KINDS:
        target_fields: dict[str, Any] = {
            "version_then": target_version(context),
            "image_then": context.change_request.image,
        }
        if context.change_request.kind == OperationKind.UPGRADE:
            target_fields |= build_replay_request(context.spec, target_version(context))
            if is_older_patch(context.spec.version, target_version(context)):
                target_fields["older_patch"] = True
        members = get_rollout_order(context.spec, context.observed)
        return (), {
            **_EMPTY_REQUEST,
            "members": members,
            **target_fields,
            **context.safety_snapshot,
        }
    new, named = _select_members(context)
    if context.change_request.kind in _PROCESS_KINDS:
        fields = _absent(context, named)
    else:
        is_small = (
            context.change_request.kind == OperationKind.RESIZE
            and context.change_request.size < _SAFE_SIZE
        )
        fields = context.safety_snapshot if is_small else {}
    return new, {**_EMPTY_REQUEST, "members": named, **fields}


def _absent(context: ChangeContext, named: Collection[str]) -> Mapping[str, Any]:
    """Record the members that the operation need not wait for."""
    absent = set(context.observed.absent)
    if is_quorum_lost(context.spec, context.observed):
        absent.update(named)
    return {"absent": sorted(absent)} if absent else {}


def _align_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Build an align request, which can adopt members added but never started."""
    unknown_members, missing = (
        context.manual_changes["strangers"],
        context.manual_changes["missing"],
    )
    if not context.change_request.keeps:
        ids = [unknown["id"] for unknown in unknown_members]
        return (), {**_EMPTY_REQUEST, "strangers": ids, "again": missing}
    return adoptable_members(context), {**_EMPTY_REQUEST, "members": missing}


def _select_members(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], tuple[str, ...]]:
    """Return the new members and the names of the existing ones affected.

    Members that an earlier change left half-joined are completed or removed.
    """
    spec, change_request = context.spec, context.change_request
    if change_request.member:
        return (), (change_request.member,)
    if change_request.kind == OperationKind.RESTART:
        return (), choose_members_to_restart(spec, context.observed, context.candidates)
    if change_request.kind not in _MEMBERSHIP_KINDS:
        return (), get_restart_order(spec, context.observed)
    unfinished = [member.name for member in spec.peers if not member.counts_toward_size]
    delta = (
        1
        if change_request.kind == OperationKind.ADD
        else change_request.size - spec.size
    )
    if delta < 0:
        return (), (
            *unfinished,
            *choose_members_to_remove(
                spec, -delta, context.observed, context.candidates
            ),
        )
    new = max(delta - len(unfinished), 0)
    found = allocate_members(
        spec,
        new,
        context.candidates,
        hosts=change_request.hosts,
        name=change_request.name,
    )
    return found if new else (), tuple(unfinished[delta:])
