"""User roles. A user may change anything unless a restriction is stored."""

from enum import StrEnum
from typing import ClassVar

from django.conf import settings as django_settings  # noqa: TID251 (the user model)
from django.contrib.auth.models import AbstractBaseUser, AnonymousUser
from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.models.api_token import ApiToken


class UserRole(StrEnum):
    """The roles of users. Each includes the rights of the previous ones."""

    VIEWER = "look"
    OPERATOR = "change"
    SUPERUSER = "superuser"


class Restriction(models.Model):
    """Marks a user as a viewer, who can see everything and change nothing."""

    user = models.OneToOneField(
        django_settings.AUTH_USER_MODEL,
        primary_key=True,
        on_delete=models.CASCADE,
        related_name="restriction",
        verbose_name=_("user"),
    )
    since = models.DateTimeField(_("since"), auto_now_add=True)

    class Meta:
        ordering: ClassVar = ["user"]
        verbose_name = _("restriction")
        verbose_name_plural = _("restrictions")

    def __str__(self) -> str:
        return str(self.user)


def is_viewer(user: AbstractBaseUser | AnonymousUser) -> bool:
    """Return whether a user is a viewer, with one query per request.

    A superuser is never restricted, so that one row cannot lock everyone out.
    """
    if user.pk is None or getattr(user, "is_superuser", False):
        return False
    return getattr(user, "restriction", None) is not None


def has_viewer_rights(
    user: AbstractBaseUser | AnonymousUser | None, token: ApiToken | None
) -> bool:
    """Return whether the user is a viewer or the request's API token is read-only."""
    if token is not None and token.read_only:
        return True
    return user is not None and is_viewer(user)


def role_of(user: AbstractBaseUser | AnonymousUser) -> UserRole:
    if getattr(user, "is_superuser", False):
        return UserRole.SUPERUSER
    return UserRole.VIEWER if is_viewer(user) else UserRole.OPERATOR
