"""Member and cluster status, and the check that a new cluster has formed."""

from collections.abc import Mapping
from enum import StrEnum

from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.topology import failures_left
from clusters.core.observed import NO_ANSWER, MemberReport, ObservedInstance, RunState
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say, say_count

POLL_SECONDS = 0.02
# Used once all members serve but do not know all names yet, which takes milliseconds.
LAST_POLL_SECONDS = 0.005
CRASH_LOOP_RESTARTS = 3
# The cause for a member that runs but answers on none of its ports.
FROZEN = "frozen"
# gRPC's errors for a read that a member accepted but could not confirm with a quorum.
READ_TIMEOUTS = frozenset({NO_ANSWER, "cancelled", "etcdserver: request timed out"})


class MemberStatus(StrEnum):
    """The status of a member."""

    STARTED = "started"
    UNSTARTED = "unstarted"
    UNREACHABLE = "unreachable"
    CRASH_LOOP = "crash_loop"
    LOST = "lost"
    PROXY = "proxy"
    UNKNOWN = "unknown"


class ClusterState(StrEnum):
    """The overall state of a cluster."""

    HEALTHY = "healthy"
    DEGRADED = "degraded"
    NO_QUORUM = "no_quorum"
    UNREACHABLE = "unreachable"
    CREATING = "creating"
    DELETING = "deleting"
    STOPPED = "stopped"
    UNKNOWN = "unknown"


def check_formation(spec: ClusterSpec, reports: Mapping[str, MemberReport]) -> Outcome:
    """Check whether a new cluster has formed as requested.

    Every member must answer a linearizable read, have the predicted IDs, and list
    exactly the planned members.
    """
    mismatches = [f for f in _mismatches(spec, reports) if f]
    if mismatches:
        return Failed(
            code="identity_mismatch",
            why=mismatches[0],
            advice=say(
                "Another etcd answers on these ports, or a member has old data."
            ),
            evidence=tuple(mismatches),
        )
    waiting = [
        m.name for m in spec.voters if not _is_fully_joined(spec, reports.get(m.name))
    ]
    count = spec.size - len(waiting)
    all_serve = all(m.name in reports and reports[m.name].serves for m in spec.voters)
    if waiting:
        return NotYet(
            why=say(
                "{count} of {size} serving; waiting for {names}",
                count=count,
                size=spec.size,
                names=", ".join(waiting),
            ),
            retry_in=LAST_POLL_SECONDS if all_serve else POLL_SECONDS,
            progress={"current": count, "total": spec.size},
        )
    return Done(message=describe_fault_tolerance(spec.size, spec.size))


def _is_fully_joined(spec: ClusterSpec, report: MemberReport | None) -> bool:
    if report is None or not report.serves:
        return False
    listed = {m.id for m in report.members if m.name}
    return listed == {spec.predicted_member_id(m) for m in spec.voters}


def _mismatches(
    spec: ClusterSpec, reports: Mapping[str, MemberReport]
) -> list[Text | None]:
    found: list[Text | None] = []
    for member in spec.voters:
        report = reports.get(member.name)
        if report is None or not report.reachable or not report.member_id:
            continue
        found.append(
            _id_mismatch(
                member.name, spec.predicted_member_id(member), report.member_id
            )
        )
        if report.cluster_id:
            found.append(
                _id_mismatch(spec.name, spec.predicted_cluster_id(), report.cluster_id)
            )
    return found


def _id_mismatch(name: str, predicted: int, real: int) -> Text | None:
    if predicted == real:
        return None
    return say(
        "{name} has the ID {real}, but its peer URL and token predict {predicted}",
        name=name,
        real=as_hex(real),
        predicted=as_hex(predicted),
    )


def member_status(
    instance: ObservedInstance | None, *, has_data: bool, report: MemberReport | None
) -> MemberStatus:
    """Return a member's status from its instance state and its own report."""
    if report is not None and report.reachable:
        return MemberStatus.STARTED
    state = instance.state if instance is not None else None
    if not has_data and state != RunState.RUNNING:
        return MemberStatus.LOST
    restarts = instance.restarts if instance is not None else 0
    if state == RunState.RESTARTING or restarts >= CRASH_LOOP_RESTARTS:
        return MemberStatus.CRASH_LOOP
    is_running = state == RunState.RUNNING
    return MemberStatus.UNREACHABLE if is_running else MemberStatus.UNSTARTED


def describe_fault_tolerance(serving: int, size: int) -> Text:
    """Describe how many members serve and how many more may fail."""
    if serving == size == 1:
        return say("The only member is healthy; the cluster tolerates no failure.")
    return say_count(
        failures_left(size, serving),
        "{serving} of {size} members healthy; survives {count} more failure.",
        "{serving} of {size} members healthy; survives {count} more failures.",
        serving=serving,
        size=size,
    )
