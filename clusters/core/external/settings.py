"""The settings with which the panel connects to an external cluster."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from clusters.core.etcd.access import Credentials, Trust
from clusters.core.etcd.credentials import EtcdLogin

SECRET_FIELDS = ("ca", "certificate", "key", "user", "password")


@dataclass(frozen=True, kw_only=True, slots=True)
class ConnectionSettings:
    """Validated endpoints and credentials.

    `endpoints` are URLs of the form SCHEME://HOST:PORT that the user gave or confirmed;
    the panel dials no others. `ca`, `certificate` and `key` are PEM texts. `via` names
    the SSH host to tunnel through. `server_name` is the name expected in the members'
    certificates, if not the dialed host. `metrics_urls` has, by endpoint, the URL at
    which the user says that its member serves /metrics.
    """

    endpoints: tuple[str, ...]
    ca: str = ""
    certificate: str = ""
    key: str = field(default="", repr=False)
    user: str = ""
    password: str = field(default="", repr=False)
    via: str = ""
    server_name: str = ""
    metrics_urls: Mapping[str, str] = field(default_factory=dict, hash=False)

    @property
    def credentials(self) -> Credentials:
        """Return the credentials; without a CA, https uses the system's CAs."""
        trust = Trust(
            roots=self.ca, cert=self.certificate, key=self.key, name=self.server_name
        )
        login = EtcdLogin(user=self.user, password=self.password) if self.user else None
        return Credentials(login=login, trust=trust)
