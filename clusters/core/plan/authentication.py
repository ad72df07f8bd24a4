"""The step with which an imported cluster gets its source's authentication."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_sequence
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def with_authentication(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition, marked if its create request came with root's password."""
    return replace(spec, enables_auth=request.get("has_root_password", False))


def authentication_steps(spec: ClusterSpec, after: Plan) -> Plan:
    """Return the last step of a create, since the others connect without a login."""
    if not spec.enables_auth:
        return ()
    cause = say("the Compose file sets a password for root")
    step = Step(kind=StepKind.ENABLE_AUTH, target=spec.name, cause=cause)
    return in_sequence([step], after=after)
