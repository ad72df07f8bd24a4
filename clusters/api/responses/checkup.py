"""Response serializers for a cluster's check-up."""

from rest_framework.serializers import BooleanField, CharField, DateTimeField, ListField

from clusters.api.responses.base import Answer


class CheckupItemAnswer(Answer):
    """A risk that the check-up found."""

    code = CharField(help_text="Stable code of the rule.")
    severity = CharField(help_text="`info`, `warning` or `critical`.")
    title = CharField()
    evidence = ListField(child=CharField())
    sources = ListField(child=CharField())
    fix = CharField(help_text="What to do.")
    commands = ListField(child=CharField(), help_text="Commands or etcd flags.")
    link = CharField(help_text="Path of the panel's page for the fix, or empty.")
    fingerprint = CharField(help_text="Changes when the evidence changes materially.")
    is_dismissed = BooleanField()
    dismissed_by = CharField()
    dismissed_at = DateTimeField(allow_null=True)


class PassedRuleAnswer(Answer):
    """A rule that found nothing."""

    code = CharField(help_text="Stable code of the rule.")
    topic = CharField()


class UncheckedRuleAnswer(PassedRuleAnswer):
    """A rule that lacks evidence."""

    reason = CharField()


class CheckupAnswer(Answer):
    """A cluster's check-up. Items are ordered by severity, the highest first."""

    items = CheckupItemAnswer(many=True)
    unchecked = UncheckedRuleAnswer(many=True)
    passed = PassedRuleAnswer(many=True)
    collected_at = DateTimeField(
        allow_null=True, help_text="When a worker last collected evidence."
    )
