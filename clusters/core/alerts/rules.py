"""The built-in alert rules and their defaults."""

from dataclasses import dataclass
from enum import StrEnum

from clusters.core.text import Text, say
from clusters.core.tls.expiry import NOTICE_DAYS

_MINUTE, _HOUR, _DAY = 60, 3_600, 86_400
# The slow-disk rule's threshold for commits, as a share of that for fsync.
COMMIT_SHARE = 0.5


class RuleName(StrEnum):
    """The stable name of a rule in REST, commands and notifications."""

    NO_QUORUM = "no_quorum"
    WRITES_REFUSED = "writes_refused"
    DATA_AT_RISK = "data_at_risk"
    CLUSTER_UNREACHABLE = "cluster_unreachable"
    SOURCE_WRITTEN = "source_written"
    MEMBER_DOWN = "member_down"
    FEWER_VOTERS = "fewer_voters"
    HOST_DOWN = "host_down"
    NETWORK_PARTITION = "network_partition"
    QUOTA_NEARLY_FULL = "quota_nearly_full"
    QUOTA_FILLING_FAST = "quota_filling_fast"
    HOST_DISK_NEARLY_FULL = "host_disk_nearly_full"
    SLOW_DISK = "slow_disk"
    SLOW_PEER_LINK = "slow_peer_link"
    FREQUENT_ELECTIONS = "frequent_elections"
    MANY_WATCHERS = "many_watchers"
    BACKUP_OVERDUE = "backup_overdue"
    BACKUP_VERIFICATION_FAILED = "backup_verification_failed"
    DRILL_FAILED = "drill_failed"
    DRILL_OVERDUE = "drill_overdue"
    DESTINATION_FAILING = "destination_failing"
    CERTIFICATE_EXPIRING = "certificate_expiring"
    OPERATION_FAILED = "operation_failed"
    OPERATION_PAUSED = "operation_paused"
    PANEL_SUPERSEDED = "panel_superseded"
    AWAITING_TAKEOVER = "awaiting_takeover"
    BROKER_DOWN = "broker_down"
    DATABASE_DOWN = "database_down"
    WORKERS_DOWN = "workers_down"
    NEEDS_ATTENTION = "needs_attention"


class AlertSeverity(StrEnum):
    """Whether an alert needs a response now."""

    WARNING = "warning"
    CRITICAL = "critical"


class Unit(StrEnum):
    """The unit of a threshold."""

    PERCENT = "percent"
    MILLISECONDS = "milliseconds"
    HOURS = "hours"
    DAYS = "days"
    COUNT = "count"


@dataclass(frozen=True, slots=True)
class Threshold:
    """A rule's threshold, and the range in which users may set it."""

    value: float
    unit: Unit
    minimum: float
    maximum: float


@dataclass(frozen=True, kw_only=True, slots=True)
class Rule:
    """An alert fires once its condition has held for `hold_seconds`.

    While it fires, its notification is sent again every `repeat_seconds`.
    """

    name: RuleName
    title: Text
    severity: AlertSeverity
    hold_seconds: int
    repeat_seconds: int
    threshold: Threshold | None = None
    is_enabled: bool = True

    @property
    def limit(self) -> float:
        """Return the threshold's value, or 0 for a rule without one."""
        return self.threshold.value if self.threshold else 0


def _critical(name: RuleName, title: Text, hold: int) -> Rule:
    return Rule(
        name=name,
        title=title,
        severity=AlertSeverity.CRITICAL,
        hold_seconds=hold,
        repeat_seconds=_HOUR,
    )


def _warning(
    name: RuleName,
    title: Text,
    hold: int,
    threshold: Threshold | None = None,
    repeat: int = 4 * _HOUR,
) -> Rule:
    return Rule(
        name=name,
        title=title,
        severity=AlertSeverity.WARNING,
        hold_seconds=hold,
        repeat_seconds=repeat,
        threshold=threshold,
    )


_DEFAULTS = (
    _critical(RuleName.NO_QUORUM, say("No quorum"), 5),
    _critical(RuleName.WRITES_REFUSED, say("Writes refused"), 5),
    _critical(RuleName.DATA_AT_RISK, say("Data at risk"), 15),
    _critical(RuleName.CLUSTER_UNREACHABLE, say("Cluster unreachable"), 30),
    _critical(RuleName.SOURCE_WRITTEN, say("Source written after cut-over"), 0),
    _warning(RuleName.MEMBER_DOWN, say("Member down"), _MINUTE),
    _warning(RuleName.FEWER_VOTERS, say("Too few voters"), 5 * _MINUTE),
    _warning(RuleName.HOST_DOWN, say("Host down"), _MINUTE),
    _warning(RuleName.NETWORK_PARTITION, say("Network partition"), _MINUTE),
    _warning(
        RuleName.QUOTA_NEARLY_FULL,
        say("Quota nearly full"),
        _MINUTE,
        Threshold(80, Unit.PERCENT, 1, 100),
    ),
    _warning(
        RuleName.QUOTA_FILLING_FAST,
        say("Quota filling fast"),
        10 * _MINUTE,
        Threshold(4, Unit.HOURS, 1, 168),
    ),
    _warning(
        RuleName.HOST_DISK_NEARLY_FULL,
        say("Host disk nearly full"),
        5 * _MINUTE,
        Threshold(90, Unit.PERCENT, 1, 100),
    ),
    _warning(
        RuleName.SLOW_DISK,
        say("Slow disk"),
        10 * _MINUTE,
        Threshold(500, Unit.MILLISECONDS, 1, 8000),
    ),
    _warning(
        RuleName.SLOW_PEER_LINK,
        say("Slow peer link"),
        10 * _MINUTE,
        Threshold(150, Unit.MILLISECONDS, 1, 3000),
    ),
    _warning(
        RuleName.FREQUENT_ELECTIONS,
        say("Frequent elections"),
        5 * _MINUTE,
        Threshold(4, Unit.COUNT, 1, 1000),
    ),
    _warning(
        RuleName.MANY_WATCHERS,
        say("Many watchers"),
        5 * _MINUTE,
        Threshold(10_000, Unit.COUNT, 1, 10_000_000),
    ),
    _warning(RuleName.BACKUP_OVERDUE, say("Backup overdue"), 5 * _MINUTE),
    _warning(
        RuleName.BACKUP_VERIFICATION_FAILED, say("Backup failed verification"), _MINUTE
    ),
    _warning(RuleName.DRILL_FAILED, say("Recovery drill failed"), _MINUTE, repeat=_DAY),
    _warning(
        RuleName.DRILL_OVERDUE, say("Recovery drill overdue"), 5 * _MINUTE, repeat=_DAY
    ),
    _warning(RuleName.DESTINATION_FAILING, say("Destination failing"), 15 * _MINUTE),
    _warning(
        RuleName.CERTIFICATE_EXPIRING,
        say("Certificate expiring"),
        5 * _MINUTE,
        Threshold(NOTICE_DAYS, Unit.DAYS, 1, 365),
        repeat=_DAY,
    ),
    _warning(RuleName.OPERATION_FAILED, say("Operation failed"), 0, repeat=_DAY),
    _warning(RuleName.OPERATION_PAUSED, say("Operation left paused"), 30 * _MINUTE),
    _critical(RuleName.PANEL_SUPERSEDED, say("Panel superseded"), 0),
    _warning(RuleName.AWAITING_TAKEOVER, say("Panel awaits takeover"), 5 * _MINUTE),
    _warning(RuleName.BROKER_DOWN, say("Panel's broker down"), 0),
    _critical(RuleName.DATABASE_DOWN, say("Panel's database down"), 0),
    _critical(RuleName.WORKERS_DOWN, say("Panel's workers down"), 0),
    _warning(
        RuleName.NEEDS_ATTENTION, say("Needs attention"), 5 * _MINUTE, repeat=_DAY
    ),
)
RULES = {rule.name: rule for rule in _DEFAULTS}
