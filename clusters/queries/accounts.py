"""Users and their roles."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from allauth.socialaccount.models import SocialAccount
from django.contrib.auth.models import User
from django.db.models import Count, Exists, OuterRef, QuerySet
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import NotFoundError
from clusters.core.text import say
from clusters.models import Cluster
from clusters.models.cluster import NOT_A_STORE
from clusters.models.roles import UserRole, role_of

ROLES: Mapping[str, tuple[Promise, Promise]] = {
    UserRole.VIEWER: (
        _("Viewer"),
        _(
            "Can view everything except secrets, and run checks and previews. Cannot "
            "make changes."
        ),
    ),
    UserRole.OPERATOR: (
        _("Operator"),
        _("Can create, change and delete clusters and discovery stores."),
    ),
    UserRole.SUPERUSER: (
        _("Admin"),
        _("Has all permissions and manages users."),
    ),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class UserRow:
    """One user. `role` is look, change or superuser.

    A suspended user is inactive only for lack of a group at the identity provider.
    """

    id: int
    name: str
    role: str
    is_active: bool
    is_suspended: bool
    has_password: bool
    last_login: datetime | None
    created_at: datetime
    token_count: int

    @property
    def is_enabled(self) -> bool:
        """Return whether no admin has disabled the user."""
        return self.is_active or self.is_suspended


def token_cluster_choices() -> list[str]:
    """Return the names of the clusters to which a token can be limited."""
    return list(Cluster.objects.filter(NOT_A_STORE).values_list("name", flat=True))


def user_list() -> tuple[UserRow, ...]:
    return tuple(map(_row, _rows().order_by("username")))


def user_row(user_id: int) -> UserRow:
    user = _rows().filter(pk=user_id).first()
    if user is None:
        raise NotFoundError(say("There is no such user."), code="no_such_user")
    return _row(user)


def user_named(name: str) -> UserRow:
    user = _rows().filter(username=name).first()
    if user is None:
        raise NotFoundError(
            say("There is no user named {name}.", name=name[:60]), code="no_such_user"
        )
    return _row(user)


def _rows() -> QuerySet[User]:
    rows = User.objects.select_related("restriction")
    suspended = SocialAccount.objects.filter(
        user=OuterRef("pk"), extra_data__suspended=True
    )
    return rows.annotate(
        token_count=Count("auth_token_set"), is_suspended=Exists(suspended)
    )


def _row(user: User) -> UserRow:
    return UserRow(
        id=user.pk,
        name=user.username,
        role=role_of(user),
        is_active=user.is_active,
        is_suspended=vars(user)["is_suspended"],
        has_password=user.has_usable_password(),
        last_login=user.last_login,
        created_at=user.date_joined,
        token_count=vars(user)["token_count"],
    )
