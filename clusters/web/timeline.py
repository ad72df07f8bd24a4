"""Group an operation's steps into phases, with the rollback shown separately."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from itertools import groupby
from typing import Any, TypeVar

from django.template.defaultfilters import filesizeformat
from django.utils.functional import Promise
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy, ngettext

from clusters.core.plan import StepKind
from clusters.models.step import StepState
from clusters.queries import PlanPreview
from clusters.queries.operations.progress import OperationProgress, StepLine
from clusters.queries.provisioning.previews import PlannedStep
from clusters.web.member_steps import member_summary

# In display order: old resources come before those that replace them.
_PHASES: Mapping[str, str | Promise] = {
    StepKind.CHECK_HOST: gettext_lazy("Checks"),
    StepKind.CHECK_DISCOVERY: gettext_lazy("Checks"),
    StepKind.CHECK_MEMBER: gettext_lazy("Checks"),
    StepKind.CHECK_CHANGE: gettext_lazy("Checks"),
    StepKind.EXAMINE_CLUSTER: gettext_lazy("Checks"),
    StepKind.PULL_IMAGE: gettext_lazy("Downloads"),
    StepKind.CHECK_PATHS: gettext_lazy("Network paths"),
    StepKind.CREATE_NETWORK: gettext_lazy("Network and storage"),
    StepKind.JOIN_NETWORK: gettext_lazy("Network and storage"),
    StepKind.PREPARE_RESTORE: gettext_lazy("Checks"),
    StepKind.SAVE_PREVIOUS_DATA: gettext_lazy("Checks"),
    StepKind.COPY_FIRST: gettext_lazy("Checks"),
    StepKind.CREATE_VOLUME: gettext_lazy("Network and storage"),
    StepKind.PREPARE_DISCOVERY: gettext_lazy("Discovery"),
    StepKind.ATTACH_STORE: gettext_lazy("Discovery"),
    StepKind.CREATE_DNS: gettext_lazy("Discovery"),
    StepKind.START_DNS: gettext_lazy("Discovery"),
    StepKind.AWAIT_DNS: gettext_lazy("Discovery"),
    StepKind.MOVE_LEADER: gettext_lazy("Members"),
    StepKind.HAND_OVER: gettext_lazy("Members"),
    StepKind.STOP_MEMBER: gettext_lazy("Members"),
    StepKind.COMPACT: gettext_lazy("Members"),
    StepKind.DEFRAGMENT: gettext_lazy("Members"),
    StepKind.CLEAR_ALARMS: gettext_lazy("Final steps"),
    StepKind.TAKE_SNAPSHOT: gettext_lazy("Members"),
    StepKind.VERIFY_SNAPSHOT: gettext_lazy("Members"),
    StepKind.RESTORE_KEYS: gettext_lazy("Members"),
    StepKind.COMMIT_DATA: gettext_lazy("Final steps"),
    StepKind.COMMIT_OPTIONS: gettext_lazy("Final steps"),
    StepKind.PREPARE_DOWNGRADE: gettext_lazy("Checks"),
    StepKind.COMMIT_VERSION: gettext_lazy("Final steps"),
    StepKind.UNSET_RESTART_POLICY: gettext_lazy("Members"),
    StepKind.SAVE_RUNNING_DATA: gettext_lazy("Members"),
    StepKind.REMOVE_MEMBER: gettext_lazy("Members"),
    StepKind.TAKE_OFFLINE_SNAPSHOT: gettext_lazy("Members"),
    StepKind.REMOVE_UNKNOWN_MEMBER: gettext_lazy("Members"),
    StepKind.LEAVE_CLUSTER: gettext_lazy("Members"),
    StepKind.JOIN_CLUSTER: gettext_lazy("Members"),
    StepKind.RESTORE_DATA: gettext_lazy("Members"),
    StepKind.CREATE_MEMBER: gettext_lazy("Members"),
    StepKind.START_MEMBER: gettext_lazy("Members"),
    StepKind.AWAIT_REGISTRATION: gettext_lazy("Quorum"),
    StepKind.AWAIT_HEALTH: gettext_lazy("Quorum"),
    StepKind.PROMOTE_MEMBER: gettext_lazy("Quorum"),
    StepKind.AWAIT_MEMBER: gettext_lazy("Quorum"),
    StepKind.AWAIT_CLIENTS: gettext_lazy("Clients"),
    StepKind.COMMIT_ADDRESS: gettext_lazy("Members"),
    StepKind.UPDATE_PEER_URL: gettext_lazy("Members"),
    StepKind.COMMIT_MOVE: gettext_lazy("Members"),
    StepKind.COMMIT_TLS: gettext_lazy("Members"),
    StepKind.INSTALL_TLS: gettext_lazy("Members"),
    StepKind.START_PROXY: gettext_lazy("Proxies"),
    StepKind.AWAIT_PROXY: gettext_lazy("Proxies"),
    StepKind.DETACH_STORE: gettext_lazy("Final steps"),
    StepKind.SET_RESTART_POLICY: gettext_lazy("Final steps"),
    StepKind.REMOVE_VOLUME: gettext_lazy("Network and storage"),
    StepKind.REMOVE_OLD_DATA: gettext_lazy("Network and storage"),
    StepKind.REMOVE_DNS: gettext_lazy("Network and storage"),
    StepKind.LEAVE_NETWORK: gettext_lazy("Network and storage"),
    StepKind.REMOVE_NETWORK: gettext_lazy("Network and storage"),
    StepKind.VERIFY_WRITES: gettext_lazy("Final steps"),
    StepKind.FORGET_MEMBER: gettext_lazy("Configuration"),
    StepKind.FORGET_CLUSTER: gettext_lazy("Configuration"),
}


T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Gauge:
    """The progress of one step, as numbers and as text."""

    current: int
    total: int
    words: str


@dataclass(frozen=True, slots=True)
class PlanLine:
    """Steps of the same kind and cause, with all their targets."""

    kind: str
    target: str
    cause: str


@dataclass(frozen=True, slots=True)
class TimelineStep:
    """One step with its gauge."""

    step: StepLine
    gauge: Gauge | None


@dataclass(frozen=True, slots=True)
class Phase:
    """A group of steps, in the state of its least finished step.

    A rolling operation shows each member's steps as one row, titled `summary`.
    """

    title: str
    state: str
    steps: tuple[TimelineStep, ...]
    summary: str = ""

    @property
    def current(self) -> StepLine | None:
        """Return the running step, if there is one."""
        steps = (entries.step for entries in self.steps)
        return next((s for s in steps if s.state == StepState.RUNNING), None)

    @property
    def done(self) -> int:
        return sum(s.step.state == StepState.SUCCEEDED for s in self.steps)


@dataclass(frozen=True, slots=True)
class Timeline:
    """The forward and rollback phases; `has_hosts` if they span several hosts.

    `missed` holds the steps that never started because the operation ended. `evidence`
    omits lines that repeat the explanation.
    """

    phases: tuple[Phase, ...]
    rollback: tuple[Phase, ...]
    missed: tuple[Phase, ...]
    done: int
    total: int
    has_hosts: bool
    evidence: tuple[str, ...] = ()


def build_timeline(operation: OperationProgress) -> Timeline:
    forward = [step for step in operation.steps if not step.rollback]
    backward = [step for step in operation.steps if step.rollback]
    is_past = operation.is_over or bool(backward)
    missed = [step for step in forward if is_past and _never_started(step)]
    return Timeline(
        phases=_phases(step for step in forward if step not in missed),
        rollback=_phases(backward),
        missed=_phases(missed),
        done=sum(step.state == StepState.SUCCEEDED for step in forward),
        total=len(forward),
        has_hosts=len({step.host for step in forward if step.host}) > 1,
        evidence=tuple(x for x in operation.evidence if x != operation.explanation),
    )


def _never_started(step: StepLine) -> bool:
    never = step.state in {StepState.QUEUED, StepState.CANCELLED}
    return never and step.started_at is None


def plan_phases(plan: PlanPreview) -> list[tuple[str, list[PlanLine]]]:
    """Group a plan's steps by phase, merging similar steps into one line."""
    ordered = sorted(plan.steps, key=lambda step: _order(step.kind))
    similar = [list(group) for _key, group in groupby(ordered, _group_key)]
    lines = [_plan_line(steps) for steps in similar]
    phases = _by_title(lines, lambda line: _title(line.kind))
    storage_title = "" if plan.network else _title(StepKind.CREATE_VOLUME)
    return [
        (_("Storage") if t == storage_title else t, alike)
        for t, alike in phases.items()
    ]


def _plan_line(similar: list[PlannedStep]) -> PlanLine:
    targets = ", ".join(step.target for step in similar)
    return PlanLine(similar[0].kind, targets, similar[0].cause)


def _group_key(step: PlannedStep) -> tuple[str, str]:
    return step.kind, step.cause


def _phases(steps: Iterable[StepLine]) -> tuple[Phase, ...]:
    """Group steps into phases; in a rolling change, each member is one phase."""
    ordered = sorted(steps, key=lambda step: (_order(step.kind), step.seq))
    if any(
        step.member or step.kind == StepKind.TAKE_OFFLINE_SNAPSHOT for step in ordered
    ):
        ordered.sort(key=lambda step: step.seq)
    grouped = _by_title(ordered, lambda step: step.member or _title(step.kind))
    is_rolling = len({step.member for step in ordered if step.member}) > 1
    return tuple(
        _phase(title, tuple(group), is_rolling=is_rolling)
        for title, group in grouped.items()
    )


def _by_title(steps: Iterable[T], title: Callable[[T], str]) -> dict[str, list[T]]:
    """Group steps by title in order, each title once even if steps interleave."""
    found: dict[str, list[T]] = {}
    for step in steps:
        found.setdefault(title(step), []).append(step)
    for last in (_("Final steps"), _("Configuration")):
        if last in found:
            found[last] = found.pop(last)
    return found


def _order(kind: str) -> int:
    known = list(_PHASES)
    return known.index(StepKind(kind)) if kind in known else len(known)


def _title(kind: str) -> str:
    return str(_PHASES.get(kind, kind.replace("_", " ")))


def _phase(title: str, steps: tuple[StepLine, ...], *, is_rolling: bool) -> Phase:
    entries = tuple(TimelineStep(step, _gauge(step.progress)) for step in steps)
    state = _state({s.state for s in steps})
    is_row = is_rolling and steps[0].member and len(steps) > 1
    summary = member_summary(title, [s.kind for s in steps]) if is_row else ""
    return Phase(title, state, entries, summary)


def _state(states: set[str]) -> str:
    for state in (StepState.FAILED, StepState.RUNNING, StepState.CANCELLED):
        if state in states:
            return state.value
    if states == {StepState.SUCCEEDED.value}:
        return StepState.SUCCEEDED.value
    started = StepState.SUCCEEDED.value in states
    return StepState.RUNNING.value if started else StepState.QUEUED.value


def _gauge(progress: Mapping[str, Any]) -> Gauge | None:
    current, total = _count(progress, "current"), _count(progress, "total")
    layers, complete = _count(progress, "layers"), _count(progress, "layers_done")
    if not total and not layers:
        return None
    parts = []
    if total:
        in_bytes = bool(layers) or progress.get("unit") == "bytes"
        parts.append(_fraction(current, total, in_bytes=in_bytes))
    if layers:
        template = ngettext(
            "{done} of {count} layer", "{done} of {count} layers", layers
        )
        parts.append(template.format(done=complete, count=layers))
    if not total:
        current, total = complete, layers
    return Gauge(min(current, total), total, " · ".join(parts))


def _count(progress: Mapping[str, Any], name: str) -> int:
    value = progress.get(name)
    return value if isinstance(value, int) and value > 0 else 0


def _fraction(current: int, total: int, *, in_bytes: bool) -> str:
    if in_bytes:
        return _("{current} of {total}").format(
            current=filesizeformat(current), total=filesizeformat(total)
        )
    return _("{current} of {total}").format(current=current, total=total)
