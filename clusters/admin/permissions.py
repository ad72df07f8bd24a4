"""Restrict viewers to view permissions in the admin site."""

from django.contrib.auth.models import AbstractBaseUser, AnonymousUser
from django.core.exceptions import PermissionDenied

from clusters.models.roles import is_viewer


class ViewerBackend:
    """Auth backend that denies viewers every permission except `view_*`.

    It runs before Django's own backend, authenticates nobody and has no users.
    """

    def authenticate(self, request: object) -> None:
        """Accept no credentials, so that Django tries the next backend."""

    def has_perm(
        self,
        user: AbstractBaseUser | AnonymousUser,
        permission: str,
        row: object | None = None,
    ) -> bool:
        _, _, codename = permission.partition(".")
        if not codename.startswith("view_") and is_viewer(user):
            raise PermissionDenied
        return False
