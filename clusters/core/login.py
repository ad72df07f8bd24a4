"""The login of the panel to a cluster whose own authentication is on."""

from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdLogin:
    """A user of etcd itself; the password is never printed."""

    user: str
    password: str = field(repr=False)
