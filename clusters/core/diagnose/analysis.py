"""Add an analysis to the facts of a diagnosis, and then to its report."""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.advice.space import judge_space
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.advice.space_remedies import DELETE_KEYS
from clusters.core.advice.space_risks import ABOUT_SPACE
from clusters.core.analysis.cures import choose_early_remedies
from clusters.core.analysis.finding import (
    CAUSE_UNKNOWN,
    FREE_PAGES,
    NOTHING_STANDS_OUT,
    OLD_REVISIONS,
    find_cause,
)
from clusters.core.analysis.redaction import hide_keys
from clusters.core.analysis.results import AnalysisResult
from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import ItemCode
from clusters.core.checkup.rules import RULES
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind, Severity
from clusters.core.diagnose.redaction import hide_strings
from clusters.core.diagnose.report import NotChecked, Report
from clusters.core.text import NOTHING, join_sentences, say

# A rule below its own threshold has not passed if its subject is the cause.
_RULE_OF_CAUSE = {
    OLD_REVISIONS: RULES[ItemCode.NO_COMPACTION],
    FREE_PAGES: RULES[ItemCode.FRAGMENTATION],
}
_TOPICS = {"writes": say("Writes"), "history": say("Stored data")}


def apply_analysis(
    facts: ClusterFacts, measured: AnalysisResult, *, redact: bool
) -> tuple[ClusterFacts, AnalysisResult]:
    """Return the facts with the analysis' evidence, and the analysis with its cause."""
    space, load = facts.space, facts.load
    result = replace(
        _redact(measured) if redact else measured,
        size=measured.size or space.size or None,
        in_use=measured.in_use or space.in_use or None,
        quota=space.quota,
        leases=load.leases,
        watchers=load.watchers,
        slow_watchers=load.slow_watchers,
    )
    if not (result.snapshot or result.write_period):
        return facts, result
    # The snapshot is newer than the members' status.
    size = max(space.size, result.size or 0)
    space = replace(space, size=size, in_use=result.in_use or 0)
    result = find_cause(result, space, load)
    own, evidence = result.finding, result.evidence
    if own and evidence and facts.space.size:  # no cure works without a quorum
        cause = NOTHING if own.code == CAUSE_UNKNOWN else own.cause
        space = replace(space, analysis=evidence, cause=cause)
        facts = replace(facts, space=space, load=replace(load, stored=evidence.leases))
    return facts, result


def report_analysis(
    report: Report, result: AnalysisResult, space: SpaceFacts
) -> Report:
    gaps = (
        NotChecked(gap.code, _TOPICS[gap.part], join_sentences(gap.message, gap.advice))
        for gap in result.gaps
    )
    rule = _RULE_OF_CAUSE.get(result.finding.code if result.finding else "")
    return replace(
        report,
        passed=tuple(one for one in report.passed if not rule or one is not rule.topic),
        findings=tuple(_add_cause(report.findings, result, space)),
        not_checked=(*gaps, *report.not_checked),
        analysis=result,
    )


def _add_cause(
    findings: tuple[Finding, ...], result: AnalysisResult, space: SpaceFacts
) -> Iterator[Finding]:
    """Add the cures for clients to a shortage; without one, the cause is a finding."""
    own, shortage = result.finding, judge_space(space)
    cures = own.cures if own else ()
    named = [Remedy(kind=RemedyKind.CLIENT, text=c.message, key=c.kind) for c in cures]
    for one in findings:
        if shortage and named and one.code in ABOUT_SPACE:  # they have its remedies
            kept = (remedy for remedy in one.remedies if remedy is not DELETE_KEYS)
            yield replace(one, remedies=(*kept, *named))
        else:
            yield one
    covered = {CAUSE_UNKNOWN, NOTHING_STANDS_OUT, *(one.code for one in findings)}
    if ItemCode.FRAGMENTATION in covered:
        covered.add(FREE_PAGES)
    if own and space.size and not shortage and own.code not in covered:
        listed = [remedy for one in findings for remedy in one.remedies]
        remedies = (*choose_early_remedies(own.code, space), *named)
        yield Finding(
            code=own.code,
            severity=Severity.INFO,
            text=own.message,
            remedies=tuple(one for one in remedies if not one.is_among(listed)),
        )


def _redact(result: AnalysisResult) -> AnalysisResult:
    """Hide the keys, and the names of files in an archive, which often name a host."""
    gaps = (
        replace(g, message=hide_strings(g.message)) if g.code == "files_ignored" else g
        for g in result.gaps
    )
    return replace(hide_keys(result), gaps=tuple(gaps))
