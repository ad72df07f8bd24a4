"""Judge the risks that lead to a shortage of space: old revisions and free pages."""

import math
from collections.abc import Sequence
from dataclasses import replace

from clusters.core.advice.evidence import History
from clusters.core.advice.forecast import forecast_space
from clusters.core.advice.space import SHORTAGE_LABELS, judge_space
from clusters.core.advice.space_facts import MemberSize, SpaceFacts
from clusters.core.advice.space_remedies import defragment, limit_history
from clusters.core.clock import DAY, format_date
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.health.space import DEFAULT_QUOTA, QUOTA_SHARE
from clusters.core.health.space_commands import defragment_each
from clusters.core.quantities import format_bytes
from clusters.core.text import NOTHING, Text, join_sentences, say

NO_COMPACTION, FRAGMENTATION = "no_compaction", "fragmentation"
ABOUT_SPACE = frozenset({*SHORTAGE_LABELS, QUOTA_SHARE, NO_COMPACTION, FRAGMENTATION})
# Fewer old revisions are not worth a finding.
MIN_REVISIONS = 1_000
MANY_REVISIONS = 100_000
# Kubernetes compacts every 5 minutes, and etcd's periodic mode at least hourly.
STALLED_AFTER = DAY
MIN_RECLAIMABLE = 100 * 1024**2
MIN_RECLAIMABLE_OF_QUOTA = 0.1


def is_compaction_set(space: SpaceFacts) -> bool:
    return auto_compacts(space.options) or space.schedule < math.inf


def has_old_revisions(history: History) -> bool:
    return history.revision - history.oldest >= MIN_REVISIONS


def is_watched(history: History) -> bool:
    """Return whether any regular compaction would have been seen by now."""
    return history.read_at - history.since >= STALLED_AFTER


def judge_compaction(space: SpaceFacts, history: History) -> Finding | None:
    """Judge by the compact revision, since a client such as Kubernetes may compact."""
    if is_compaction_set(space) or not has_old_revisions(history):
        return None
    evidence = say(
        "The cluster has never been compacted: it keeps all {count} revisions.",
        count=history.revision,
    )
    if history.oldest != 1:
        has_grown = history.revision - history.revision_since >= MIN_REVISIONS
        if not (has_grown and is_watched(history)):
            return None
        evidence = say(
            "The compact revision has been {oldest} since {date}, while the revision "
            "grew from {first} to {last}.",
            oldest=history.oldest,
            date=format_date(history.since),
            first=history.revision_since,
            last=history.revision,
        )
    is_long = history.revision - history.oldest >= MANY_REVISIONS
    return Finding(
        code=NO_COMPACTION,
        severity=Severity.WARNING if is_long else Severity.INFO,
        text=say("Old revisions are not compacted"),
        evidence=(evidence,),
        remedies=_remedies(space, limit_history(space, forecast_space(space))),
    )


def judge_fragmentation(
    space: SpaceFacts, members: Sequence[MemberSize]
) -> Finding | None:
    quota = space.quota or DEFAULT_QUOTA
    least = min(MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA * quota)
    measured = (member for member in members if member.db_size_in_use)
    found = [m for m in measured if _free(m) >= max(least, m.db_size_in_use)]
    if not found:
        return None
    size = format_bytes(max(map(_free, found)))
    return Finding(
        code=FRAGMENTATION,
        text=say("Defragmenting would reclaim {size}", size=size),
        evidence=tuple(map(_describe_usage, found)),
        remedies=_remedies(space, _defragment(space, found)),
    )


def judge_assumed_quota(space: SpaceFacts, reported: int | None) -> Finding | None:
    """Judge by an earlier quota or by etcd's default, which can prove no shortage."""
    assumed = space.quota or max(reported or DEFAULT_QUOTA, 0)
    found = judge_space(replace(space, quota=assumed or None))
    return found and replace(found, severity=Severity.WARNING, label=NOTHING)


def _remedies(space: SpaceFacts, own: Remedy) -> tuple[Remedy, ...]:
    """During a shortage, its remedies replace those of the risks."""
    shortage = judge_space(space)
    return shortage.remedies if shortage else (own,)


def _free(member: MemberSize) -> int:
    return member.db_size - member.db_size_in_use


def _describe_usage(member: MemberSize) -> Text:
    return say(
        "{name} uses {used} of its database file of {size}.",
        name=member.name,
        used=format_bytes(member.db_size_in_use),
        size=format_bytes(member.db_size),
    )


def _defragment(space: SpaceFacts, members: Sequence[MemberSize]) -> Remedy:
    ordered = sorted(members, key=lambda member: member.is_leader)
    commands = defragment_each(one.endpoint for one in ordered if one.endpoint)
    remedy = defragment(replace(space, etcdctl=commands))
    if space.may_maintain:
        return remedy
    how = say(
        "Or run these commands one at a time, with your TLS and user flags."
    ).or_standalone(NOTHING)
    return replace(remedy, text=join_sentences(remedy.text, how))
