"""No step outlasts its operation, whose deadline would cut it off."""

import inspect
from types import CodeType

import pytest

from clusters.core.operations.kinds import OPERATIONS
from clusters.core.plan import StepKind
from clusters.core.plan.step_rules import STEPS
from clusters.engine.operations.timeouts import DEFAULT_STEP_TIMEOUT

pytestmark = pytest.mark.quick


def read_names(code):
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from read_names(constant)


def find_step_kinds(planner):
    """Return the kinds that a planner names, itself or through other plan functions.

    Unlike sample plans, this includes the steps that only a rare state needs.
    """
    kinds, seen, waiting = set(), set(), {planner}
    while waiting:
        seen.add(function := waiting.pop())
        for name in read_names(function.__code__):
            called = function.__globals__.get(name)
            if name in StepKind.__members__:
                kinds.add(StepKind[name])
            elif inspect.isfunction(called) and ".core.plan" in called.__module__:
                waiting |= {called} - seen
    return kinds


def test_every_step_kind_is_found_in_a_planner():
    found = (find_step_kinds(rules.planner) for rules in OPERATIONS.values())
    assert set().union(*found) == set(StepKind)


def test_no_step_outlasts_its_operation():
    default = DEFAULT_STEP_TIMEOUT.total_seconds()
    too_long = [
        f"{kind} in {name}"
        for name, rules in OPERATIONS.items()
        for kind in sorted(find_step_kinds(rules.planner))
        if (STEPS[kind].timeout_seconds or default) >= rules.deadline_minutes * 60
    ]
    assert not too_long, "\n".join(too_long)
