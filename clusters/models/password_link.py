"""The one password link of a user that works."""

from django.conf import settings as django_settings  # noqa: TID251 (the user model)
from django.contrib.auth.tokens import PasswordResetTokenGenerator
from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.models.api_token import KEY_LENGTH


class PasswordLink(models.Model):
    """Django signs the link with `salt`, so it ends if this row changes or is deleted.

    Without the secret key, the row does not reveal the link.
    """

    user = models.OneToOneField(
        django_settings.AUTH_USER_MODEL,
        primary_key=True,
        on_delete=models.CASCADE,
        related_name="+",
    )
    salt = models.CharField(max_length=32, blank=True)
    issued_at = models.DateTimeField(auto_now=True)
    # The admin who has seen the link, and the key of their API token, if they used one
    issuer = models.ForeignKey(
        django_settings.AUTH_USER_MODEL,
        null=True,
        on_delete=models.CASCADE,
        related_name="+",
    )
    made_with = models.CharField(max_length=KEY_LENGTH, blank=True)

    class Meta:
        default_permissions = ()
        verbose_name = _("password link")
        verbose_name_plural = _("password links")

    def __str__(self) -> str:
        return str(self.user)

    @property
    def generator(self) -> PasswordResetTokenGenerator:
        """Return what makes and checks the secret part of the link."""
        generator = PasswordResetTokenGenerator()
        generator.key_salt += self.salt
        return generator
