"""Each member's progress in an operation, derived from the operation's steps.

The kinds of the steps decide which milestones a member has. A milestone is reached only
if its step observed it, so the result never changes after the operation has ended.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.operations.observations import StepObservation
from clusters.core.plan import StepKind
from clusters.core.spec import BootstrapMode, Role
from clusters.core.text import NOTHING, Text


class Milestone(StrEnum):
    """What can be observed of a member, in display order."""

    STOPPED = "stopped"
    LEFT = "left"
    DATA_REMOVED = "data_removed"
    IN_DNS = "in_dns"
    STARTED = "started"
    REGISTERED = "registered"
    JOINED = "joined"


class MilestoneState(StrEnum):
    """Whether a member has reached a milestone."""

    PENDING = "pending"
    WAITING = "waiting"
    REACHED = "reached"
    FAILED = "failed"
    NOT_CHECKED = "not_checked"  # its step was skipped or cancelled, or could not look


@dataclass(frozen=True, kw_only=True, slots=True)
class StepStatus:
    """A step as the journal has it, with Unix times."""

    kind: str
    target: str
    state: str
    rollback: bool = False
    message: Text = NOTHING
    observed: StepObservation = field(default_factory=StepObservation)
    started_at: float | None = None
    finished_at: float | None = None

    @property
    def is_done(self) -> bool:
        """Return whether it succeeded, and not by leaving its member as it was."""
        text = self.message.template
        is_skipped = text.startswith("skipped: ") or text.endswith(": not removed")
        return self.state == "succeeded" and not is_skipped


Milestones = dict[Milestone, MilestoneState]


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberProgress:
    """One member's milestones, and those of its rollback.

    `why` explains a member that waits or has failed. `version` is empty unless the
    member was seen serving since it last stopped.
    """

    name: str
    milestones: Milestones
    rollback: Milestones
    is_leader: bool
    version: str
    why: Text
    advice: Text


# Steps whose target is a member. A success means that the step observed the milestone.
_MEMBER_STEPS: Mapping[str, Milestone] = {
    StepKind.STOP_MEMBER: Milestone.STOPPED,
    StepKind.REMOVE_MEMBER: Milestone.STOPPED,
    StepKind.LEAVE_CLUSTER: Milestone.LEFT,
    StepKind.REMOVE_VOLUME: Milestone.DATA_REMOVED,
    StepKind.START_MEMBER: Milestone.STARTED,
    StepKind.START_PROXY: Milestone.STARTED,
    StepKind.AWAIT_MEMBER: Milestone.JOINED,
}
# Other steps of a member, whose wait or failure its row explains.
_OTHER_MEMBER_STEPS = frozenset(
    {
        StepKind.AWAIT_PROXY,
        StepKind.CHECK_LISTED,
        StepKind.CHECK_MEMBER,
        StepKind.CREATE_FOR_RAFT_SNAPSHOT,
        StepKind.CREATE_MEMBER,
        StepKind.CREATE_VOLUME,
        StepKind.HAND_OVER,
        StepKind.INSTALL_TLS,
        StepKind.JOIN_CLUSTER,
        StepKind.PROMOTE_MEMBER,
        StepKind.RESTART_STALLED_LEARNER,
        StepKind.RESTORE_DATA,
        StepKind.SET_RESTART_POLICY,
        StepKind.UNSET_RESTART_POLICY,
        StepKind.UPDATE_PEER_URL,
    }
)
_JOINING = (StepKind.RESTART_STALLED_LEARNER, StepKind.PROMOTE_MEMBER)
_TAKING_DOWN = (Milestone.STOPPED, Milestone.LEFT)
# The steps that these milestones of a rollback undo.
_UNDOES: Mapping[Milestone, tuple[StepKind, ...]] = {
    Milestone.STOPPED: (
        *(StepKind.START_MEMBER, StepKind.START_PROXY),
        *(StepKind.STOP_MEMBER, StepKind.REMOVE_MEMBER),  # it ran before
    ),
    Milestone.LEFT: (StepKind.JOIN_CLUSTER,),
    Milestone.DATA_REMOVED: (StepKind.CREATE_VOLUME, StepKind.RESTORE_DATA),
}
_OPEN = {"queued": MilestoneState.PENDING, "running": MilestoneState.WAITING}


def derive_membership(
    roles: Mapping[str, str], bootstrap: str, steps: Sequence[StepStatus]
) -> tuple[MemberProgress, ...]:
    """Return a row for each member, or none if no step starts or stops a member.

    `roles` has the planned members by name, and `steps` are in the order of the plan.
    """
    if not any(step.kind in _MEMBER_STEPS and step.target in roles for step in steps):
        return ()
    shared = _find_cluster_steps(bootstrap, steps)
    leader, versions = _replay_observations(steps)
    rows = []
    for name, role in roles.items():
        table = {**_MEMBER_STEPS, **(shared if role != Role.PROXY else {})}
        own = [
            step
            for step in steps
            if (step.kind in shared and step.kind in table) or _is_about(step, name)
        ]
        why, advice = _explain(name, own)
        forward, backward = ([s for s in own if s.rollback == r] for r in (False, True))
        rows.append(
            MemberProgress(
                name=name,
                milestones=_find_milestones(name, forward, table),
                rollback=_keep_undone(_find_milestones(name, backward, table), forward),
                is_leader=name == leader,
                version=versions.get(name, ""),
                why=why,
                advice=advice,
            )
        )
    return tuple(rows)


def _is_about(step: StepStatus, name: str) -> bool:
    """Check the kind too: a host or the cluster may have the member's name."""
    has_member = step.kind in _MEMBER_STEPS or step.kind in _OTHER_MEMBER_STEPS
    return has_member and step.target == name


def _find_cluster_steps(
    bootstrap: str, steps: Sequence[StepStatus]
) -> dict[str, Milestone]:
    """Return the kinds of steps that observe a milestone of all voters."""
    found: dict[str, Milestone] = {StepKind.AWAIT_REGISTRATION: Milestone.REGISTERED}
    kinds = {step.kind for step in steps}
    # Members look each other up only when the cluster is created.
    if bootstrap == BootstrapMode.DNS_SRV and StepKind.CHECK_DISCOVERY in kinds:
        has_own = StepKind.AWAIT_DNS in kinds
        kind = StepKind.AWAIT_DNS if has_own else StepKind.CHECK_DISCOVERY
        found[kind] = Milestone.IN_DNS
    # Earlier releases did not store whom these steps had found.
    for step in steps:
        if step.finished_at and step.state == "succeeded" and not step.observed:
            found.pop(step.kind, None)
    return found | {StepKind.AWAIT_HEALTH: Milestone.JOINED}


def _find_milestones(
    name: str, steps: Sequence[StepStatus], table: Mapping[str, Milestone]
) -> Milestones:
    """Return the milestones of the member's latest turn; a turn begins with a stop."""
    turns = list(_split_turns(steps, table))
    begun = [turn for turn in turns if any(step.started_at for step in turn)]
    turn = begun[-1] if begun else turns[0]
    found: Milestones = {}
    for step in turn:
        if step.kind in table:
            found.setdefault(table[step.kind], _get_state(name, step))
        elif step.kind in _JOINING and not step.is_done:
            found.setdefault(Milestone.JOINED, _get_state(name, step))
    return {
        milestone: found[milestone] for milestone in Milestone if milestone in found
    }


def _keep_undone(rollback: Milestones, forward: Sequence[StepStatus]) -> Milestones:
    """Leave out what a rollback reached only because there was nothing to undo."""

    def was_never_begun(milestone: Milestone) -> bool:
        steps = [step for step in forward if step.kind in _UNDOES.get(milestone, ())]
        return bool(steps) and not any(step.started_at for step in steps)

    return {
        milestone: state
        for milestone, state in rollback.items()
        if state != MilestoneState.REACHED or not was_never_begun(milestone)
    }


def _split_turns(
    steps: Sequence[StepStatus], table: Mapping[str, Milestone]
) -> Iterator[list[StepStatus]]:
    turn: list[StepStatus] = []
    for step in steps:
        has_started = any(table.get(s.kind) == Milestone.STARTED for s in turn)
        if has_started and table.get(step.kind) in _TAKING_DOWN:
            yield turn
            turn = []
        turn.append(step)
    yield turn


def _get_state(name: str, step: StepStatus) -> MilestoneState:
    confirmed = step.observed.get("confirmed")
    is_reached = step.is_done if confirmed is None else name in confirmed
    if is_reached:
        return MilestoneState.REACHED
    if step.state in _OPEN:
        return _OPEN[step.state]
    if _is_about(step, name):
        has_failed = step.state == "failed"
    else:
        has_looked = confirmed is not None and not step.observed.get("is_incomplete")
        has_failed = has_looked and step.state != "succeeded"
    return MilestoneState.FAILED if has_failed else MilestoneState.NOT_CHECKED


def _explain(name: str, steps: Sequence[StepStatus]) -> tuple[Text, Text]:
    """Return why the member waits or has failed, and the advice of a diagnosis."""
    stuck = [
        step
        for step in steps
        if step.started_at
        and not step.is_done
        and name not in step.observed.get("confirmed", ())
    ]
    for step in stuck:
        problem = step.observed.get("problems", {}).get(name)
        has_own_failure = step.state == "failed" and _is_about(step, name)
        if problem and not has_own_failure:
            return Text.from_json(problem["why"]), Text.from_json(problem["advice"])
    messages = (s.message for s in stuck if _is_about(s, name) or _blames_missing(s))
    return next(filter(None, messages), NOTHING), NOTHING


def _blames_missing(step: StepStatus) -> bool:
    """Return whether a step's message explains all members that it did not confirm."""
    if step.observed.get("is_incomplete"):
        return True
    has_looked = "confirmed" in step.observed and not step.observed.get("problems")
    return step.state == "failed" and has_looked


def _replay_observations(steps: Sequence[StepStatus]) -> tuple[str, dict[str, str]]:
    """Return the last leader and versions seen, unless a stop has outdated them."""
    leader, spare = "", 0
    versions: dict[str, str] = {}
    begun = [(at, s) for s in steps if (at := s.finished_at or s.started_at)]
    for _, step in sorted(begun, key=lambda pair: pair[0]):
        leader = step.observed.get("leader", leader)
        spare = step.observed.get("spare", spare)
        versions |= step.observed.get("versions", {})
        if _MEMBER_STEPS.get(step.kind) in _TAKING_DOWN and step.is_done:
            was_serving = versions.pop(step.target, None) is not None
            if was_serving and step.kind != StepKind.LEAVE_CLUSTER:
                spare -= 1
            leader = "" if step.target == leader or spare < 0 else leader
    return leader, versions
