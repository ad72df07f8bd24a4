"""The credentials with which the panel connects to a host."""

from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.etcd.access import Trust


class Authentication(StrEnum):
    """The source of a host's credentials."""

    # The worker's Docker and SSH configuration: built-in hosts, and the admin site's.
    ENVIRONMENT = ""
    # None are needed: processes, a local socket or a loopback port.
    NONE = "none"
    PANEL_KEY = "panel_key"
    OWN_KEY = "own_key"
    TLS = "tls"


@dataclass(frozen=True, kw_only=True, slots=True)
class SshAccess:
    """An SSH login. `address` and `jump_host` have the form ssh://USER@HOST[:PORT].

    `private_key` is an unencrypted key, used for both servers. `host_key` and
    `jump_host_key` are pinned SHA256 fingerprints, empty before the first contact.
    """

    address: str
    private_key: str = field(repr=False)
    host_key: str = ""
    jump_host: str = ""
    jump_host_key: str = ""


# None if the host stores no credentials.
HostAccess = SshAccess | Trust | None
