"""Response serializers for alerts, their rules and silences."""

from rest_framework.serializers import FloatField, IntegerField, UUIDField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.alerts.listing import AlertRow
from clusters.queries.alerts.rule_rows import RuleRow
from clusters.queries.alerts.silences import SilenceRow


@derived_from(AlertRow)
class AlertAnswer(Answer):
    """One occurrence of a problem."""

    id = UUIDField()
    rule = described("Stable name of the rule.")
    severity = described("`warning` or `critical`.")
    state = described("`pending`, `firing` or `resolved`.")
    is_suppressed = described("Another alert or an operation accounts for the problem.")
    is_recovering = described(
        "The condition has ended; the alert resolves unless it returns."
    )
    subject = described("The cluster, host or destination.")
    clusters = described("The affected clusters.")
    host = described("The affected host, or empty.")
    finding = described("What an analysis found, which may name keys; or empty.")
    analysis_path = described("Path of the page with the analysis, or empty.")
    path = described("Path of the panel's page that shows the problem.")
    started_at = described("When the condition was first seen.")


class AlertRuleDefaultsAnswer(Answer):
    """The built-in settings of a rule."""

    threshold = FloatField(allow_null=True)
    hold_seconds = IntegerField()
    repeat_seconds = IntegerField()


@derived_from(RuleRow)
class AlertRuleAnswer(Answer):
    """A built-in rule with its settings in effect."""

    severity = described("`warning` or `critical`.")
    threshold = described("Null if the rule has none.")
    unit = described("`percent`, `milliseconds`, `hours`, `days` or `count`.")
    defaults = AlertRuleDefaultsAnswer()


@derived_from(SilenceRow, exclude=["rule_title"])
class SilenceAnswer(Answer):
    """A silence. An empty rule, cluster or host matches every one."""

    id = UUIDField()
    state = described("`scheduled`, `active` or `expired`.")
