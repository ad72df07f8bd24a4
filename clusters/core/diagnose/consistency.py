"""Report the comparison of the members' revisions, key counts and hashes."""

import shlex
from collections.abc import Iterator

from clusters.core.advice.members import SEE_STEPS
from clusters.core.backups.manifest import DataComparison
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.observation import Comparison, Observation
from clusters.core.diagnose.report import NotChecked
from clusters.core.external.member_urls import find_own_urls
from clusters.core.health.divergence import (
    COMPARE_FIRST,
    Divergence,
    comparison_commands,
)
from clusters.core.health.issue import IssueCode
from clusters.core.health.revisions import (
    Positions,
    find_comparable,
    find_unequal,
    read_positions,
)
from clusters.core.text import Text, join_sentences, say

CONSISTENCY = say("Data consistency")
_CODE = "consistency"


def judge_consistency(seen: Observation) -> Iterator[Finding | NotChecked]:
    """Yield nothing if the hashes show that all voters have the same data."""
    voters, found = seen.health.voters, seen.comparison
    if len(voters) <= 1:
        return
    first = read_positions(seen.earlier.values())
    second = read_positions(seen.later.values())
    unequal = find_unequal(first, second)
    differs = unequal or len({*seen.key_counts.values()}) > 1
    if differs or (found and found.names(DataComparison.OTHER)):
        yield _difference(seen, unequal, found or Comparison())
    if found is None:
        if not differs:
            how = say("To compare the members' hashes, add --analyze.")
            reason = join_sentences(_describe_revisions(seen, first, second), how)
            yield NotChecked(_CODE, CONSISTENCY, reason)
        return
    compared = found.names(DataComparison.SAME) + found.names(DataComparison.OTHER)
    if missing := [member.name for member in voters if member.name not in compared]:
        reason = found.failure or say(
            "Not compared: {names}. This needs at least two serving members with "
            "endpoints, and no compaction during the run.",
            names=", ".join(missing),
        )
        yield NotChecked(_CODE, CONSISTENCY, reason)


def _describe_revisions(seen: Observation, first: Positions, second: Positions) -> Text:
    """Say what the revisions have shown, or why they could not be compared."""
    if groups := find_comparable(first, second):
        return say(
            "{names} have the same revision, which does not prove equal data.",
            names=", ".join(m.name for m in seen.health.voters if m.id in groups[0]),
        )
    serving = {key: one for key, one in seen.earlier.items() if one.serves}
    if serving and not any(report.applied_index for report in serving.values()):
        return say("This etcd reports no applied index at which to compare revisions.")
    if any(
        later.raft_index > serving[key].raft_index
        for key, later in seen.later.items()
        if key in serving
    ):
        return say("Revisions cannot be compared while the cluster is being written.")
    return say("Fewer than two serving members had a revision to compare.")


def _difference(seen: Observation, unequal: Positions, found: Comparison) -> Finding:
    names = {member.id: member.name for member in seen.health.members}
    positions = {names.get(key, key): one for key, one in unequal.items()}
    evidence = []
    if others := found.names(DataComparison.OTHER):
        evidence.append(
            say(
                "At or after revision {revision}, the data of {names} is not that of "
                "{others}.",
                revision=found.revision,
                names=", ".join(others),
                others=", ".join(found.names(DataComparison.SAME)),
            )
        )
    if len({*seen.key_counts.values()}) > 1:
        counts = sorted((names.get(k, k), n) for k, n in seen.key_counts.items())
        text = say(
            "At one revision, their numbers of keys are {names}.",
            names=", ".join(f"{count} ({name})" for name, count in counts),
        )
        evidence.append(text)
    etcdctl = {
        name: f"etcdctl --endpoints={shlex.quote(url)}"
        for name, url in find_own_urls(seen.health.voters).items()
    }
    return Finding(
        code=IssueCode.DIFFERS.value,
        severity=Severity.CRITICAL,
        text=Divergence(found.divergent, positions=positions).describe(),
        evidence=tuple(evidence),
        remedies=(
            Remedy(text=COMPARE_FIRST, commands=comparison_commands(etcdctl)),
            SEE_STEPS,
        ),
    )
