"""What a step saw of the members, in the form in which it is stored with the step."""

from collections.abc import Mapping
from typing import Any, Literal, TypedDict

from clusters.core.etcd.topology import quorum
from clusters.core.observed import MemberReport
from clusters.core.text import NOTHING, Text

RestartStage = Literal["stop", "start"]


class StepObservation(TypedDict, total=False):
    """A step's latest observations; a key is missing if it did not look."""

    # The members that a step for the whole cluster found registered, in DNS or serving
    confirmed: list[str]
    # Its last look failed, so others may have been missed
    is_incomplete: bool
    # Empty if no serving member names one
    leader: str
    # How many of the members that were seen serving the quorum can do without
    spare: int
    versions: dict[str, str]
    # By member: `why` and `advice`, as stored messages
    problems: dict[str, dict[str, Any]]
    # Seconds into the step when the members' logs were last read
    diagnosed_at: float
    # The call that the restart of a stalled learner has reached
    restart: RestartStage


def summarize_reports(reports: Mapping[str, MemberReport]) -> StepObservation:
    """Return the leader and the versions that the serving members report."""
    serving = {name: report for name, report in reports.items() if report.serves}
    newest = max(serving.values(), key=lambda report: report.raft_term, default=None)
    if newest is None:
        return {"leader": "", "spare": 0, "versions": {}}
    names = {listed.id: listed.name for listed in newest.members}
    names |= {report.member_id: name for name, report in serving.items()}
    voters = sum(not listed.is_learner for listed in newest.members)
    return {
        "leader": names.get(newest.leader_id, ""),
        "spare": max(len(serving) - quorum(voters or len(reports)), 0),
        "versions": {name: report.version for name, report in serving.items()},
    }


def build_problem(why: Text, advice: Text = NOTHING) -> dict[str, Any]:
    return {"why": why.as_json(), "advice": advice.as_json()}
