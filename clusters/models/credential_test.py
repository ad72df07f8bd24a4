"""etcd credentials that a user entered, held until a worker has tested them."""

import uuid
from datetime import timedelta
from typing import ClassVar

from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy as _

from clusters.core.etcd.credentials import EtcdLogin
from clusters.models.cluster import Cluster
from clusters.models.credentials import LoginLostError, decrypt_login

# By then the request has stopped waiting for the result.
LIFETIME = timedelta(minutes=1)


class CredentialTestState(models.TextChoices):
    """The states of a credential test."""

    ASKED = "asked", _("requested")
    KEPT = "kept", _("saved")
    REFUSED = "refused", _("refused")


class LoginTrial(models.Model):
    """One credential test, deleted once the request has read its result.

    `problem` says why it failed.
    """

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
        """Return the credentials; LoginLostError if the secret key has changed."""
        found = decrypt_login(self.sealed_login)
        if found is None:
            raise LoginLostError
        return found

    def end(self, state: CredentialTestState, problem: object = None) -> bool:
        """Store the result; return False if the test was finished or abandoned."""
        pending = LoginTrial.objects.filter(pk=self.pk, state=CredentialTestState.ASKED)
        return pending.update(state=state, problem=problem or {}) > 0
