"""Judge a database file: its data directory, and the check-up's rules that apply."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from clusters.core.advice.backups import BackupFacts
from clusters.core.advice.evidence import Evidence, History
from clusters.core.advice.load import LoadFacts
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.advice.space_remedies import defragment
from clusters.core.analysis.results import AnalysisResult
from clusters.core.analysis.wording import count_keys
from clusters.core.checkup.facts import ClusterFacts, MemberFacts
from clusters.core.checkup.results import ItemCode
from clusters.core.checkup.rules import RULES
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind, Severity
from clusters.core.diagnose.analysis import apply_analysis, report_analysis
from clusters.core.diagnose.cures import list_cures_once
from clusters.core.diagnose.observation import with_space_commands
from clusters.core.diagnose.raft_files import AppliedState, RaftFiles
from clusters.core.diagnose.report import NotChecked, Report
from clusters.core.diagnose.startup import (
    CHECK_DISK,
    find_pending,
    judge_startup,
    with_raft_members,
)
from clusters.core.diagnose.surroundings import (
    Surroundings,
    judge_surroundings,
    list_requirements,
)
from clusters.core.health.issue import IssueCode
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.health.write_blockers import CORRUPT, NOSPACE
from clusters.core.quantities import format_bytes
from clusters.core.text import NOTHING, join_sentences, quote, say

_CODES = (
    ItemCode.QUOTA,
    ItemCode.FRAGMENTATION,
    ItemCode.NO_COMPACTION,
    ItemCode.MANY_LEASES,
)
_NOT_STORED = say("A file does not show this. Diagnose the cluster with --endpoints.")
_NO_QUOTA = say(
    "A file does not record it, so etcd's default of {quota} is assumed.",
    quota=format_bytes(DEFAULT_QUOTA),
)
_LIVE = NotChecked(
    "members", say("Members, certificates, writes and watchers"), _NOT_STORED
)
_NOTE = say(
    "The findings are as old as the file. Apply the cures only to the cluster that it "
    "came from, and give etcdctl your connection flags and every member's endpoint."
)
_CORRUPT = Finding(
    code=IssueCode.CORRUPT.value,
    severity=Severity.CRITICAL,
    text=say("The file records a CORRUPT alarm, so its data may be wrong."),
    remedies=(
        Remedy(
            text=say("Before you restore it, diagnose the cluster with --endpoints.")
        ),
    ),
)
_META_PAGE = Finding(
    code="meta_page_damaged",
    text=say("One of the database's two meta pages is damaged."),
    cause=say("etcd uses the other, which may lack the last transaction."),
    remedies=(CHECK_DISK,),
)
_LOCKED = Finding(
    code="database_in_use",
    severity=Severity.INFO,
    text=say("A process has locked the database, as a running member does."),
    remedies=(
        Remedy(
            text=say(
                "If etcd hangs at its start, it waits for that lock. Find the process "
                "with fuser, and stop it."
            )
        ),
    ),
)
_VERDICTS = {
    Severity.CRITICAL: say("Do not start etcd on this data directory."),
    Severity.WARNING: say("Some of the files are damaged or missing."),
}
_PAGES, _RAFT_FILES = say("Database structure"), say("WAL and .snap files")
_WAL_NOT_READ = NotChecked(
    "wal",
    say("WAL"),
    say("None was found beside the database. It may hold newer writes."),
)
_WAL_NOT_APPLIED = NotChecked(
    "wal_entries",
    say("The start of etcd"),
    say(
        "The WAL is verified, but not applied, so it may hold newer writes. If it has "
        "lost its last writes, that looks like a crash and cannot be noticed. etcd's "
        "version, flags and user are not checked."
    ),
)
_PENDING = NotChecked(
    "received_database",
    say("Received database"),
    say(
        "etcd will replace the database by a .snap.db. Unpack the archive to check it."
    ),
)


@dataclass(frozen=True, kw_only=True, slots=True)
class AnalyzedDatabase:
    """What fills a database, and what it records about its cluster.

    `applied` is known once its pages are checked. `raft_files` are those of its data
    directory, unless it has none or is in use. `found_at` is its path in a folder.
    """

    result: AnalysisResult
    history: History
    members: int
    alarms: set[str]
    evidence: Evidence
    applied: AppliedState | None = None
    has_both_metas: bool = True
    raft_files: RaftFiles | None = None
    found_at: str = ""
    surroundings: Surroundings | None = None


def judge_database(database: AnalyzedDatabase, *, redact: bool) -> Report:
    facts, result = apply_analysis(
        _build_facts(database), database.result, redact=redact
    )
    findings, gaps = [_CORRUPT] * (CORRUPT in database.alarms), [_LIVE]
    results = [(code, one) for code in _CODES for one in RULES[code].check(facts)]
    for code, one in results:
        if isinstance(one, Finding):
            findings.append(one)
        else:
            reason = _NO_QUOTA if code == ItemCode.QUOTA else _NOT_STORED
            gaps.append(NotChecked(code.value, RULES[code].topic, reason))
    report = Report(
        summary=say(
            "The file holds a database of {size}, with {keys} at revision {revision}.",
            size=format_bytes(facts.space.size),
            keys=count_keys(result.keys or 0),
            revision=database.history.revision,
        ),
        findings=tuple(sorted(findings, key=lambda one: -one.severity.rank)),
        not_checked=tuple(gaps),
        passed=tuple(RULES[code].topic for code in _CODES if code not in dict(results)),
    )
    report = report_analysis(report, result, facts.space)
    cured = list_cures_once(_adapt(one, facts.space) for one in report.findings)
    report = replace(report, findings=cured, notes=(_NOTE,) if cured else ())
    return _add_file_checks(report, database)


def _add_file_checks(report: Report, database: AnalyzedDatabase) -> Report:
    files, applied = database.raft_files, database.applied
    own = [] if database.has_both_metas else [_META_PAGE]
    passed = [_PAGES] * (applied is not None and not own)
    own += [_LOCKED] * any(gap.code == _LOCKED.code for gap in database.result.gaps)
    if files and applied:
        own += (faults := list(judge_startup(files, applied)))
        passed += [_RAFT_FILES] * (not faults)
        applied = with_raft_members(files, applied)
    worst = max((one.severity.rank for one in own), default=0)
    if files and applied and applied.unstarted:
        own.append(_describe_unstarted(applied))
    path, notes = quote(database.found_at, 4000), report.notes
    if (surroundings := database.surroundings) and applied:
        own += judge_surroundings(surroundings)
        required = list_requirements(surroundings, applied)
        notes = (say("If etcd does not start:"), *required, *notes)
    return replace(
        report,
        summary=join_sentences(
            _VERDICTS.get(list(Severity)[worst], NOTHING),
            say("Found {path}.", path=path) if database.found_at else NOTHING,
            report.summary,
        ),
        findings=tuple(
            sorted((*own, *report.findings), key=lambda f: -f.severity.rank)
        ),
        not_checked=(*_iter_unchecked(database), *report.not_checked),
        passed=(*passed, *report.passed),
        notes=notes,
    )


def _describe_unstarted(applied: AppliedState) -> Finding:
    do = say(
        "Start that member with --initial-cluster-state=existing. If it cannot run, "
        "restore this data without it: etcdpanel repair does that."
    )
    return Finding(
        code="voter_never_started",
        text=say(
            "A voter was added but never started, and the quorum needs it: {urls}.",
            urls=", ".join(applied.unstarted),
        ),
        remedies=(Remedy(text=do),),
    )


def _iter_unchecked(database: AnalyzedDatabase) -> Iterator[NotChecked]:
    files, applied = database.raft_files, database.applied
    codes = {gap.code for gap in database.result.gaps}
    if files and applied and find_pending(files, applied):
        yield _PENDING
    if files and files.segments:
        yield _WAL_NOT_APPLIED
    elif "member_database" in codes and "database_in_use" not in codes:
        yield _WAL_NOT_READ


def _adapt(finding: Finding, space: SpaceFacts) -> Finding:
    """Defragment without the members' endpoints, and suggest no further analysis."""
    if finding.code == ItemCode.FRAGMENTATION and not space.has_alarm:
        return replace(finding, remedies=(defragment(space),))
    kept = (one for one in finding.remedies if one.kind != RemedyKind.ANALYZE_CLUSTER)
    return replace(finding, remedies=tuple(kept))


def _build_facts(database: AnalyzedDatabase) -> ClusterFacts:
    result, history = database.result, database.history
    space = SpaceFacts(
        name="",
        now=history.read_at,
        size=result.size or 0,
        in_use=result.in_use or 0,
        quota=None,
        has_alarm=NOSPACE in database.alarms,
        is_corrupt=CORRUPT in database.alarms,
        voters=database.members or 1,
        is_managed=False,
        may_maintain=False,
        is_kubernetes=bool(database.evidence.has_kubernetes),
    )
    return ClusterFacts(
        name="",
        now=space.now,
        backups=BackupFacts(name="", now=space.now, created_at=space.now),
        size=space.voters,
        version="",
        space=with_space_commands(space, history, history.revision),
        is_managed=False,
        members=(
            MemberFacts(name="etcd", db_size=space.size, db_size_in_use=space.in_use),
        ),
        load=LoadFacts(leases=result.leases, is_kubernetes=space.is_kubernetes),
        evidence=replace(database.evidence, history=history),
    )
