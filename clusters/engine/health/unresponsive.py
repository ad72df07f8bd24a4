"""Diagnose an unresponsive member: its port is taken, or it is frozen."""

from clusters.core.health.detection import describe_port_holders
from clusters.core.health.facts import MemberHealthFacts, build_diagnosis
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import FROZEN
from clusters.core.observed import (
    NO_ANSWER,
    MemberReport,
    ObservedInstance,
    PortHolder,
    RunState,
)
from clusters.core.spec import MemberSpec
from clusters.core.text import say


def diagnose_unresponsive_member(
    member: MemberSpec,
    report: MemberReport,
    instance: ObservedInstance | None,
    *,
    peer_port_hangs: bool,
) -> MemberHealthFacts:
    """Return the diagnosis of a member whose port is taken or whose process is frozen.

    The result is empty for any other member.
    """
    if report.port_holder:
        return build_diagnosis(
            IssueCode.FOREIGN_PROCESS,
            describe_port_holders(
                [member.client_port], [PortHolder(report.port_holder)]
            ),
            say("Stop it, or move it to another port. The member needs this port."),
        ) | {"is_port_taken": True}
    is_running = instance is not None and instance.state == RunState.RUNNING
    if report.error != NO_ANSWER or not is_running or not peer_port_hangs:
        return {}
    return build_diagnosis(
        FROZEN,
        say(
            "It is running but does not answer on any of its ports. The process is "
            "frozen, or the machine is overloaded."
        ),
        say("Restart the member. It keeps its data."),
    )
