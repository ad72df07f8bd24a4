"""The panel's credentials for a cluster with authentication enabled."""

from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdLogin:
    """An etcd user and password; the password is never printed.

    If it `is_generated`, the panel chose the password and nobody else knows it.
    """

    user: str
    password: str = field(repr=False)
    is_generated: bool = field(default=False, compare=False)
