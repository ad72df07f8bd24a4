"""Validate and build the request that fixes a space shortage."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.errors import Problem, field_problem
from clusters.core.external.maintenance import kubernetes_warning
from clusters.core.members.validation import (
    all_serve_problems,
    get_restart_order,
    get_rollout_order,
    member_host_problems,
)
from clusters.core.reconfiguration.space import (
    consequence_warnings,
    get_target_options,
    quota_disk_warnings,
    space_option_problems,
)
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.models import CheckupEvidence
from clusters.models.operation import OperationKind
from clusters.queries.advice.space import recommended_options
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.members.change_requests import ChangeContext, ChangeRequest


def with_recommended_options(name: str, request: ChangeRequest) -> ChangeRequest:
    """Fill in the options of a space fix that neither names nor keeps any."""
    if (
        request.kind != OperationKind.FIX_SPACE
        or request.options
        or request.keep_options
    ):
        return request
    return replace(request, options=recommended_options(name))


def validate_space_fix(context: ChangeContext) -> Iterator[Problem]:
    spec, request = context.spec, context.change_request
    if request.keep_options and request.options:
        text = say("Either give options or keep the current ones, not both.")
        yield field_problem("keep_options", "option_conflict", text)
        return
    has_kubernetes = bool(CheckupEvidence.read(find_cluster(spec.name)).has_kubernetes)
    if errors := tuple(
        space_option_problems(spec, request.options, has_kubernetes=has_kubernetes)
    ):
        yield from errors
        return
    target = get_target_options(spec.options, request.options)
    if restarts := target != spec.options:
        yield from member_host_problems(spec.members, context.candidates)
        yield from all_serve_problems(spec, context.observed)
    yield from consequence_warnings(
        spec, restarts=restarts, takes_snapshot=bool(context.safety_snapshot)
    )
    if has_kubernetes:
        yield kubernetes_warning(is_advisory=True)
    yield from quota_disk_warnings(spec, target, context.candidates, context.db_size)


def build_space_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    spec = context.spec
    target = get_target_options(spec.options, context.change_request.options)
    get_order = get_restart_order if target == spec.options else get_rollout_order
    return (), {
        "members": get_order(spec, context.observed),
        # A retry sets the same options, though compaction changes the recommendation.
        "options": dict(context.change_request.options),
        "keep_options": not context.change_request.options,
        "options_then": dict(target),
        **context.safety_snapshot,
    }
