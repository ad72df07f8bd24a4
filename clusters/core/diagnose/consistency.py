"""Report the comparison of the members' hashes."""

from collections.abc import Iterator

from clusters.core.backups.manifest import DataComparison
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.health import SEE_STEPS
from clusters.core.diagnose.observation import Comparison, Observation
from clusters.core.diagnose.report import NotChecked
from clusters.core.health.detection import Divergence, find_divergence_issues
from clusters.core.health.issue import IssueCode
from clusters.core.text import say

CONSISTENCY = say("Data consistency")
_CODE = "consistency"


def judge_consistency(seen: Observation) -> Iterator[Finding | NotChecked]:
    """Yield nothing if all voters have the same data."""
    voters, found = seen.health.voters, seen.comparison
    if len(voters) <= 1:
        return
    if found is None:
        reason = say("To compare the members' hashes, add --analyze.")
        yield NotChecked(_CODE, CONSISTENCY, reason)
        return
    if found.names(DataComparison.OTHER):
        yield _difference(found)
    compared = found.names(DataComparison.SAME) + found.names(DataComparison.OTHER)
    if missing := [member.name for member in voters if member.name not in compared]:
        reason = found.failure or say(
            "Not compared: {names}. This needs at least two serving members with "
            "endpoints, and no compaction during the run.",
            names=", ".join(missing),
        )
        yield NotChecked(_CODE, CONSISTENCY, reason)


def _difference(found: Comparison) -> Finding:
    text = say("The members' data differ, and no majority shows which copy is correct.")
    do = say(
        "Stop the clients that write, and save a snapshot of each member. Compare "
        "their keys with etcdctl get --consistency=s, one endpoint at a time. Then "
        "run diagnose with --member for the steps that rebuild a wrong one."
    )
    remedies = [Remedy(text=do)]
    for issue in find_divergence_issues(Divergence(found.divergent)):
        text, remedies = issue.what, [Remedy(text=issue.do), SEE_STEPS]
    evidence = say(
        "At revision {revision}, the hash of {names} is not that of {others}.",
        revision=found.revision,
        names=", ".join(found.names(DataComparison.OTHER)),
        others=", ".join(found.names(DataComparison.SAME)),
    )
    return Finding(
        code=IssueCode.DIFFERS.value,
        severity=Severity.CRITICAL,
        text=text,
        evidence=(evidence,),
        remedies=tuple(remedies),
    )
