"""The alert rules, with their settings and defaults, for display."""

from dataclasses import asdict, dataclass

from django.utils.translation import gettext, gettext_noop

from clusters.core.alerts.rule_settings import (
    find_rule,
    format_seconds,
    format_threshold,
)
from clusters.core.alerts.rules import RULES, Rule, RuleName, Unit
from clusters.queries.alerts.rules import effective_rules
from clusters.queries.texts import translate

_CONDITIONS = {
    RuleName.NO_QUORUM: gettext_noop("A cluster has no quorum."),
    RuleName.WRITES_REFUSED: gettext_noop(
        "An etcd alarm makes a cluster refuse writes."
    ),
    RuleName.DATA_AT_RISK: gettext_noop("A cluster's data is corrupt or was replaced."),
    RuleName.CLUSTER_UNREACHABLE: gettext_noop(
        "No member answers, or no worker checks the cluster."
    ),
    RuleName.SOURCE_WRITTEN: gettext_noop(
        "A migration's source has writes that its target lacks."
    ),
    RuleName.MEMBER_DOWN: gettext_noop("A member is not serving."),
    RuleName.HOST_DOWN: gettext_noop("A host with members cannot be used."),
    RuleName.FEWER_VOTERS: gettext_noop("An external cluster has lost voters."),
    RuleName.NETWORK_PARTITION: gettext_noop("Some members cannot reach each other."),
    RuleName.QUOTA_NEARLY_FULL: gettext_noop(
        "A database has reached the threshold, as a share of its quota."
    ),
    RuleName.QUOTA_FILLING_FAST: gettext_noop(
        "At its current growth, a database reaches its quota within this time."
    ),
    RuleName.HOST_DISK_NEARLY_FULL: gettext_noop(
        "The used share of a host's disk has reached the threshold."
    ),
    RuleName.SLOW_DISK: gettext_noop(
        "A member's p99 disk latency is above the threshold."
    ),
    RuleName.SLOW_PEER_LINK: gettext_noop(
        "The p99 round-trip time between members is above the threshold."
    ),
    RuleName.FREQUENT_ELECTIONS: gettext_noop(
        "The number of leader changes in 15 minutes has reached the threshold."
    ),
    RuleName.MANY_WATCHERS: gettext_noop(
        "The number of watchers over all members has reached the threshold."
    ),
    RuleName.BACKUP_OVERDUE: gettext_noop("A scheduled snapshot failed or is overdue."),
    RuleName.BACKUP_VERIFICATION_FAILED: gettext_noop(
        "The last verification of a cluster's snapshot failed."
    ),
    RuleName.DRILL_FAILED: gettext_noop(
        "A cluster's last recovery drill from a destination failed."
    ),
    RuleName.DRILL_OVERDUE: gettext_noop("A weekly recovery drill is a day late."),
    RuleName.DESTINATION_FAILING: gettext_noop(
        "Snapshots cannot be copied to a backup destination."
    ),
    RuleName.CERTIFICATE_EXPIRING: gettext_noop(
        "A certificate expires within this time."
    ),
    RuleName.OPERATION_FAILED: gettext_noop(
        "An operation failed and has not been dismissed."
    ),
    RuleName.OPERATION_PAUSED: gettext_noop("An operation is paused."),
    RuleName.PANEL_SUPERSEDED: gettext_noop(
        "Another copy of this panel has taken over."
    ),
    RuleName.AWAITING_TAKEOVER: gettext_noop(
        "This panel was restored, and no admin has taken over."
    ),
    RuleName.BROKER_DOWN: gettext_noop("No worker has reached Redis for 30 seconds."),
    RuleName.DATABASE_DOWN: gettext_noop(
        "A worker has not reached the database for 30 seconds."
    ),
    RuleName.WORKERS_DOWN: gettext_noop("No worker has been active for 75 seconds."),
    RuleName.NEEDS_ATTENTION: gettext_noop(
        "A cluster has a warning that no other rule covers."
    ),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class RuleSettings:
    """The settings of a rule that users can change. `threshold` is in `unit`."""

    enabled: bool
    threshold: float | None
    unit: Unit | None
    hold_seconds: int
    repeat_seconds: int

    @property
    def threshold_text(self) -> str:
        if self.threshold is None or self.unit is None:
            return ""
        return format_threshold(self.threshold, self.unit)

    @property
    def hold_text(self) -> str:
        return format_seconds(self.hold_seconds)

    @property
    def repeat_text(self) -> str:
        return format_seconds(self.repeat_seconds)


@dataclass(frozen=True, kw_only=True, slots=True)
class RuleRow(RuleSettings):
    """A rule with its settings in effect and its defaults."""

    name: str
    title: str
    description: str
    severity: str
    threshold_minimum: float | None
    threshold_maximum: float | None
    is_default: bool
    defaults: RuleSettings


def alert_rule_list() -> tuple[RuleRow, ...]:
    return tuple(map(_row, effective_rules().values()))


def alert_rule_row(name: str) -> RuleRow:
    return _row(effective_rules()[find_rule(name).name])


def _row(rule: Rule) -> RuleRow:
    return RuleRow(
        **asdict(_settings(rule)),
        name=rule.name,
        title=translate(rule.title),
        description=gettext(_CONDITIONS[rule.name]),
        severity=rule.severity,
        threshold_minimum=rule.threshold.minimum if rule.threshold else None,
        threshold_maximum=rule.threshold.maximum if rule.threshold else None,
        is_default=rule == RULES[rule.name],
        defaults=_settings(RULES[rule.name]),
    )


def _settings(rule: Rule) -> RuleSettings:
    return RuleSettings(
        enabled=rule.is_enabled,
        threshold=rule.threshold.value if rule.threshold else None,
        unit=rule.threshold.unit if rule.threshold else None,
        hold_seconds=rule.hold_seconds,
        repeat_seconds=rule.repeat_seconds,
    )
