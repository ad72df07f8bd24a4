"""Record why a repair was needed and what it achieved.

A restart erases from the host how a member had stopped, so the repair stores it.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from clusters.core.health.diagnosis.exits import describe_exit, format_exit_time
from clusters.core.observed import ObservedCluster, ObservedInstance, RunState
from clusters.core.plan import StepKind
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text, say, say_count
from clusters.models import Cluster, Observation, Operation, StepRecord
from clusters.models.event import LogLevel, LogLine
from clusters.models.step import StepState

_AWAIT_STEPS = (StepKind.AWAIT_MEMBER, StepKind.AWAIT_PROXY)
_START_STEPS = (StepKind.START_MEMBER, StepKind.START_PROXY)


@dataclass(frozen=True, slots=True)
class MemberExit:
    """A description of a member's exit, and its last log lines."""

    member: str
    description: Text
    lines: tuple[str, ...]

    def as_line(self) -> LogLine:
        data = {"member": self.member, "evidence": list(self.lines)}
        return LogLine(
            code="member_ended", level=LogLevel.WARN, text=self.description, data=data
        )


def collect_exits(
    cluster: Cluster,
    spec: ClusterSpec,
    observed: ObservedCluster,
    names: Collection[str],
) -> tuple[MemberExit, ...]:
    """Return the exits of the members to restart, from the latest observation."""
    rows = Observation.objects.filter(member__cluster=cluster)
    facts = dict(rows.values_list("member__name", "facts"))
    return tuple(
        MemberExit(
            member.name,
            _describe_exit(spec, member, observed, facts.get(member.name, {})),
            tuple(facts.get(member.name, {}).get("evidence", ())),
        )
        for member in spec.members
        if member.name in names
    )


def format_exits(exits: Collection[MemberExit]) -> Text:
    """Join the exit descriptions into one text."""
    text = NOTHING
    for member_exit in exits:
        text = (
            say("{first} {then}", first=text, then=member_exit.description)
            if text
            else member_exit.description
        )
    return text


def collect_exit_evidence(exits: Collection[MemberExit]) -> list[str]:
    """Return the last log lines, headed by member name if there are several."""
    return [
        line
        for member_exit in exits
        for line in _format_log_lines(member_exit, is_alone=len(exits) == 1)
    ]


def summarize_repair(operation: Operation) -> Text:
    """Describe which members are back, and how they had stopped."""
    done = StepRecord.objects.filter(operation=operation, state=StepState.SUCCEEDED)
    done = done.order_by("seq")
    serving = done.filter(kind__in=_AWAIT_STEPS).values_list("target", flat=True)
    started = done.filter(kind__in=_START_STEPS).values_list("target", flat=True)
    before = Text.from_json(operation.explanation)
    if serving:
        summary = say_count(
            len(serving),
            "{names} is serving again.",
            "{names} are serving again.",
            names=", ".join(serving),
        )
    elif started:
        summary = say_count(
            len(started),
            "{names} is running, but cannot serve: too many other members are down.",
            "{names} are running, but cannot serve: too many other members are down.",
            names=", ".join(started),
        )
    elif enabled := done.filter(kind=StepKind.SET_RESTART_POLICY):
        summary = say_count(
            len(enabled),
            "{names} restarts automatically again.",
            "{names} restart automatically again.",
            names=", ".join(step.target for step in enabled),
        )
    elif done.exists():
        summary = say("The name server is running again.")
    else:
        summary = say("No repair was needed: everything is running again.")
    if not before:
        return summary
    return say("{summary} Before the repair: {exits}", summary=summary, exits=before)


def _describe_exit(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    facts: dict[str, dict[str, str]],
) -> Text:
    instance = observed.hosts[member.host].instances.get(spec.instance(member))
    if instance is None:
        name = spec.instance(member)
        return say(
            "{name} was removed outside the panel. Its data still exists.", name=name
        )
    if instance.state != RunState.EXITED:
        return say("{member} was not started.", member=member.name)
    # Prefer the diagnosis from its log, which says more.
    from_log = Text.from_json(facts["why"]) if facts.get("evidence") else NOTHING
    return _format_exit(member.name, instance, from_log or describe_exit(instance))


def _format_exit(member: str, instance: ObservedInstance, description: Text) -> Text:
    if when := format_exit_time(instance):
        return say(
            "{member} stopped at {when} UTC. {how}",
            member=member,
            when=when,
            how=description,
        )
    return say("{member} stopped. {how}", member=member, how=description)


def _format_log_lines(member_exit: MemberExit, *, is_alone: bool) -> Iterator[str]:
    if member_exit.lines and not is_alone:
        yield f"{member_exit.member}:"
    yield from member_exit.lines
