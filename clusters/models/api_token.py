"""API bearer tokens. Only their digests are stored."""

from datetime import timedelta

from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy as _
from knox.models import AbstractAuthToken

LAST_USED_INTERVAL = timedelta(minutes=1)


class ApiToken(AbstractAuthToken):  # type: ignore[misc]  # knox is untyped
    """One named token of a user."""

    name = models.CharField(_("name"), max_length=60)
    last_used = models.DateTimeField(_("last used"), null=True, editable=False)

    class Meta:
        verbose_name = _("API token")
        verbose_name_plural = _("API tokens")

    def __str__(self) -> str:
        return f"{self.name} ({self.user})"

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


# knox's fields have no translated verbose names.
_VERBOSE_NAMES = {"user": _("user"), "created": _("created"), "expiry": _("expires")}
for _field, _verbose_name in _VERBOSE_NAMES.items():
    ApiToken._meta.get_field(_field).verbose_name = _verbose_name  # noqa: SLF001 (public)
