"""The health of a cluster whose members were stopped on request."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from clusters.core.cluster_finding import Finding, build_warning
from clusters.core.errors import Problem, Unavailable
from clusters.core.health.lost_data import is_lost
from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary, MemberHealth
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say

CODE = "cluster_stopped"
STILL_RUNNING, DATA_LOST = "stopped_member_runs", "stopped_member_lost"
RUNS_OUTSIDE = "runs_outside_panel"
BEING_STOPPED = say("The cluster is being stopped.")
BEING_STARTED = say("The cluster is being started.")
IS_STOPPED = say("The cluster is stopped.")


def start_advice(name: str) -> Text:
    return say("Start it first ({command}).", command=f"etcdpanel cluster start {name}")


def stopped_problem(name: str, field: str = "members") -> Problem:
    """Return the refusal of a request that needs running members."""
    text = say("{first} {then}", first=IS_STOPPED, then=start_advice(name))
    return Problem(field=field, code=CODE, text=text)


def stopped_error(name: str, code: str) -> Unavailable:
    return Unavailable(IS_STOPPED, code=code, advice=start_advice(name))


def describe_unreached(names: Sequence[str]) -> Text:
    return say(
        "The panel cannot stop {names}: the host is unreachable. If a member runs when "
        "its host is back, stop the cluster again.",
        names=", ".join(names),
    )


def summarize_stopped(who: str, when: str, *, is_intact: bool = True) -> HealthSummary:
    why = say(
        "Stopped at {when} UTC by {who}. Its data is kept, and it stays stopped until "
        "a user starts it.",
        who=who,
        when=when,
    )
    if not is_intact:
        why = say("Stopped at {when} UTC by {who}.", who=who, when=when)
    return HealthSummary(state=ClusterState.STOPPED, what=IS_STOPPED, why=why)


def with_running_members(summary: HealthSummary, warning: Finding) -> HealthSummary:
    """Correct the summary of a stopped cluster whose members run nevertheless."""
    is_healthy = summary.state == ClusterState.HEALTHY
    state = ClusterState.DEGRADED if is_healthy else summary.state
    if summary.commands:  # a threat to the data comes first
        return summary
    return replace(
        summary,
        state=state,
        what=warning.summary,
        do=warning.advice,
        code=warning.code,
    )


def find_lost_members(members: Sequence[MemberHealth]) -> Iterator[Finding]:
    """Yield the warning of a stopped cluster, which raises no outage alert."""
    if lost := [m.name for m in members if is_lost(m.status, m.cause)]:
        yield build_warning(
            code=DATA_LOST,
            label=say("data lost"),
            what=say("The data of {names} is gone.", names=", ".join(lost)),
            do=say(
                "Start the cluster, then replace these members. If too few have "
                "their data, recover the cluster."
            ),
        )


def advise_hand_over(name: str) -> Text:
    return say(
        "If they run from an export, hand the cluster over ({command}). Otherwise "
        "stop them where they were started.",
        command=f"etcdpanel cluster disconnect {name}",
    )


def runs_outside_warning(spec: ClusterSpec) -> Finding:
    """Report members that answer although the panel's own instances are stopped."""
    advice = say("Stop them where they were started.")
    if not spec.capabilities.local:
        advice = advise_hand_over(spec.name)
    return build_warning(
        code=RUNS_OUTSIDE,
        label=say("not stopped"),
        what=say("The cluster was stopped, but members run outside the panel."),
        do=advice,
    )


def still_running_warning(name: str, running: Sequence[str]) -> Finding:
    return build_warning(
        code=STILL_RUNNING,
        label=say("not stopped"),
        what=say(
            "The cluster was stopped, but these members run: {names}.",
            names=", ".join(running),
        ),
        do=say(
            "Stop it again ({stop}), or start it ({start}).",
            stop=f"etcdpanel cluster stop {name}",
            start=f"etcdpanel cluster start {name}",
        ),
    )
