"""What the admin site lets a user do who may only look."""

from django.contrib.auth.models import AbstractBaseUser, AnonymousUser
from django.core.exceptions import PermissionDenied

from clusters.models.roles import is_viewer


class ViewerBackend:
    """Stands before Django's own backend and takes away all that changes something.

    Nobody logs in by it, and it has no users: it only answers for permissions.
    """

    def authenticate(self, request: object) -> None:
        """Takes no credentials, so that Django asks the next backend."""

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
