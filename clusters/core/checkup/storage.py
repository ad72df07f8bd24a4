"""Rules about the database: compaction, fragmentation and the quota."""

import shlex
from collections.abc import Sequence
from dataclasses import replace

from clusters.core.advice.finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.checkup.evidence import History
from clusters.core.checkup.facts import ClusterFacts, MemberFacts
from clusters.core.checkup.results import (
    DAY,
    NO_ANSWER,
    ItemCode,
    Results,
    Unchecked,
    format_bytes,
)
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.etcd.defragmentation import describe_risk
from clusters.core.health.analysis_advice import suggest_analysis
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.text import Text, say

# Fewer old revisions are not worth an item.
MIN_REVISIONS = 1_000
MANY_REVISIONS = 100_000
# Kubernetes compacts every 5 minutes, and etcd's periodic mode at least hourly.
STALLED_AFTER = DAY
MIN_RECLAIMABLE = 100 * 1024**2
MIN_RECLAIMABLE_OF_QUOTA = 0.1
# Below the 80% at which the health check reports a nearly full database.
QUOTA_WARNING = 0.7
QUOTA_CRITICAL = 0.95


def check_compaction(facts: ClusterFacts) -> Results:
    """Judge by the compact revision, since a client such as Kubernetes may compact."""
    retention = facts.evidence.flags.get("auto-compaction-retention", "0")
    if facts.compacts or auto_compacts({"auto_compaction_retention": retention}):
        return
    history = facts.evidence.history
    if history is None:
        yield Unchecked(say("The panel has not read the compact revision yet."))
        return
    if history.revision - history.oldest < MIN_REVISIONS:
        return
    is_watched = history.read_at - history.since >= STALLED_AFTER
    has_grown = history.revision - history.revision_since >= MIN_REVISIONS
    if history.oldest == 1 or (is_watched and has_grown):
        yield _compaction_item(facts, history)
    elif not (history.has_advanced or is_watched):
        yield Unchecked(
            say(
                "The cluster was compacted at revision {revision}. The panel has not "
                "seen another compaction yet, and waits up to a day for one.",
                revision=history.oldest,
            )
        )


def check_fragmentation(facts: ClusterFacts) -> Results:
    # etcd 3.3 reports 0 as the size in use.
    measured = [member for member in facts.members if member.db_size_in_use]
    if not measured:
        has_answered = any(member.db_size for member in facts.members)
        reason = say("This release does not report the size in use.")
        yield Unchecked(reason if has_answered else NO_ANSWER)
        return
    quota = max(facts.evidence.quota or 0, 0) or DEFAULT_QUOTA
    least = min(MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA * quota)
    found = [m for m in measured if _free(m) >= max(least, m.db_size_in_use)]
    if found:
        yield Finding(
            code=ItemCode.FRAGMENTATION,
            severity=Severity.WARNING,
            text=say(
                "Defragmenting would reclaim {size}",
                size=format_bytes(max(map(_free, found))),
            ),
            evidence=tuple(map(_describe_usage, found)),
            remedies=(_with_risk(facts, _defragmentation_fix(facts, found)),),
        )


def check_quota(facts: ClusterFacts) -> Results:
    fullest = max(facts.members, key=lambda member: member.db_size, default=None)
    if fullest is None or not fullest.db_size:
        yield Unchecked(NO_ANSWER)
        return
    quota = facts.evidence.quota or DEFAULT_QUOTA
    share = fullest.db_size / quota
    if facts.evidence.quota is None:
        yield Unchecked(
            say(
                "The members do not report their quota. The panel compares the "
                "database of {size} with etcd's default of {quota}.",
                size=format_bytes(fullest.db_size),
                quota=format_bytes(quota),
            )
        )
    if share < QUOTA_WARNING:
        return
    is_critical = share >= QUOTA_CRITICAL and facts.evidence.quota is not None
    evidence = say(
        "The database of {name} has {size}. At the quota of {quota}, etcd refuses "
        "writes.",
        name=fullest.name,
        size=format_bytes(fullest.db_size),
        quota=format_bytes(quota),
    )
    yield Finding(
        code=ItemCode.QUOTA,
        severity=Severity.CRITICAL if is_critical else Severity.WARNING,
        text=say(
            "The database is at {share} of its quota", share=f"{int(100 * share)}%"
        ),
        evidence=(evidence,),
        remedies=(
            _with_risk(facts, _quota_fix(facts, 2 * quota * max(round(share), 1))),
        ),
        subject=(quota,),
    )


def _free(member: MemberFacts) -> int:
    return member.db_size - member.db_size_in_use


def _describe_usage(member: MemberFacts) -> Text:
    return say(
        "{name} uses {used} of its database file of {size}.",
        name=member.name,
        used=format_bytes(member.db_size_in_use),
        size=format_bytes(member.db_size),
    )


def _compaction_item(facts: ClusterFacts, history: History) -> Finding:
    evidence = say(
        "The cluster has never been compacted: it keeps all {count} revisions.",
        count=history.revision,
    )
    if history.oldest > 1:
        evidence = say(
            "The compact revision has been {oldest} since {date}, while the revision "
            "grew from {first} to {last}.",
            oldest=history.oldest,
            date=facts.format_date(history.since),
            first=history.revision_since,
            last=history.revision,
        )
    managed = say("Turn on auto-compaction. Clients can then read an hour of history.")
    external = say(
        "Restart the members with these flags, one at a time. Clients can then read an "
        "hour of history."
    )
    flags = "--auto-compaction-mode=periodic --auto-compaction-retention=1h"
    options = ("auto_compaction_mode=periodic", "auto_compaction_retention=1h")
    is_long = history.revision - history.oldest >= MANY_REVISIONS
    return Finding(
        code=ItemCode.NO_COMPACTION,
        severity=Severity.WARNING if is_long else Severity.INFO,
        text=say("Old revisions are not compacted"),
        evidence=(evidence,),
        remedies=(
            panel_remedy(facts.name, managed, RemedyKind.SET_OPTIONS, *options)
            if facts.is_managed
            else Remedy(text=external, commands=(flags,)),
        ),
    )


def _with_risk(facts: ClusterFacts, fix: Remedy) -> Remedy:
    """Add a warning if the members' release is not safe to defragment."""
    risk = describe_risk((m.version for m in facts.members), len(facts.members))
    if not risk:
        return fix
    return replace(fix, text=say("{first} {second}", first=fix.text, second=risk))


def _defragmentation_fix(facts: ClusterFacts, members: Sequence[MemberFacts]) -> Remedy:
    if facts.is_managed or facts.allows_maintenance:
        text = say("Defragment the members. Each pauses while its file is rewritten.")
        return panel_remedy(facts.name, text, RemedyKind.DEFRAGMENT_CLUSTER)
    return Remedy(
        text=say(
            "Allow maintenance to defragment from the panel, or run these commands one "
            "at a time, with your TLS and user flags."
        ),
        commands=tuple(
            f"etcdctl --endpoints={shlex.quote(member.endpoint)} "
            "--command-timeout=60s defrag"
            for member in sorted(members, key=lambda member: member.is_leader)
        ),
    )


def _quota_fix(facts: ClusterFacts, larger: int) -> Remedy:
    text = say(
        "Compact and defragment. If that frees too little, delete keys or raise the "
        "quota on every member with {flag}.",
        flag=f"quota_backend_bytes={larger}"
        if facts.is_managed
        else f"--quota-backend-bytes={larger}",
    )
    text = say("{first} {second}", first=text, second=suggest_analysis(facts.name))
    if facts.is_managed or facts.allows_maintenance:
        return panel_remedy(facts.name, text, RemedyKind.FREE_SPACE)
    return Remedy(
        text=say(
            "{first} {second}",
            first=text,
            second=say("Allow maintenance to compact and defragment from the panel."),
        )
    )
