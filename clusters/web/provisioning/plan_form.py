"""Shared state of forms that preview a plan: problems, blockers and plan diffs."""

import hashlib
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol

from django import forms
from django.core.exceptions import NON_FIELD_ERRORS
from django.utils.functional import Promise
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import queries
from clusters.core.errors import Problem
from clusters.core.request import ClusterRequest
from clusters.queries import CheckView, HostView, PlanPreview, ProvisioningEnvironment
from clusters.queries.texts import translate
from clusters.web.timeline import PlanLine, plan_phases

# Limit for the hidden field that holds the plan the user saw.
_MAX_SHOWN_PLAN_LENGTH = 4000

_COLUMNS: Mapping[str, str | Promise] = {
    "host": _("host"),
    "client_port": _("client port"),
    "peer_port": _("peer port"),
    "version": _("version"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class FieldWarning:
    """A warning beside its field; an advisory one has no box, and `is_accepted`."""

    field: str
    code: str
    text: str
    is_accepted: bool
    is_advisory: bool


@dataclass(frozen=True, slots=True)
class Blocker:
    """Something to fix before creating; `place` is the ID of its HTML element."""

    place: str
    label: str


class PlanForm(Protocol):
    """A form that can map an action's validation problems to its fields."""

    fields: dict[str, forms.Field]

    @property
    def errors(self) -> forms.utils.ErrorDict: ...

    def add_problems(self, problems: Iterable[Problem]) -> None: ...

    def field_of(self, problem: Problem) -> str: ...

    def is_setting(self, name: str) -> bool: ...

    @property
    def changed_settings(self) -> tuple[str, ...]: ...


@dataclass(kw_only=True, slots=True)
class BaseProposal:
    """A form with its warnings, plan and preflight check.

    `answers` is a digest of the values that the plan was made for, to detect later
    edits. `check` is the preflight check of this exact plan.
    """

    form: PlanForm
    hosts: tuple[HostView, ...]
    warnings: tuple[FieldWarning, ...] = ()
    plan: PlanPreview | None = None
    phases: list[tuple[str, list[PlanLine]]] = field(default_factory=list)
    seen: str = ""
    answers: str = ""
    problems: frozenset[str] = frozenset()
    accepted: tuple[str, ...] = ()
    check: CheckView | None = None

    def evaluate(
        self, request: ClusterRequest, environment: ProvisioningEnvironment
    ) -> None:
        """Validate the request and, if it is valid, store its plan."""
        found = queries.evaluate_cluster(request, environment)
        self.accepted = request.accept
        self.warnings = _field_warnings(self.form, found.warnings, request.accept)
        self.problems = frozenset(problem.code for problem in found.problems)
        self.form.add_problems(found.problems)
        if found.plan is None or self.form.errors:
            return
        self.plan = found.plan
        self.phases = plan_phases(found.plan)
        self.seen = serialize_plan(found.plan)
        self.answers = request_digest(request)

    @property
    def is_unaccepted(self) -> bool:
        return any(not warning.is_accepted for warning in self.warnings)

    @property
    def needs_hosts(self) -> bool:
        """Return whether to poll again: no host is usable or one is still unchecked."""
        statuses = [host.usable for host in self.hosts]
        return not any(statuses) or None in statuses

    @property
    def problem_fields(self) -> list[tuple[str, str]]:
        """Return name and label of each field with an error or unaccepted warning."""
        waiting = {w.field for w in self.warnings if not w.is_accepted}
        return [
            (name, str(field.label or name))
            for name, field in self.form.fields.items()
            if name in self.form.errors or name in waiting
        ]

    @property
    def blockers(self) -> tuple[Blocker, ...]:
        """Return everything that prevents the plan from being carried out."""
        fields = (
            Blocker(f"notes-{name}", label) for name, label in self.problem_fields
        )
        count = len(self.form.errors.get(NON_FIELD_ERRORS, ()))
        general = [Blocker("plan", gettext("Plan"))] * count
        checks = (
            Blocker("check", gettext("Checks"))
            for line in (self.check.lines if self.check else ())
            if line.level == "block"
            or (line.level == "warn" and line.code not in self.accepted)
        )
        return (*fields, *general, *checks)

    @property
    def waiting(self) -> Blocker | None:
        """Return what the plan is waiting for, if anything."""
        return None

    @property
    def shows_settings(self) -> bool:
        """Return whether to expand the settings: one was changed or needs attention."""
        return bool(self.form.changed_settings) or self.needs_settings

    @property
    def needs_settings(self) -> bool:
        needed = any(self.form.is_setting(name) for name, _ in self.problem_fields)
        return needed or self.lacks_setting

    @property
    def lacks_setting(self) -> bool:
        """Return whether filling in an empty setting would solve a problem."""
        return False


def request_digest(request: ClusterRequest) -> str:
    """Return a short hash of the request, excluding its accepted warnings."""
    plain = replace(request, accept=()).as_json()
    canonical = json.dumps(plain, sort_keys=True, default=str)
    return hashlib.sha256(canonical.encode()).hexdigest()[:16]


def _field_warnings(
    form: PlanForm, problems: Iterable[Problem], accepted: Sequence[str]
) -> tuple[FieldWarning, ...]:
    by_code = {problem.code: problem for problem in problems}
    return tuple(
        FieldWarning(
            field=form.field_of(problem),
            code=problem.code,
            text=translate(problem.text),
            is_accepted=problem.is_advisory or problem.code in accepted,
            is_advisory=problem.is_advisory,
        )
        for problem in by_code.values()
    )


@dataclass(frozen=True, slots=True)
class Difference:
    """A value that differs from the plan shown; an empty side means absent."""

    member: str
    what: str
    was: str
    is_now: str


def serialize_plan(plan: PlanPreview) -> str:
    """Serialize a plan's members for the hidden field that records what was shown."""
    return json.dumps(
        [
            {
                "member": member.name,
                "host": member.host,
                "client_port": member.client_port,
                "peer_port": member.peer_port,
                "version": plan.version,
            }
            for member in plan.members
        ]
    )


def plan_differences(shown_plan: str, now: PlanPreview) -> tuple[Difference, ...]:
    """Compare the plan from the hidden field with the current plan."""
    old = _by_member(_parse_shown_plan(shown_plan))
    new = _by_member(json.loads(serialize_plan(now)))
    return tuple(
        difference
        for member in dict.fromkeys([*old, *new])
        for difference in _member_differences(
            member, old.get(member, {}), new.get(member, {})
        )
    )


def _member_differences(
    member: str, old: Mapping[str, Any], new: Mapping[str, Any]
) -> Iterator[Difference]:
    for name, what in _COLUMNS.items():
        was, is_now = str(old.get(name, ""))[:60], str(new.get(name, ""))[:60]
        if was != is_now:
            yield Difference(member, str(what), was, is_now)


def _parse_shown_plan(shown_plan: str) -> list[Any]:
    try:
        lines = json.loads(shown_plan[:_MAX_SHOWN_PLAN_LENGTH])
    except ValueError:
        return []
    return lines if isinstance(lines, list) else []


def _by_member(lines: list[Any]) -> dict[str, Mapping[str, Any]]:
    return {
        str(line["member"])[:60]: line
        for line in lines
        if isinstance(line, dict) and "member" in line
    }
