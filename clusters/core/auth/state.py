"""The authentication state of a cluster, as etcd reports it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

from clusters.core.auth.permissions import FULL_ACCESS, Permission

# The name of both the user and the role that etcd requires for authentication.
ROOT = "root"
# The user that the panel creates for itself on a cluster without TLS.
PANEL_USER = "etcdpanel"
# The role of the users that are created for existing client certificates.
ALL_KEYS_ROLE = "all-keys"


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthState:
    """Whether authentication is on, each user's roles and each role's permissions."""

    enabled: bool = False
    users: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    roles: Mapping[str, tuple[Permission, ...]] = field(default_factory=dict)

    def has_access(self, user: str) -> bool:
        """Return whether the user exists and may read or write any key."""
        roles = self.users.get(user, ())
        return any(role == ROOT or self.roles.get(role) for role in roles)

    def has_role(self, role: str) -> bool:
        """Return whether the role can be granted; root need not exist for that."""
        return role == ROOT or role in self.roles

    def permissions_of(self, user: str) -> tuple[Permission, ...]:
        roles = self.users.get(user, ())
        if ROOT in roles:
            return (FULL_ACCESS,)
        return tuple(each for role in roles for each in self.roles.get(role, ()))

    def as_json(self) -> dict[str, Any]:
        """Return lists of pairs: PostgreSQL does not keep the order of keys."""
        return {
            "enabled": self.enabled,
            "users": [[name, list(roles)] for name, roles in self.users.items()],
            "roles": [
                [name, [permission.as_json() for permission in permissions]]
                for name, permissions in self.roles.items()
            ],
        }

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            enabled=stored["enabled"],
            users={name: tuple(roles) for name, roles in stored["users"]},
            roles={
                name: tuple(map(Permission.from_json, permissions))
                for name, permissions in stored["roles"]
            },
        )
