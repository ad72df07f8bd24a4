"""Show the cluster's present finding about space in the fields of an analysis."""

import math
from dataclasses import replace

from clusters.core.advice.forecast import forecast_space
from clusters.core.advice.space import judge_space
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.advice.space_remedies import (
    DELETE_KEYS,
    RETENTION,
    defragment,
    limit_history,
)
from clusters.core.analysis.finding import FREE_PAGES, FREQUENT_WRITES, OLD_REVISIONS
from clusters.core.analysis.results import AnalysisResult, Cure, CureKind, Setting
from clusters.core.cluster_finding import Remedy, RemedyKind
from clusters.core.etcd.topology import failures_survived
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.text import NOTHING, join_sentences


def with_cures(result: AnalysisResult, facts: SpaceFacts) -> AnalysisResult:
    """Add the forecast and the remedies, in place of those of earlier releases."""
    if (own := result.finding) is None:
        return result
    forecast, shortage = forecast_space(facts), judge_space(facts)
    seconds = forecast.seconds if forecast.seconds < math.inf else None
    outlook = NOTHING if seconds is None else forecast.describe()
    remedies: tuple[Remedy, ...] = ()
    if shortage:
        outlook, remedies = shortage.text, shortage.remedies
    elif own.code != FREE_PAGES or facts.size >= (result.size or 0):
        remedies = choose_early_remedies(own.code, facts)
    named = [cure for cure in own.cures if cure.kind == CureKind.CLIENT]
    cures = [
        _to_cure(facts, one)
        for one in remedies
        if one.kind != RemedyKind.ANALYZE_CLUSTER and not (named and one is DELETE_KEYS)
    ]
    has_outlook = own.cause and result.seconds_until_full is not None
    message = join_sentences(own.cause if has_outlook else own.message, outlook)
    return replace(
        result,
        finding=replace(own, message=message, cures=(*cures, *named)),
        seconds_until_full=0 if facts.is_full else seconds,
    )


def choose_early_remedies(cause: str, facts: SpaceFacts) -> tuple[Remedy, ...]:
    """Return what removes a cause while the database still has room."""
    if cause == FREE_PAGES:
        return (defragment(facts),)
    if cause in {OLD_REVISIONS, FREQUENT_WRITES} and facts.history_seconds == math.inf:
        return (limit_history(facts, forecast_space(facts)),)
    return ()


def _to_cure(facts: SpaceFacts, remedy: Remedy) -> Cure:
    kind = CureKind.CLIENT if remedy.kind == RemedyKind.CLIENT else CureKind.FREE_SPACE
    flags = "--wait"
    if remedy.options:
        kind = CureKind.COMPACTION if RETENTION in remedy.options else CureKind.QUOTA
        if not failures_survived(facts.voters):
            flags = f"--accept {BREAKS_QUORUM} --confirm {facts.name} --wait"
    is_own = remedy.commands and remedy.kind != RemedyKind.MANUAL
    return Cure(
        kind=kind,
        message=remedy.text,
        settings=tuple(Setting(name=n, value=v) for n, v in remedy.options.items()),
        command=f"{remedy.commands[0]} {flags}" if is_own else "",
        remedy=remedy.kind.value if is_own else "",
    )
