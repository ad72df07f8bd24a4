"""What a user may do: all that there is, unless a restriction is stored."""

from enum import StrEnum
from typing import ClassVar

from django.conf import settings as django_settings  # noqa: TID251 (the user model)
from django.contrib.auth.models import AbstractBaseUser, AnonymousUser
from django.db import models
from django.utils.translation import gettext_lazy as _


class UserRole(StrEnum):
    """Each role may do what those before it may."""

    VIEWER = "look"
    OPERATOR = "change"
    SUPERUSER = "superuser"


class Restriction(models.Model):
    """One user who may look at everything and change nothing."""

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
    """Whether a user may look and no more; asked of the database once a request.

    A superuser is never restricted, so that nobody can be locked out by one row.
    """
    if user.pk is None or getattr(user, "is_superuser", False):
        return False
    return getattr(user, "restriction", None) is not None


def role_of(user: AbstractBaseUser | AnonymousUser) -> UserRole:
    if getattr(user, "is_superuser", False):
        return UserRole.SUPERUSER
    return UserRole.VIEWER if is_viewer(user) else UserRole.OPERATOR
