"""One-line summaries of the steps that a rolling operation runs on each member."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from itertools import groupby

from django.utils.translation import gettext_lazy as _

from clusters.core.plan import StepKind
from clusters.queries.provisioning.previews import PlannedStep

# The first entry whose step kinds all occur describes the member's change.
_SUMMARIES = (
    (
        {StepKind.COMMIT_TLS, StepKind.START_MEMBER},
        _("Change the TLS settings of {name}"),
    ),
    (
        {StepKind.COMMIT_TLS, StepKind.INSTALL_TLS},
        _("Replace the certificates of {name} without a restart"),
    ),
    ({StepKind.COMMIT_TLS}, _("Change the TLS settings of {name}")),
    ({StepKind.UPDATE_PEER_URL}, _("Change the address of {name}")),
    ({StepKind.LEAVE_CLUSTER, StepKind.JOIN_CLUSTER}, _("Replace {name}")),
    ({StepKind.JOIN_CLUSTER}, _("Add {name}")),
    ({StepKind.LEAVE_CLUSTER}, _("Remove {name}")),
    ({StepKind.RESTORE_DATA}, _("Restore the data of {name}")),
    (
        {StepKind.CREATE_FOR_RAFT_SNAPSHOT},
        _("Restart {name} to save a Raft snapshot, then recreate it (data is kept)"),
    ),
    (
        {StepKind.REMOVE_MEMBER, StepKind.CREATE_MEMBER},
        _("Recreate {name} (data is kept)"),
    ),
    ({StepKind.DEFRAGMENT}, _("Defragment {name}")),
    ({StepKind.STOP_MEMBER, StepKind.START_MEMBER}, _("Restart {name}")),
)


@dataclass(frozen=True, slots=True)
class PlanRow:
    """A row of a plan: one member's steps under a `summary`, or else a single step."""

    summary: str
    steps: tuple[PlannedStep, ...]


def member_summary(name: str, kinds: Collection[str]) -> str:
    """Return a title for a member's steps, or "" if none describes them."""
    matching = (title for needed, title in _SUMMARIES if needed <= set(kinds))
    return str(next(matching, "")).replace("{name}", name)


def plan_rows(steps: Iterable[PlannedStep]) -> list[PlanRow]:
    """Group a plan into one row per member, unless it changes only one member."""
    groups = []
    for (target, _host), found in groupby(steps, lambda s: (s.target, s.host)):
        group = tuple(found)
        summary = member_summary(target, [step.kind for step in group])
        groups.append(PlanRow(summary if len(group) > 1 else "", group))
    is_rolling = sum(bool(group.summary) for group in groups) > 1
    rows = []
    for each in groups:
        singles = [PlanRow("", (step,)) for step in each.steps]
        rows += [each] if is_rolling and each.summary else singles
    return rows
