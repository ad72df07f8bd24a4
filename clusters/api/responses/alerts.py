"""Response serializers for alerts, their rules and silences."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    FloatField,
    IntegerField,
    ListField,
    UUIDField,
)

from clusters.api.responses.base import Answer


class AlertAnswer(Answer):
    """One occurrence of a problem."""

    id = UUIDField()
    rule = CharField(help_text="Stable name of the rule.")
    title = CharField()
    severity = CharField(help_text="`warning` or `critical`.")
    state = CharField(help_text="`pending`, `firing` or `resolved`.")
    is_silenced = BooleanField()
    is_suppressed = BooleanField(
        help_text="Another alert or an operation accounts for the problem."
    )
    is_recovering = BooleanField(
        help_text="The condition has ended; the alert resolves unless it returns."
    )
    subject = CharField(help_text="The cluster, host or destination.")
    clusters = ListField(child=CharField(), help_text="The affected clusters.")
    host = CharField(help_text="The affected host, or empty.")
    cause = CharField()
    next_step = CharField()
    path = CharField(help_text="Path of the panel's page that shows the problem.")
    started_at = DateTimeField(help_text="When the condition was first seen.")
    fired_at = DateTimeField(allow_null=True)
    notified_at = DateTimeField(allow_null=True)
    resolved_at = DateTimeField(allow_null=True)


class AlertRuleDefaultsAnswer(Answer):
    """The built-in settings of a rule."""

    threshold = FloatField(allow_null=True)
    hold_seconds = IntegerField()
    repeat_seconds = IntegerField()


class AlertRuleAnswer(Answer):
    """A built-in rule with its settings in effect."""

    name = CharField()
    title = CharField()
    description = CharField()
    severity = CharField(help_text="`warning` or `critical`.")
    enabled = BooleanField()
    threshold = FloatField(allow_null=True, help_text="Null if the rule has none.")
    unit = CharField(
        allow_null=True,
        help_text="`percent`, `milliseconds`, `hours`, `days` or `count`.",
    )
    threshold_minimum = FloatField(allow_null=True)
    threshold_maximum = FloatField(allow_null=True)
    hold_seconds = IntegerField()
    repeat_seconds = IntegerField()
    is_default = BooleanField()
    defaults = AlertRuleDefaultsAnswer()


class SilenceAnswer(Answer):
    """A silence. An empty rule, cluster or host matches every one."""

    id = UUIDField()
    state = CharField(help_text="`scheduled`, `active` or `expired`.")
    rule = CharField()
    cluster = CharField()
    host = CharField()
    comment = CharField()
    created_by = CharField()
    starts_at = DateTimeField()
    ends_at = DateTimeField()
