"""The rules that follow from cluster warnings, such as a late backup.

A warning that no other rule covers raises `needs_attention`, so a new one is never
silent.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.db.models import Q, QuerySet

from clusters.core.advice.backups import (
    FAILED_TEST,
    SAS_EXPIRING,
    advise_takeover,
    expiring_sas,
    failing_destination,
)
from clusters.core.advice.certificates import CLIENT, SERVER
from clusters.core.advice.damaged_copies import FAULTY_COPIES, judge_damaged_copies
from clusters.core.alerts.conditions import (
    Absence,
    AlertKey,
    Condition,
    join_first_sentences,
    list_names,
)
from clusters.core.alerts.rules import AlertSeverity, RuleName
from clusters.core.backups.storage_warnings import FULL, MESSAGES
from clusters.core.cluster_finding import Finding
from clusters.core.health import superseded
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.text import Text, say
from clusters.models import Cluster, SupersededMember
from clusters.models.db.compiled import compiled_once
from clusters.models.guards.panel_state import get_panel_state
from clusters.models.operation import OperationKind
from clusters.queries.advice.backups import (
    all_destinations,
    destination_failure,
    find_near_sas_expiry,
    group_own_damage,
)
from clusters.queries.advice.isolation import NOT_JUDGED
from clusters.queries.advice.views import finding_tab
from clusters.queries.alerts.conditions import certificates, space
from clusters.queries.alerts.conditions.context import (
    SERVING_STATES,
    Context,
    cluster_condition,
    find_issues,
    host_scope,
)
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.health.cluster_warnings import find_warnings
from clusters.queries.health.superseded import superseded_warnings

_BACKUP, _DESTINATION, _ATTENTION, _VERIFICATION, *_DRILL_RULES = RULES = (
    RuleName.BACKUP_OVERDUE,
    RuleName.DESTINATION_FAILING,
    RuleName.NEEDS_ATTENTION,
    RuleName.BACKUP_VERIFICATION_FAILED,
    RuleName.DRILL_FAILED,
    RuleName.DRILL_OVERDUE,
)
# Other rules read the same data themselves.
COVERED_ELSEWHERE = {"operation_paused", "host_unusable", "destination_failing"}
COVERED_ELSEWHERE |= {SERVER, CLIENT, "ca_expiring", "ca_expired", SAS_EXPIRING}
COVERED_ELSEWHERE |= {FAULTY_COPIES}
# Stages in which a user may leave a cluster on purpose, while clients are switched.
PLANNED = frozenset({"tls_unfinished", "rotation_unfinished"})
# Problems of the panel's snapshot folder: one alert lists all their clusters.
_STORAGE_RULES = {
    **dict.fromkeys(MESSAGES, _ATTENTION),
    FULL: _BACKUP,
    "snapshot_folder_mismatch": _BACKUP,
}
_BACKUP_CODES = ("backup_failed", "backup_lost", "backup_overdue")
_ISSUE_CODES = (IssueCode.DEFINITION_OUTDATED, IssueCode.AUTH_ON)
# What a forgotten repair of an external cluster leaves behind.
_REPAIR_CODES = (IssueCode.LEARNER, IssueCode.ENDPOINT_FAILING)
# An operation causes these for a while.
_DRIFT_CODES = ("unknown_members", "no_restart")
_HOLD_SECONDS: dict[str, int] = {
    # It takes over from the alert `host_down`, which ends with the recovery or delete.
    superseded.UNREACHABLE: 0,
    # A learner may need long to catch up.
    IssueCode.LEARNER: 3600,
}

# In the other states, the alert of the outage covers the missing backups.
_NO_OUTAGE = {*SERVING_STATES, ClusterState.STOPPED}

_ByCode = dict[str, dict[Cluster, list[Finding]]]


def find_warning_conditions(context: Context) -> None:
    found: _ByCode = defaultdict(lambda: defaultdict(list))
    for cluster, warning in find_warnings(context.clusters, context.running):
        found[warning.code][cluster].append(warning)
    for cluster in found[NOT_JUDGED.code]:  # its alerts must not resolve
        rules = (*RULES, *space.RULES, *certificates.RULES)
        context.findings.mark(Absence.UNKNOWN, str(cluster.pk), *rules)
        context.findings.mark_unjudged(cluster.name, RULES)
    _report_storage(context, found)
    _report_backups(context, found)
    _report_tests(context, found.pop(FAILED_TEST, {}))
    for rule in _DRILL_RULES:  # each has the name of its finding
        _report_drills(context, rule, found.pop(rule, {}))
    _report_destinations(context, found["copy_overdue"])
    _report_damaged_copies(context)
    handled = {*_STORAGE_RULES, *_BACKUP_CODES, *_ISSUE_CODES, "copy_overdue"}
    for code in found.keys() - handled - COVERED_ELSEWHERE - PLANNED:
        for cluster, warnings in found[code].items():
            _report_other(context, cluster, warnings)
    for cluster in context.clusters:
        _report_issues(context, cluster)
    for condition in _superseded_without_cluster():
        context.findings.add(condition)


def _names(clusters: Mapping[Cluster, object]) -> dict[str, str]:
    return {str(cluster.pk): cluster.name for cluster in clusters}


def _report_storage(context: Context, found: _ByCode) -> None:
    for code, rule in _STORAGE_RULES.items():
        if not (affected := found[code]):
            continue
        warning = next(iter(affected.values()))[0]
        names = _names(affected)
        condition = Condition(
            rule=rule,
            key=f"storage/{code}",
            subject=min(names.values()) if len(names) == 1 else "etcdpanel",
            clusters=names,
            cause=warning.summary,
            next_step=warning.advice,
            path="/snapshots/",
        )
        context.findings.add(condition)


def _report_backups(context: Context, found: _ByCode) -> None:
    blocked = {
        cluster
        for code, rule in _STORAGE_RULES.items()
        if rule == _BACKUP
        for cluster in found[code]
    }
    if context.is_enabled(RuleName.OPERATION_PAUSED):
        blocked.update(found["operation_paused"])
    for cluster in context.clusters:
        scope, operation = str(cluster.pk), context.running.get(cluster.name)
        failed, lost, late = (found[code].get(cluster, []) for code in _BACKUP_CODES)
        failed = [*failed, *lost]
        if not (failed or late):
            # The scheduler deletes a failed attempt when it starts the next one.
            if operation is not None and operation.kind == OperationKind.SNAPSHOT:
                context.findings.mark(Absence.UNKNOWN, scope, _BACKUP)
        elif cluster in blocked or context.state_of(cluster) not in _NO_OUTAGE:
            context.findings.mark(Absence.SUPPRESSED, scope, _BACKUP)
        elif not (failed or context.clock.has_caught_up):
            context.findings.mark(Absence.UNKNOWN, scope, _BACKUP)
        else:
            texts = _describe([*failed, *late])
            condition = cluster_condition(_BACKUP, cluster, texts, tab="backups")
            context.findings.add(condition)


def _describe(warnings: Sequence[Finding]) -> tuple[Text, Text]:
    cause = join_first_sentences(warning.summary for warning in warnings)
    return cause, warnings[0].advice


def _report_tests(context: Context, failed: Mapping[Cluster, list[Finding]]) -> None:
    for one in context.running.values():
        if one.kind == OperationKind.VERIFY and not one.is_drill:
            context.findings.mark(Absence.UNKNOWN, str(one.cluster_id), _VERIFICATION)
    for cluster, (found,) in failed.items():
        if found.at >= context.first_evaluated_at.timestamp():
            alert = cluster_condition(_VERIFICATION, cluster, _describe([found]))
            context.findings.add(replace(alert, path=f"/operations/{found.operation}/"))


def _report_drills(
    context: Context, rule: RuleName, found: Mapping[Cluster, list[Finding]]
) -> None:
    is_overdue = rule == RuleName.DRILL_OVERDUE
    for cluster, one in ((c, one) for c, own in found.items() for one in own):
        alert = cluster_condition(
            rule, cluster, _describe([one]), tab="backups", detail=one.destination
        )
        if is_overdue and context.state_of(cluster) not in SERVING_STATES:
            context.findings.mark(Absence.SUPPRESSED, alert.key, rule)
        elif is_overdue and not context.clock.has_caught_up:
            context.findings.mark(Absence.UNKNOWN, alert.key, rule)
        else:
            context.findings.add(replace(alert, severity=AlertSeverity(one.severity)))


def _report_destinations(
    context: Context, late: Mapping[Cluster, Sequence[Finding]]
) -> None:
    for destination in all_destinations():
        failing = failing_destination(
            destination.name, destination_failure(destination)
        )
        key = f"destination:{destination.name}"
        missing = {
            cluster: warning
            for cluster, warnings in late.items()
            for warning in warnings
            if warning.destination == destination.name
        }
        condition = Condition(
            rule=_DESTINATION,
            key=key,
            subject=destination.name,
            cause=failing.summary,
            next_step=failing.advice,
            path="/destinations/",
        )
        if expiry := find_near_sas_expiry(destination):
            cause, do = _describe([expiring_sas(destination.name, expiry)])
            own = replace(condition, rule=_ATTENTION, key=f"{key}/{SAS_EXPIRING}")
            context.findings.add(replace(own, cause=cause, next_step=do))
        if destination.code:
            context.findings.add(condition)
        elif missing and not context.clock.has_caught_up:
            context.findings.mark(Absence.UNKNOWN, key, _DESTINATION)
        elif missing:
            cause = join_first_sentences(
                say("{name}: {why}", name=cluster.name, why=warning.summary)
                for cluster, warning in missing.items()
            )
            context.findings.add(
                replace(condition, cause=cause, clusters=_names(missing))
            )


def _report_damaged_copies(context: Context) -> None:
    """Raise one alert for each destination, also for the copies of deleted clusters."""
    destinations = all_destinations()
    failing = {destination.name for destination in destinations if destination.code}
    for name, by_cluster in group_own_damage(destinations).items():
        known = (copy for own in by_cluster.values() for copy in own)
        if copies := [one for one in known if one.is_lost or name not in failing]:
            damage = advise_takeover(judge_damaged_copies(copies), get_panel_state())
            cause, do = _describe([damage])
            affected = (one for one in context.clusters if str(one.pk) in by_cluster)
            condition = Condition(
                rule=_ATTENTION,
                key=f"destination:{name}/{FAULTY_COPIES}",
                subject=name,
                clusters=_names(dict.fromkeys(affected)),
                cause=cause,
                next_step=do,
                path=f"/destinations/{name}/repair/",
            )
            context.findings.add(condition)


def _report_other(
    context: Context, cluster: Cluster, warnings: Sequence[Finding]
) -> None:
    code = warnings[0].code
    tab, texts = finding_tab(code), _describe(warnings)
    is_delivery, is_log = tab == "security", code.startswith("change_log")
    condition = cluster_condition(_ATTENTION, cluster, texts, tab=tab, detail=code)
    condition = replace(condition, hold_seconds=_HOLD_SECONDS.get(code))
    state, facts = context.state_of(cluster), observed_facts(cluster)
    # Files cannot be delivered to a host that is down, which has its own alert.
    has_outage = state not in {ClusterState.HEALTHY, ClusterState.STOPPED} or facts.get(
        "host_warnings"
    )
    # A cluster that does not serve cannot be recorded, and has its own alert.
    is_idle = is_log and state not in _NO_OUTAGE
    expiry = AlertKey(RuleName.CERTIFICATE_EXPIRING, f"{cluster.pk}/members")
    is_covered = code.startswith("renewal") and expiry in context.findings.conditions
    if is_covered and context.is_enabled(RuleName.CERTIFICATE_EXPIRING):
        reason = say("The alert about expiring certificates reports it from now on.")
        context.findings.end(AlertKey(_ATTENTION, condition.key), reason)
    elif is_idle or (is_delivery and has_outage):
        context.findings.mark(Absence.SUPPRESSED, condition.key, _ATTENTION)
    else:
        context.findings.add(condition)


def _report_issues(context: Context, cluster: Cluster) -> None:
    """Report the health issues that need no response at once."""
    issues, facts = find_issues(cluster), observed_facts(cluster)
    if (by_hand := facts.get("by_hand")) and (unknown := by_hand["strangers"]):
        issues["unknown_members"] = (
            say(
                "Members that were added outside the panel: {names}.",
                names=list_names(one["name"] or one["id"] for one in unknown),
            ),
            say("Sync the members on the cluster's page."),
        )
    if names := facts.get("no_restart"):
        issues["no_restart"] = (
            say("{names} would not start after a reboot.", names=list_names(names)),
            say(
                "Restart {name}, which sets its restart policy. Automatic repair sets "
                "it without a restart, unless it is paused.",
                name=names[0],
            ),
        )
    state, operation = context.state_of(cluster), context.running.get(cluster.name)
    is_short = IssueCode.FEWER_VOTERS in issues and context.is_enabled(
        RuleName.FEWER_VOTERS
    )
    for code in (*_ISSUE_CODES, *_DRIFT_CODES, *_REPAIR_CODES):
        is_known = state in SERVING_STATES and not (
            code in _DRIFT_CODES and operation is not None
        )
        if not is_known:
            context.findings.mark(Absence.UNKNOWN, f"{cluster.pk}/{code}", _ATTENTION)
        elif code in issues and code in _REPAIR_CODES and is_short:
            key = f"{cluster.pk}/{code}"
            context.findings.mark(Absence.SUPPRESSED, key, _ATTENTION)
        elif code in issues:
            condition = cluster_condition(
                _ATTENTION, cluster, issues[code], detail=code
            )
            hold = _HOLD_SECONDS.get(code)
            context.findings.add(replace(condition, hold_seconds=hold))


def _superseded_without_cluster() -> Iterator[Condition]:
    if not _any_superseded_member():
        return
    for row, warning in superseded_warnings(Q(cluster=None)):
        yield Condition(
            rule=_ATTENTION,
            key=f"{host_scope(row.host_id)}/{row.pk}",
            subject=row.host.name,
            host_id=row.host_id,
            cause=warning.summary,
            next_step=warning.advice,
            path=f"/hosts/{row.host.name}/",
            hold_seconds=_HOLD_SECONDS.get(warning.code),
        )


@compiled_once
def _any_superseded_member() -> QuerySet[SupersededMember, Any]:
    return SupersededMember.objects.order_by().values_list("pk")[:1]
