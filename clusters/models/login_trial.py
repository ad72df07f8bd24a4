"""A login that somebody has typed, until a worker has tried it."""

import uuid
from datetime import timedelta
from typing import ClassVar

from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy as _

from clusters.core.login import EtcdLogin
from clusters.models.cluster import Cluster
from clusters.models.cluster_login import LoginLostError, decrypt_login

# Whoever asked has gone by then, and took no answer.
LIFETIME = timedelta(minutes=1)


class CredentialTestState(models.TextChoices):
    """The life of a trial."""

    ASKED = "asked", _("requested")
    KEPT = "kept", _("saved")
    REFUSED = "refused", _("refused")


class LoginTrial(models.Model):
    """It goes as soon as whoever asked knows the answer; `problem` says why not."""

    id = models.UUIDField(_("ID"), primary_key=True, default=uuid.uuid4, editable=False)
    cluster = models.ForeignKey(Cluster, on_delete=models.CASCADE, related_name="+")
    sealed_login = models.TextField(editable=False)
    state = models.CharField(
        _("state"),
        max_length=10,
        choices=CredentialTestState.choices,
        default=CredentialTestState.ASKED,
    )
    problem = models.JSONField(default=dict)
    created_at = models.DateTimeField(_("requested at"), default=timezone.now)

    class Meta:
        ordering: ClassVar = ["created_at"]
        verbose_name = _("credentials test")
        verbose_name_plural = _("credentials tests")

    def __str__(self) -> str:
        return f"{self.id}: {self.state}"

    @property
    def login(self) -> EtcdLogin:
        """LoginLostError when the key that sealed it is not known any more."""
        found = decrypt_login(self.sealed_login)
        if found is None:
            raise LoginLostError
        return found

    def end(self, state: CredentialTestState, problem: object = None) -> bool:
        """False when it was ended before, or nobody waits for it any more."""
        pending = LoginTrial.objects.filter(pk=self.pk, state=CredentialTestState.ASKED)
        return pending.update(state=state, problem=problem or {}) > 0
