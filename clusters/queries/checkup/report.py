"""A cluster's check-up in the active language, with its dismissals."""

from dataclasses import dataclass
from datetime import datetime

from django.urls import reverse

from clusters.core.checkup.evidence import Evidence
from clusters.core.checkup.results import Item, ItemCode, Severity
from clusters.core.checkup.rules import RULES, run_checkup
from clusters.core.errors import NotFoundError
from clusters.core.members.cluster_actions import ACTION_BY_COMMAND
from clusters.core.text import say
from clusters.models import CheckupDismissal, CheckupEvidence
from clusters.queries.checkup.facts import find_archive_risk, load_facts
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.codes import format_actor
from clusters.queries.texts import translate

_SEVERITY_LABELS = {
    Severity.INFO: say("suggestion"),
    Severity.WARNING: say("warning"),
    Severity.CRITICAL: say("critical"),
}
# The page and its label for the action of each fix.
_PAGES = {
    **{name: (one.url_name, one.label) for name, one in ACTION_BY_COMMAND.items()},
    "add_destination": ("place_new", say("Add a destination…")),
    "list_destinations": ("places", say("Open the destinations")),
    "enable_auth": ("cluster_security", say("Open the Security tab")),
    "finish_tls": ("cluster_security", say("Open the Security tab")),
    "list_certificates": ("cluster_security", say("Open the Security tab")),
    "show_certificates": ("cluster_security", say("Open the Security tab")),
    "snapshot_cluster": ("cluster_backups", say("Open the Backups tab")),
    "verify_snapshot": ("cluster_backups", say("Open the Backups tab")),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckupItem:
    """One risk. `link` is the path of the page that fixes it, if there is one."""

    code: str
    severity: str
    severity_label: str
    title: str
    evidence: tuple[str, ...]
    sources: tuple[str, ...]
    fix: str
    commands: tuple[str, ...]
    link: str
    link_label: str
    fingerprint: str
    is_dismissed: bool
    dismissed_by: str
    dismissed_at: datetime | None


@dataclass(frozen=True, kw_only=True, slots=True)
class RuleResult:
    """A rule that passed, or one that could not be checked for a `reason`."""

    code: str
    topic: str
    reason: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckupReport:
    """The items, most severe first. `collected_at` dates the worker's evidence."""

    items: tuple[CheckupItem, ...]
    unchecked: tuple[RuleResult, ...]
    passed: tuple[RuleResult, ...]
    collected_at: datetime | None

    @property
    def open_items(self) -> tuple[CheckupItem, ...]:
        return tuple(item for item in self.items if not item.is_dismissed)

    @property
    def dismissed_items(self) -> tuple[CheckupItem, ...]:
        return tuple(item for item in self.items if item.is_dismissed)

    def item(self, code: str) -> CheckupItem:
        if found := next((item for item in self.items if item.code == code), None):
            return found
        raise no_such_item_error(code)


def no_such_item_error(code: str) -> NotFoundError:
    return NotFoundError(
        say("The check-up has no item {code}.", code=code[:60]),
        code="no_such_checkup_item",
        advice=say("Show the check-up for its current items and their codes."),
    )


def checkup_report(name: str) -> CheckupReport:
    cluster = find_cluster(name)
    row = CheckupEvidence.objects.filter(cluster=cluster).first()
    evidence = Evidence.from_json(row.values if row else {})
    checkup = run_checkup(load_facts(cluster, evidence))
    dismissals = {one.code: one for one in cluster.checkup_dismissals.all()}
    return CheckupReport(
        items=tuple(
            _item_view(name, code, item, dismissals.get(code))
            for code, item in checkup.items.items()
        ),
        unchecked=tuple(
            _rule_result(code, translate(reason))
            for code, reason in checkup.unchecked.items()
        ),
        passed=tuple(map(_rule_result, checkup.passed)),
        collected_at=row.collected_at if row else None,
    )


def archive_item() -> CheckupItem | None:
    """Return the item about the panel's archive, which all clusters share."""
    item = find_archive_risk()
    return _item_view("", ItemCode.NO_PANEL_ARCHIVE, item, None) if item else None


def _rule_result(code: ItemCode, reason: str = "") -> RuleResult:
    return RuleResult(
        code=code.value, topic=translate(RULES[code].topic), reason=reason
    )


def _item_view(
    name: str, code: ItemCode, item: Item, dismissal: CheckupDismissal | None
) -> CheckupItem:
    if dismissal and not item.is_covered_by(
        dismissal.fingerprint, Severity(dismissal.severity)
    ):
        dismissal = None
    link, link_label = _link(name, item.fix.action) if item.fix.action else ("", "")
    return CheckupItem(
        code=code.value,
        severity=item.severity.value,
        severity_label=translate(_SEVERITY_LABELS[item.severity]),
        title=translate(item.title),
        evidence=tuple(map(translate, item.evidence)),
        sources=item.sources,
        fix=translate(item.fix.text),
        commands=item.fix.commands,
        link=link,
        link_label=link_label,
        fingerprint=item.fingerprint,
        is_dismissed=dismissal is not None,
        dismissed_by=format_actor(dismissal.dismissed_by) if dismissal else "",
        dismissed_at=dismissal.dismissed_at if dismissal else None,
    )


def _link(name: str, action: str) -> tuple[str, str]:
    url_name, label = _PAGES[action]
    arguments = [] if action in {"add_destination", "list_destinations"} else [name]
    return reverse(url_name, args=arguments), translate(label)
