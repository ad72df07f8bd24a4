"""Choose the repair steps for what was observed."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from clusters.core.diagnose.health import NO_QUORUM, find_down_members, is_silent
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import Repair, Report
from clusters.core.errors import field_error
from clusters.core.external.incidents import Incident, IncidentKind
from clusters.core.external.member_repair import MemberRepair
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.repair_machines import Machines
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_targets import INSTALLERS, OTHER, RestoreTarget
from clusters.core.external.snapshots import detect_application
from clusters.core.health.alarms import corrupt_members
from clusters.core.text import say

_IF_ALL_DOWN = say(
    "If the endpoints are right and all members are down, give each member's endpoint "
    "and --installer ({names}) to get the repair steps.",
    names=", ".join(INSTALLERS),
)
_CHOOSE_INSTALLER = say(
    "For steps that also stop and start etcd, add --installer ({names}). --data-dir "
    "sets the data directory.",
    names=", ".join(name for name in INSTALLERS if name != OTHER),
)
_BEHIND_PROXY = say("For repair steps, give the members' endpoints, not the proxy's.")


def with_repairs(
    report: Report,
    seen: Observation,
    target: RestoreTarget | None,
    members: Sequence[str],
) -> Report:
    """Add the steps. `target` is None unless the user gave one; may raise SpecError."""
    is_lost = any(finding.code == NO_QUORUM for finding in report.findings)
    is_down = all(map(is_silent, seen.survey.answers))
    if seen.survey.is_proxied:
        notes = (_BEHIND_PROXY,) if is_lost or members else ()
        return replace(report, notes=(*report.notes, *notes))
    if is_down and not (target or members):  # more often, an address is mistyped
        return replace(report, notes=(*report.notes, _IF_ALL_DOWN))
    source = RepairSource.from_survey(seen.survey, detect_application(seen.evidence))
    chosen = target or RestoreTarget.parse(OTHER, "")
    plans: dict[Incident, MemberRepair | QuorumRepair] = {}
    if is_lost or is_down:
        kind = IncidentKind.NO_QUORUM if is_lost else IncidentKind.NO_ANSWER
        plans[Incident(kind)] = QuorumRepair(source, chosen, members)
    elif seen.survey.members:
        machines = Machines(source, chosen)
        names = {machines.find(one, machines.members) for one in members}
        if len(names) > 1:
            text = say("The cluster has a quorum: repair one member at a time.")
            raise field_error("member", "invalid", text)
        for one in _list_incidents(seen, [machines.members[n].id for n in names]):
            plans[one] = MemberRepair(source, chosen, one.member_id)
    first = () if target else (_CHOOSE_INSTALLER,)
    repairs = (
        Repair(incident.title, (*first, *plan.notes()), tuple(plan.steps()))
        for incident, plan in plans.items()
    )
    return replace(report, repairs=tuple(repairs))


def _list_incidents(seen: Observation, wanted: Sequence[str]) -> Iterator[Incident]:
    down, corrupt = find_down_members(seen), corrupt_members(seen.spec, seen.serving)
    for member in seen.health.members:
        if wanted and member.id not in wanted:
            continue
        if member in down:
            yield Incident(IncidentKind.MEMBER_DOWN, member.name, member.id)
        elif member.is_learner and member.report:
            yield Incident(IncidentKind.NOT_JOINED, member.name, member.id)
        elif wanted or member.name in corrupt:
            yield Incident(IncidentKind.MEMBER_DAMAGED, member.name, member.id)
