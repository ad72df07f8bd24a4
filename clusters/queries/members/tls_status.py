"""A cluster's TLS state and the stages that can follow, for display."""

from dataclasses import dataclass

from clusters.core.members.tls_notes import describe_unfinished
from clusters.core.tls.stage_validation import stage_problems
from clusters.core.tls.stages import Stage, available_stages
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.members.tls_changes import unusable_ca_reason
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class TlsStatus:
    """`stages` can be requested now; `reason` says why the usual ones cannot.

    `next_step` says what to do while a change is unfinished.
    """

    mode: str
    is_unfinished: bool
    stages: tuple[str, ...]
    reason: str = ""
    next_step: tuple[str, ...] = ()


def tls_status(name: str) -> TlsStatus:
    spec = find_cluster(name).to_spec()
    stages = available_stages(spec)
    reason = unusable_ca_reason(name, spec.tls.issuer)
    if reason:
        stages = (Stage.REPLACE_CA,)
    elif problem := next(stage_problems(spec, stages[0]), None):
        stages, reason = stages[1:], problem.text
    unfinished = describe_unfinished(spec)
    next_step = (unfinished.text, unfinished.advice) if unfinished else ()
    return TlsStatus(
        mode=spec.tls.mode.value,
        is_unfinished=unfinished is not None,
        next_step=tuple(map(translate, next_step)),
        stages=tuple(map(str, stages)),
        reason=translate(reason) if reason else "",
    )
