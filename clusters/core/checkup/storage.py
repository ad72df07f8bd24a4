"""The check-up's view of space: a shortage, and the two risks that lead to one."""

import math
import shlex
from collections.abc import Sequence
from dataclasses import replace

from clusters.core.advice.evidence import History
from clusters.core.advice.forecast import forecast_space
from clusters.core.advice.space import judge_space
from clusters.core.advice.space_remedies import defragment, limit_history
from clusters.core.alerts.conditions import join_sentences
from clusters.core.checkup.facts import ClusterFacts, MemberFacts
from clusters.core.checkup.results import (
    NO_ANSWER,
    ItemCode,
    Passed,
    Results,
    Unchecked,
    partly_reported,
)
from clusters.core.clock import DAY, format_date
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.metrics.problems import METRICS_URL_ADVICE
from clusters.core.quantities import format_bytes
from clusters.core.text import NOTHING, Text, say

# Fewer old revisions are not worth an item.
MIN_REVISIONS = 1_000
MANY_REVISIONS = 100_000
# Kubernetes compacts every 5 minutes, and etcd's periodic mode at least hourly.
STALLED_AFTER = DAY
MIN_RECLAIMABLE = 100 * 1024**2
MIN_RECLAIMABLE_OF_QUOTA = 0.1


def check_compaction(facts: ClusterFacts) -> Results:
    """Judge by the compact revision, since a client such as Kubernetes may compact."""
    if auto_compacts(facts.space.options) or facts.space.schedule < math.inf:
        return
    history = facts.evidence.history
    if history is None:
        yield Unchecked(say("The panel has not read the compact revision yet."))
        return
    if history.revision - history.oldest < MIN_REVISIONS:
        if facts.space.lacks_compaction:
            yield Passed(
                (say("Auto-compaction is off, but there are few old revisions."),)
            )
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
    quota = facts.space.quota or DEFAULT_QUOTA
    least = min(MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA * quota)
    found = [m for m in measured if _free(m) >= max(least, m.db_size_in_use)]
    if found:
        yield Finding(
            code=ItemCode.FRAGMENTATION,
            text=say(
                "Defragmenting would reclaim {size}",
                size=format_bytes(max(map(_free, found))),
            ),
            evidence=tuple(map(_describe_usage, found)),
            remedies=_remedies(facts, _defragment(facts, found)),
        )
    elif len(measured) < len(facts.members):
        yield partly_reported(len(measured), len(facts.members))


def check_quota(facts: ClusterFacts) -> Results:
    space, is_known = facts.space, facts.evidence.quota is not None
    if not space.size:
        yield Unchecked(NO_ANSWER)
    elif not is_known:
        unknown = say(
            "The members do not report their quota. The panel compares the "
            "database of {size} with etcd's default of {quota}.",
            size=format_bytes(space.size),
            quota=format_bytes(DEFAULT_QUOTA),
        )
        yield Unchecked(say("{first} {then}", first=unknown, then=METRICS_URL_ADVICE))
    assumed = space.quota or max(facts.evidence.quota or DEFAULT_QUOTA, 0)
    if finding := judge_space(space):
        yield finding
    elif finding := judge_space(replace(space, quota=assumed or None)):
        yield replace(finding, severity=Severity.WARNING, label=NOTHING)


def _remedies(facts: ClusterFacts, own: Remedy) -> tuple[Remedy, ...]:
    """During a shortage, its remedies replace those of the risks."""
    shortage = judge_space(facts.space)
    return shortage.remedies if shortage else (own,)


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
            date=format_date(history.since),
            first=history.revision_since,
            last=history.revision,
        )
    remedy = limit_history(facts.space, forecast_space(facts.space))
    is_long = history.revision - history.oldest >= MANY_REVISIONS
    return Finding(
        code=ItemCode.NO_COMPACTION,
        severity=Severity.WARNING if is_long else Severity.INFO,
        text=say("Old revisions are not compacted"),
        evidence=(evidence,),
        remedies=_remedies(facts, remedy),
    )


def _defragment(facts: ClusterFacts, members: Sequence[MemberFacts]) -> Remedy:
    commands = tuple(
        f"etcdctl --endpoints={shlex.quote(one.endpoint)} --command-timeout=60s defrag"
        for one in sorted(members, key=lambda member: member.is_leader)
        if one.endpoint
    )
    remedy = defragment(replace(facts.space, etcdctl=commands))
    if facts.space.may_maintain:
        return remedy
    how = say("Or run these commands one at a time, with your TLS and user flags.")
    return replace(remedy, text=join_sentences(remedy.text, how))
