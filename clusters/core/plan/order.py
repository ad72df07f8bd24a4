"""Dependencies between steps.

Steps run in parallel unless one table orders them or the plan is sequential.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from enum import Enum

from clusters.core.plan import Plan, Step, StepKind


class Scope(Enum):
    """The steps of a prerequisite kind that a step waits for."""

    EVERY = "every"
    SAME_HOST = "same host"
    SAME_TARGET = "same target"


_Rule = tuple[StepKind, Scope]

_HOSTS_CHECKED: tuple[_Rule, ...] = (
    (StepKind.CHECK_HOST, Scope.EVERY),
    (StepKind.CHECK_DISCOVERY, Scope.EVERY),
)
# Only downloads start before the hosts, discovery service and paths are checked.
_CHECKED: tuple[_Rule, ...] = (*_HOSTS_CHECKED, (StepKind.CHECK_PATHS, Scope.EVERY))
_PULLED: _Rule = (StepKind.PULL_IMAGE, Scope.EVERY)
_NETWORK: _Rule = (StepKind.CREATE_NETWORK, Scope.SAME_HOST)

PREREQUISITES: dict[StepKind, tuple[_Rule, ...]] = {
    StepKind.CHECK_HOST: (),
    StepKind.CHECK_DISCOVERY: (),
    StepKind.CHECK_MEMBER: (),
    StepKind.CHECK_CHANGE: (),
    StepKind.EXAMINE_CLUSTER: (),
    StepKind.PULL_IMAGE: _HOSTS_CHECKED,
    StepKind.CHECK_PATHS: (*_HOSTS_CHECKED, _PULLED),
    StepKind.CREATE_NETWORK: (*_CHECKED, _PULLED),
    StepKind.JOIN_NETWORK: (*_CHECKED, _NETWORK),
    StepKind.PREPARE_DISCOVERY: (*_CHECKED, _PULLED),
    StepKind.ATTACH_STORE: (*_CHECKED, _NETWORK),
    StepKind.CREATE_DNS: (*_CHECKED, _PULLED, _NETWORK),
    StepKind.START_DNS: ((StepKind.CREATE_DNS, Scope.EVERY),),
    StepKind.AWAIT_DNS: (
        (StepKind.START_DNS, Scope.EVERY),
        (StepKind.JOIN_NETWORK, Scope.EVERY),
    ),
    StepKind.CREATE_VOLUME: (*_CHECKED, _PULLED),
    StepKind.RESTORE_DATA: (
        *_CHECKED,
        _PULLED,
        (StepKind.PREPARE_RESTORE, Scope.EVERY),
    ),
    StepKind.CREATE_MEMBER: (
        *_CHECKED,
        _PULLED,
        _NETWORK,
        (StepKind.PREPARE_DISCOVERY, Scope.EVERY),
        (StepKind.CREATE_VOLUME, Scope.SAME_TARGET),
        (StepKind.RESTORE_DATA, Scope.SAME_TARGET),
    ),
    StepKind.START_MEMBER: (
        *_CHECKED,
        _PULLED,
        _NETWORK,
        (StepKind.PREPARE_DISCOVERY, Scope.EVERY),
        (StepKind.ATTACH_STORE, Scope.EVERY),
        (StepKind.AWAIT_DNS, Scope.EVERY),
        (StepKind.CREATE_MEMBER, Scope.EVERY),
    ),
    # The checks are listed for the case that all members already run.
    StepKind.AWAIT_REGISTRATION: (*_CHECKED, (StepKind.START_MEMBER, Scope.EVERY)),
    StepKind.AWAIT_HEALTH: (
        *_CHECKED,
        (StepKind.START_MEMBER, Scope.EVERY),
        (StepKind.JOIN_NETWORK, Scope.EVERY),
    ),
    # Changes to the members of a running cluster are always ordered by `in_sequence`.
    StepKind.MOVE_LEADER: (),
    StepKind.HAND_OVER: (),
    StepKind.STOP_MEMBER: (),
    StepKind.COMPACT: (),
    StepKind.DEFRAGMENT: (),
    StepKind.CLEAR_ALARMS: (),
    StepKind.VERIFY_WRITES: (),
    StepKind.TAKE_SNAPSHOT: (),
    StepKind.COPY_FIRST: (),
    StepKind.VERIFY_SNAPSHOT: (),
    StepKind.RESTORE_KEYS: (),
    StepKind.COMMIT_DATA: (),
    StepKind.PREPARE_RESTORE: (*_CHECKED, _PULLED),
    StepKind.SAVE_PREVIOUS_DATA: (),
    StepKind.SAVE_RUNNING_DATA: (),
    StepKind.TAKE_OFFLINE_SNAPSHOT: (),
    StepKind.COMMIT_OPTIONS: (),
    StepKind.PREPARE_DOWNGRADE: (),
    StepKind.COMMIT_VERSION: (),
    StepKind.UNSET_RESTART_POLICY: (),
    StepKind.REMOVE_UNKNOWN_MEMBER: (),
    StepKind.AWAIT_CLIENTS: (),
    StepKind.COMMIT_ADDRESS: (),
    StepKind.UPDATE_PEER_URL: (),
    StepKind.COMMIT_MOVE: (),
    StepKind.COMMIT_TLS: (),
    StepKind.INSTALL_TLS: (),
    StepKind.LEAVE_CLUSTER: (
        (StepKind.CHECK_MEMBER, Scope.EVERY),
        (StepKind.REMOVE_MEMBER, Scope.SAME_TARGET),
    ),
    StepKind.JOIN_CLUSTER: ((StepKind.LEAVE_CLUSTER, Scope.EVERY),),
    StepKind.PROMOTE_MEMBER: ((StepKind.START_MEMBER, Scope.SAME_TARGET),),
    StepKind.AWAIT_MEMBER: (
        (StepKind.START_MEMBER, Scope.SAME_TARGET),
        (StepKind.PROMOTE_MEMBER, Scope.SAME_TARGET),
    ),
    # An extra member must find the token's cluster full, so it starts last.
    StepKind.START_PROXY: (
        _PULLED,
        (StepKind.AWAIT_HEALTH, Scope.EVERY),
        (StepKind.CREATE_MEMBER, Scope.SAME_TARGET),
    ),
    StepKind.AWAIT_PROXY: ((StepKind.START_PROXY, Scope.SAME_TARGET),),
    StepKind.SET_RESTART_POLICY: (
        (StepKind.AWAIT_HEALTH, Scope.EVERY),
        (StepKind.START_MEMBER, Scope.SAME_TARGET),
        (StepKind.AWAIT_MEMBER, Scope.SAME_TARGET),
        (StepKind.AWAIT_PROXY, Scope.SAME_TARGET),
    ),
    StepKind.DETACH_STORE: (
        (StepKind.AWAIT_REGISTRATION, Scope.EVERY),
        (StepKind.AWAIT_HEALTH, Scope.EVERY),
        (StepKind.AWAIT_PROXY, Scope.EVERY),
        (StepKind.REMOVE_MEMBER, Scope.EVERY),
    ),
    StepKind.REMOVE_MEMBER: ((StepKind.COPY_FIRST, Scope.EVERY),),
    StepKind.FORGET_MEMBER: ((StepKind.REMOVE_MEMBER, Scope.SAME_TARGET),),
    StepKind.REMOVE_VOLUME: ((StepKind.REMOVE_MEMBER, Scope.SAME_TARGET),),
    StepKind.REMOVE_OLD_DATA: (),
    # Members that lose their name server first are delayed by their engine.
    StepKind.REMOVE_DNS: ((StepKind.REMOVE_MEMBER, Scope.EVERY),),
    StepKind.LEAVE_NETWORK: (),
    StepKind.REMOVE_NETWORK: (
        (StepKind.REMOVE_MEMBER, Scope.SAME_HOST),
        (StepKind.DETACH_STORE, Scope.SAME_HOST),
        (StepKind.REMOVE_DNS, Scope.SAME_HOST),
        (StepKind.LEAVE_NETWORK, Scope.SAME_HOST),
    ),
    StepKind.FORGET_CLUSTER: (
        (StepKind.REMOVE_MEMBER, Scope.EVERY),
        (StepKind.REMOVE_VOLUME, Scope.EVERY),
        (StepKind.REMOVE_OLD_DATA, Scope.EVERY),
        (StepKind.DETACH_STORE, Scope.EVERY),
        (StepKind.REMOVE_DNS, Scope.EVERY),
        (StepKind.LEAVE_NETWORK, Scope.EVERY),
        (StepKind.REMOVE_NETWORK, Scope.EVERY),
    ),
}


def with_dependencies(steps: Iterable[Step]) -> Plan:
    """Return the steps with `needs` filled in from PREREQUISITES."""
    plan = tuple(steps)
    return tuple(replace(step, needs=_needs(step, plan)) for step in plan)


def in_sequence(steps: Iterable[Step], after: Iterable[Step] = ()) -> Plan:
    """Chain the steps so that they run one at a time, following all of `after`.

    Repeated steps of one kind and target are numbered by `turn`.
    """
    turns: Counter[str] = Counter()
    plan: list[Step] = []
    needs = tuple(step.key for step in after)
    for step in steps:
        turns[step.key] += 1
        plan.append(replace(step, needs=needs, turn=turns[step.key]))
        needs = (plan[-1].key,)
    return tuple(plan)


def in_phases(phases: Iterable[Iterable[Step]]) -> Plan:
    """Run the steps of each phase in parallel, after the previous phase."""
    plan: list[Step] = []
    needs: tuple[str, ...] = ()
    for phase in phases:
        steps = [replace(step, needs=needs) for step in phase]
        plan += steps
        needs = tuple(step.key for step in steps) or needs
    return tuple(plan)


def with_early_path_check(plan: Plan) -> Plan:
    """Return the plan with the path check running beside the downloads."""
    pulls = {step.key for step in plan if step.kind == StepKind.PULL_IMAGE}
    return tuple(
        replace(step, needs=tuple(key for key in step.needs if key not in pulls))
        if step.kind == StepKind.CHECK_PATHS
        else step
        for step in plan
    )


def with_first_starter(plan: Plan, first: str) -> Plan:
    """Return the plan with the member `first` started before the others.

    A new member asks each of the others whether the cluster already exists, and waits
    one second for each that listens but does not serve yet. Members that start together
    would all wait for one another; once one serves, none waits.
    """
    starts = [step for step in plan if step.kind == StepKind.START_MEMBER]
    lead = next((step for step in starts if step.target == first), None)
    if lead is None:
        return plan
    return tuple(_order_start(step, lead, plan) for step in plan)


def _order_start(step: Step, lead: Step, plan: Plan) -> Step:
    """Start the first member while the others are created; they wait for it."""
    if step.kind != StepKind.START_MEMBER:
        return step
    if step.key != lead.key:
        return replace(step, needs=(*step.needs, lead.key))
    others = {
        other.key
        for other in plan
        if other.kind == StepKind.CREATE_MEMBER and other.target != step.target
    }
    return replace(step, needs=tuple(n for n in step.needs if n not in others))


def _needs(step: Step, plan: Plan) -> tuple[str, ...]:
    return tuple(
        other.key
        for kind, scope in PREREQUISITES[step.kind]
        for other in plan
        if other.kind == kind and _in_scope(step, other, scope)
    )


def _in_scope(step: Step, other: Step, scope: Scope) -> bool:
    match scope:
        case Scope.EVERY:
            return True
        case Scope.SAME_HOST:
            return step.host == other.host
        case Scope.SAME_TARGET:
            return step.target == other.target
