"""API bearer tokens. Only their digests are stored."""

from datetime import timedelta

from django.conf import settings as django_settings  # noqa: TID251 (the user model)
from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy as _
from knox.models import AbstractAuthToken

from clusters.models.cluster import Cluster
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.operation import Operation

LAST_USED_INTERVAL = timedelta(minutes=1)
KEY_LENGTH = 15  # as in knox
# The panel learns only at a login that a single sign-on account has lost its groups.
PAUSE_AFTER = timedelta(days=30)


class ApiToken(AbstractAuthToken):  # type: ignore[misc]  # knox is untyped
    """One named token of a user. Its limits only ever reduce the user's rights."""

    name = models.CharField(_("name"), max_length=60)
    last_used = models.DateTimeField(_("last used"), null=True, editable=False)
    read_only = models.BooleanField(
        _("read-only"), default=False, db_default=False, editable=False
    )
    # Null means all clusters. The UUIDs of deleted clusters stay and match nothing.
    cluster_uuids = models.JSONField(null=True, editable=False)
    # The operations requested with this token, if it is limited to clusters
    operations = models.ManyToManyField(
        Operation, related_name="limited_tokens", editable=False
    )
    # From the restore of the panel until a local command confirms the token
    is_suspended = models.BooleanField(default=False, db_default=False, editable=False)
    # For a single sign-on account; each login postpones it.
    pauses_at = models.DateTimeField(null=True, editable=False)

    class Meta:
        verbose_name = _("API token")
        verbose_name_plural = _("API tokens")

    def __str__(self) -> str:
        return f"{self.name} ({self.user})"

    @property
    def is_limited(self) -> bool:
        return self.read_only or self.cluster_uuids is not None

    @property
    def is_expired(self) -> bool:
        return self.expiry is not None and self.expiry < timezone.now()

    @property
    def is_paused(self) -> bool:
        return self.pauses_at is not None and self.pauses_at <= timezone.now()

    @classmethod
    def find_valid(cls, digest: str) -> ApiToken | None:
        """Read a token again, and return it if a new request could still use it."""
        rows = cls.objects.select_related("user__restriction")
        token: ApiToken | None = rows.filter(pk=digest, user__is_active=True).first()
        if token is None or token.is_expired or token.is_suspended or token.is_paused:
            return None
        return token

    def load_scope(self) -> ClusterScope:
        """Return those of the token's clusters that exist now."""
        if self.cluster_uuids is None:
            return ALL_CLUSTERS
        existing = Cluster.objects.filter(pk__in=self.cluster_uuids)
        uuids = frozenset(map(str, existing.values_list("pk", flat=True)))
        return ClusterScope(uuids, self.pk)

    @property
    def was_noted(self) -> bool:
        """Return whether a use was recorded within the last minute."""
        used = self.last_used
        return used is not None and timezone.now() - used < LAST_USED_INTERVAL

    def note_use(self) -> None:
        """Update `last_used`, at most once a minute so that reads stay cheap."""
        now = timezone.now()
        if self.was_noted:
            return
        stale = models.Q(last_used=None) | models.Q(
            last_used__lte=now - LAST_USED_INTERVAL
        )
        ApiToken.objects.filter(stale, pk=self.pk).update(last_used=now)


class TokenOrigin(models.Model):
    """The token with which another one was made, by their keys.

    It outlives both, so that revoking a token reaches all its descendants, and so that
    a token can still be revoked after a successor has replaced it.
    """

    key = models.CharField(max_length=KEY_LENGTH, primary_key=True)
    # That of the token `key`, which no descendant outlasts
    expiry = models.DateTimeField()
    made_with = models.CharField(max_length=KEY_LENGTH)
    # The user and the name of the token `made_with`
    maker = models.ForeignKey(
        django_settings.AUTH_USER_MODEL, on_delete=models.CASCADE, related_name="+"
    )
    maker_name = models.CharField(max_length=60)

    class Meta:
        default_permissions = ()
        verbose_name = _("origin of an API token")
        verbose_name_plural = _("origins of API tokens")

    def __str__(self) -> str:
        return self.key


# knox's fields have no translated verbose names.
_VERBOSE_NAMES = {"user": _("user"), "created": _("created"), "expiry": _("expires")}
for _field, _verbose_name in _VERBOSE_NAMES.items():
    ApiToken._meta.get_field(_field).verbose_name = _verbose_name  # noqa: SLF001 (public)
