"""The result of `etcdpanel diagnose`."""

from dataclasses import dataclass
from typing import NamedTuple

from clusters.core.analysis.results import AnalysisResult
from clusters.core.cluster_finding import Finding, Severity
from clusters.core.external.member_health import CheckedMember
from clusters.core.repair.manual_steps import ManualStep
from clusters.core.text import Text


class NotChecked(NamedTuple):
    """A topic without a result, or with a partial one."""

    code: str
    topic: Text
    reason: Text


class Repair(NamedTuple):
    """The steps that bring back a member or the quorum.

    `command` is the `etcdpanel repair` that runs them, if it can.
    """

    title: Text
    notes: tuple[Text, ...]
    steps: tuple[ManualStep, ...]
    command: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Report:
    """`findings` are ordered worst first, and `notes` are about their commands.

    Unless `is_read`, the findings only say why nothing could be read.
    """

    summary: Text
    is_read: bool = True
    cluster_id: str = ""
    members: tuple[CheckedMember, ...] = ()
    findings: tuple[Finding, ...] = ()
    notes: tuple[Text, ...] = ()
    repairs: tuple[Repair, ...] = ()
    not_checked: tuple[NotChecked, ...] = ()
    passed: tuple[Text, ...] = ()
    analysis: AnalysisResult | None = None

    @property
    def has_warning(self) -> bool:
        return any(one.severity != Severity.INFO for one in self.findings)
