"""The panel's credentials for a cluster with authentication enabled."""

from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdLogin:
    """An etcd user and password; the password is never printed."""

    user: str
    password: str = field(repr=False)
