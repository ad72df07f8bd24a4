"""Alerts, users' changes to their rules, and silences."""

import uuid
from typing import ClassVar

from django.db import models
from django.db.models import Q

from clusters.models.cluster import Cluster
from clusters.models.host import Host


class AlertState(models.TextChoices):
    """An alert is pending until its condition has lasted for the rule's hold time."""

    PENDING = "pending"
    FIRING = "firing"
    RESOLVED = "resolved"


class Alert(models.Model):
    """One occurrence of a problem. `key` identifies its cause within the rule.

    `cluster_names` outlives `clusters`. `cause` and `next_step` are stored messages.
    So is `finding`, as from an analysis; it may name keys, which those two never do.
    It `is_suppressed` while another alert or an operation accounts for the problem, and
    `is_recovering` while its condition does not hold but may return.
    """

    id = models.UUIDField(primary_key=True, default=uuid.uuid4, editable=False)
    rule = models.CharField(max_length=40)
    key = models.CharField(max_length=200)
    severity = models.CharField(max_length=10)
    state = models.CharField(max_length=10, choices=AlertState)
    subject = models.CharField(max_length=200)
    clusters = models.ManyToManyField(Cluster, related_name="alerts")
    cluster_names = models.JSONField(default=list)
    host = models.ForeignKey(
        Host, null=True, on_delete=models.SET_NULL, related_name="alerts"
    )
    cause = models.JSONField(default=dict)
    next_step = models.JSONField(default=dict)
    finding = models.JSONField(null=True)
    path = models.CharField(max_length=300)
    is_silenced = models.BooleanField(default=False)
    is_suppressed = models.BooleanField(default=False)
    is_recovering = models.BooleanField(default=False)
    # A core.alerts.lifecycle.Progress
    progress = models.JSONField(default=dict, editable=False)
    started_at = models.DateTimeField()
    fired_at = models.DateTimeField(null=True)
    notified_at = models.DateTimeField(null=True)
    resolved_at = models.DateTimeField(null=True)

    class Meta:
        indexes: ClassVar = [models.Index(fields=["state", "resolved_at"])]
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["rule", "key"],
                condition=Q(resolved_at=None),
                name="alert_active_once",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.rule} {self.subject}"


class AlertEvaluation(models.Model):
    """One row: the latest stored evaluation of the rules, a core.alerts.clock.Clock.

    Each write increments `version`, and requires the version that its writer read.
    Operations that failed before `first_evaluated_at` raise no alert.
    """

    id = models.PositiveSmallIntegerField(primary_key=True, default=1)
    version = models.PositiveBigIntegerField(default=0)
    first_evaluated_at = models.DateTimeField()
    evaluated_at = models.DateTimeField()
    # These are in seconds of evaluation time.
    elapsed = models.FloatField(default=0)
    resumed_at = models.FloatField(default=0)
    caught_up_at = models.FloatField(default=0)
    next_full_at = models.FloatField(default=0)

    class Meta:
        default_permissions = ()

    def __str__(self) -> str:
        return str(self.evaluated_at)


class AlertRuleOverride(models.Model):
    """The settings of a built-in rule that a user changed; null keeps the default."""

    rule = models.CharField(primary_key=True, max_length=40)
    is_enabled = models.BooleanField(default=True)
    threshold = models.FloatField(null=True)
    hold_seconds = models.PositiveIntegerField(null=True)
    repeat_seconds = models.PositiveIntegerField(null=True)

    def __str__(self) -> str:
        return self.rule


class Silence(models.Model):
    """Suppresses the notifications of matching alerts. An empty field matches all."""

    id = models.UUIDField(primary_key=True, default=uuid.uuid4, editable=False)
    rule = models.CharField(max_length=40, blank=True)
    cluster = models.ForeignKey(
        Cluster, null=True, on_delete=models.CASCADE, related_name="silences"
    )
    host = models.ForeignKey(
        Host, null=True, on_delete=models.CASCADE, related_name="silences"
    )
    comment = models.CharField(max_length=500, blank=True)
    created_by = models.CharField(max_length=150)
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField(db_index=True)

    def __str__(self) -> str:
        return str(self.id)
