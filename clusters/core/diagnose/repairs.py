"""Choose the repair steps for what was observed."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from clusters.core.advice.members import (
    NO_QUORUM,
    SPLIT_BRAIN,
    find_down_members,
    find_unlisted,
)
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import Repair, Report
from clusters.core.errors import field_error
from clusters.core.external.incidents import Incident, IncidentKind, warn_of_serving
from clusters.core.external.members import ExternalMember
from clusters.core.external.snapshots import detect_application
from clusters.core.external.summary import is_silent
from clusters.core.health.alarms import corrupt_members
from clusters.core.health.issue import IssueCode
from clusters.core.repair.procedures import (
    Procedure,
    compare_members,
    replace_member,
    restore_quorum,
)
from clusters.core.repair.repair_machines import Machines
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import INSTALLERS, OTHER, RestoreTarget
from clusters.core.text import say

_IF_ALL_DOWN = say(
    "Check the endpoints first. If they are right and all members are down, give each "
    "member's endpoint to the repair below."
)
_CHOOSE_INSTALLER = say(
    "For steps that also stop and start etcd, add --installer ({names}). --data-dir "
    "sets the data directory.",
    names=", ".join(name for name in INSTALLERS if name != OTHER),
)
_BEHIND_PROXY = say("For repair steps, give the members' endpoints, not the proxy's.")


@dataclass(frozen=True, kw_only=True, slots=True)
class RepairOptions:
    """The user's flags; `target` is None unless one was given.

    `connection` has the flags that reach the cluster.
    """

    target: RestoreTarget | None = None
    members: Sequence[str] = ()
    keep: str = ""
    connection: str = ""


def with_repairs(report: Report, seen: Observation, options: RepairOptions) -> Report:
    """Add the steps; may raise SpecError."""
    codes, members = {finding.code for finding in report.findings}, options.members
    is_lost = NO_QUORUM in codes
    is_down = all(map(is_silent, seen.survey.answers))
    if seen.survey.is_proxied:
        notes = (_BEHIND_PROXY,) if is_lost or members else ()
        return replace(report, notes=(*report.notes, *notes))
    # More often, an address is mistyped.
    if is_down and not (options.target or members or options.keep):
        report = replace(report, notes=(*report.notes, _IF_ALL_DOWN))
    source = replace(
        RepairSource.from_survey(seen.survey, detect_application(seen.evidence)),
        connection=options.connection,
        damaged=_list_damaged(seen),
        down=[member.id for member in find_down_members(seen.health_facts)],
        left_out={
            answer.url: ExternalMember(id="", name="", endpoint=answer.url)
            for answer in find_unlisted(seen.health_facts)
        },
    )
    target = options.target or RestoreTarget.parse(OTHER, "")
    # A serving member is named because its data is wrong. The leader's may be too.
    serving = (m for m in seen.health.voters if m.serves)
    is_suspected = any({m.name, m.id, m.url} & {*members} for m in serving)
    differs = IssueCode.DIFFERS in codes
    source = replace(source, has_different_data=differs or is_suspected)
    if SPLIT_BRAIN in codes:
        source = replace(source, endpoints=[one.url for one in seen.survey.answers])
        repairs = [
            _to_repair(
                Incident(IncidentKind.TWO_CLUSTERS), compare_members(source, target)
            )
        ]
    elif is_lost or is_down or options.keep:
        kind = IncidentKind.NO_QUORUM if is_lost else IncidentKind.NO_ANSWER
        incident = Incident(IncidentKind.DATA_CHOSEN, options.keep)
        plan = restore_quorum(source, target, members, options.keep)
        repairs = [_to_repair(incident if options.keep else Incident(kind), plan)]
    elif differs and not members:
        repairs = [
            _to_repair(
                Incident(IncidentKind.DATA_DIFFERS), compare_members(source, target)
            )
        ]
    else:
        repairs = list(_repair_members(seen, source, target, members))
    first = () if options.target else (_CHOOSE_INSTALLER,)
    noted = (one._replace(notes=(*first, *one.notes)) for one in repairs)
    return replace(report, repairs=tuple(noted))


def _to_repair(incident: Incident, procedure: Procedure) -> Repair:
    return Repair(incident.title, *procedure)


def _repair_members(
    seen: Observation,
    source: RepairSource,
    target: RestoreTarget,
    members: Sequence[str],
) -> Iterator[Repair]:
    if not seen.survey.members:
        return
    machines = Machines(source, target)
    machines.members |= source.left_out
    names = {machines.find(one, machines.members) for one in members}
    if len(names) > 1:
        text = say("The cluster has a quorum: repair one member at a time.")
        raise field_error("member", "invalid", text)
    urls = [url for url in source.left_out if url in names or not names]
    # Their steps also replace a member that was added, but has not started.
    added = {member.id for member in source.members if urls and not member.name}
    for one in _list_incidents(seen, [machines.members[name].id for name in names]):
        if one.member_id not in added:
            repair = _to_repair(one, replace_member(source, target, one.member_id))
            is_named = one.member_id in source.damaged
            serves = one.member_id in seen.serving
            if one.kind == IncidentKind.MEMBER_DAMAGED and serves and not is_named:
                repair = repair._replace(
                    notes=(warn_of_serving(one.member), *repair.notes)
                )
            yield repair
    for url in urls:
        incident = Incident(IncidentKind.NOT_JOINED, url)
        yield _to_repair(incident, replace_member(source, target, url, is_listed=False))


def _list_damaged(seen: Observation) -> list[str]:
    names = corrupt_members(seen.spec, seen.serving)
    return [member.id for member in seen.health.members if member.name in names]


def _list_incidents(seen: Observation, wanted: Sequence[str]) -> Iterator[Incident]:
    down, damaged = find_down_members(seen.health_facts), _list_damaged(seen)
    for member in seen.health.members:
        if wanted and member.id not in wanted:
            continue
        if member in down:
            yield Incident(IncidentKind.MEMBER_DOWN, member.name, member.id)
        elif member.is_learner and member.report:
            yield Incident(IncidentKind.NOT_JOINED, member.name, member.id)
        elif wanted or member.id in damaged:
            yield Incident(IncidentKind.MEMBER_DAMAGED, member.name, member.id)
