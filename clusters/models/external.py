"""The connection to a cluster that the panel did not create."""

from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.core.external.expected_size import ExpectedSize
from clusters.core.external.members import ExternalMember
from clusters.core.external.settings import SECRET_FIELDS, ConnectionSettings
from clusters.models.host import Host
from clusters.models.secrets.credentials import LoginLostError
from clusters.models.secrets.encryption import (
    DecryptionError,
    decrypt_fields,
    encrypt_fields,
)


class ExternalCluster(models.Model):
    """The endpoints, credentials and last known members of an external cluster.

    Such a cluster has no `Member` rows, because the panel does not decide its members.
    """

    cluster = models.OneToOneField(
        "Cluster", primary_key=True, on_delete=models.CASCADE, related_name="external"
    )
    endpoints = models.JSONField(_("endpoints"), default=list)
    # By endpoint
    metrics_urls = models.JSONField(
        _("metrics URLs"), default=dict, db_default={}, blank=True
    )
    # The SECRET_FIELDS of ConnectionSettings
    encrypted_credentials = models.TextField(default="", editable=False)
    via = models.ForeignKey(
        Host,
        null=True,
        blank=True,
        on_delete=models.PROTECT,
        related_name="tunneled_clusters",
        verbose_name=_("SSH host"),
    )
    server_name = models.CharField(_("server name"), max_length=253, blank=True)
    allows_maintenance = models.BooleanField(_("maintenance allowed"), default=False)
    allows_key_writes = models.BooleanField(_("writing keys allowed"), default=False)
    # core.external.members.ExternalMember entries
    listed_members = models.JSONField(default=list, editable=False)
    # A core.external.expected_size.ExpectedSize
    size_record = models.JSONField(default=dict, db_default={}, editable=False)

    class Meta:
        verbose_name = _("external cluster")
        verbose_name_plural = _("external clusters")

    def __str__(self) -> str:
        return str(self.cluster)

    @property
    def members(self) -> tuple[ExternalMember, ...]:
        return tuple(map(ExternalMember.from_json, self.listed_members))

    @property
    def expected(self) -> ExpectedSize:
        """Until a check stores one, the size is that of the last known members."""
        voters = sum(bool(one.name) and not one.is_learner for one in self.members)
        return ExpectedSize.from_json(self.size_record or {"size": voters})

    def to_settings(self) -> ConnectionSettings:
        """Return the settings; LoginLostError if the secret key has changed."""
        try:
            secrets = decrypt_fields(self.encrypted_credentials)
        except DecryptionError as error:
            raise LoginLostError from error
        return ConnectionSettings(
            endpoints=tuple(self.endpoints),
            via=self.via.name if self.via else "",
            server_name=self.server_name,
            metrics_urls=self.metrics_urls,
            **secrets,
        )

    def set_settings(self, settings: ConnectionSettings) -> None:
        """Copy the settings without saving."""
        self.endpoints = list(settings.endpoints)
        self.metrics_urls = dict(settings.metrics_urls)
        self.via = Host.objects.get(name=settings.via) if settings.via else None
        self.server_name = settings.server_name
        self.encrypted_credentials = encrypt_fields(
            {name: getattr(settings, name) for name in SECRET_FIELDS}
        )
