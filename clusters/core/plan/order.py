"""Dependencies between steps.

Steps run in parallel unless their rules order them or the plan is sequential.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace

from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.step_rules import STEPS, Scope


def with_dependencies(steps: Iterable[Step]) -> Plan:
    """Return the steps with `needs` filled in from their rules."""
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
        for kind, scope in STEPS[step.kind].needs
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
