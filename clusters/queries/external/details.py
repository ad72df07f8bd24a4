"""The connection to an external cluster, without its secrets."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from clusters.core.external.client_command import external_etcdctl
from clusters.models import Cluster
from clusters.models.secrets.credentials import LoginLostError


@dataclass(frozen=True, kw_only=True, slots=True)
class ExternalView:
    """The endpoints, and which credentials are stored.

    `via` names the SSH host of the tunnel. `are_credentials_lost` means that they
    cannot be decrypted, so the panel cannot tell which are stored.
    """

    endpoints: tuple[str, ...]
    via: str
    server_name: str
    allows_maintenance: bool
    allows_key_writes: bool = False
    user: str = ""
    has_ca: bool = False
    has_certificate: bool = False
    has_password: bool = False
    are_credentials_lost: bool = False
    metrics_urls: Mapping[str, str] = field(default_factory=dict, hash=False)

    @property
    def etcdctl(self) -> str:
        """Return etcdctl with the flags that these settings need."""
        return external_etcdctl(
            self.endpoints,
            has_ca=self.has_ca,
            has_certificate=self.has_certificate,
            user=self.user,
        )


def external_view(cluster: Cluster) -> ExternalView | None:
    """Return the connection of a cluster, or None if it is managed."""
    if cluster.is_managed:
        return None
    external = cluster.external
    view = ExternalView(
        endpoints=tuple(external.endpoints),
        metrics_urls=external.metrics_urls,
        via=external.via.name if external.via else "",
        server_name=external.server_name,
        allows_maintenance=external.allows_maintenance,
        allows_key_writes=external.allows_key_writes,
    )
    try:
        settings = external.to_settings()
    except LoginLostError:
        return replace(view, are_credentials_lost=True)
    return replace(
        view,
        user=settings.user,
        has_ca=bool(settings.ca),
        has_certificate=bool(settings.certificate),
        has_password=bool(settings.password),
    )
