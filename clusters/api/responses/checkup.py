"""Response serializers for a cluster's check-up."""

from rest_framework.serializers import CharField, ListField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.findings import RemedyAnswer
from clusters.queries.checkup.report import CheckupItem, CheckupReport


@derived_from(CheckupItem, exclude=["severity_label", "link_label"])
class CheckupItemAnswer(Answer):
    """A risk that the check-up found."""

    code = described("Stable code of the rule.")
    severity = described("`info`, `warning` or `critical`.")
    finding = described("Code of the finding, as in a cluster's `findings`.")
    remedies = RemedyAnswer(many=True, help_text="The best is first.")
    fix = described("What to do.")
    commands = described("Commands or etcd flags.")
    link = described("Path of the panel's page for the fix, or empty.")
    fingerprint = described("Changes when the evidence changes materially.")


class PassedRuleAnswer(Answer):
    """A rule that found nothing."""

    code = CharField(help_text="Stable code of the rule.")
    topic = CharField()
    evidence = ListField(child=CharField(), help_text="Such as a drill's figures.")


class UncheckedRuleAnswer(PassedRuleAnswer):
    """A rule that lacks evidence."""

    reason = CharField()


@derived_from(CheckupReport)
class CheckupAnswer(Answer):
    """A cluster's check-up. Items are ordered by severity, the highest first."""

    items = CheckupItemAnswer(many=True)
    unchecked = UncheckedRuleAnswer(many=True)
    passed = PassedRuleAnswer(many=True)
    collected_at = described("When a worker last collected evidence.")
