"""The panel's clients for the discovery store, service or DNS of one cluster."""

from collections.abc import Callable
from dataclasses import dataclass

from clusters.core.discovery.builder import discovery_url_path
from clusters.core.discovery_config import (
    ANONYMOUS_ACCESS,
    DiscoveryConfig,
    StoreAccess,
)
from clusters.core.request import StoreCandidate
from clusters.core.spec import BootstrapMode
from clusters.discovery.base import NameServers, Registry, TokenIssuer, WritableRegistry


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryContext:
    """The clients that discovery steps use. Each connects on first use.

    `store` opens a registry whose tokens the panel writes, `service` that of the public
    service. `candidate` is the store's definition, if this panel has one.
    """

    store: Callable[[DiscoveryConfig], WritableRegistry]
    service: Callable[[str], Registry]
    issuer: Callable[[str], TokenIssuer]
    name_servers: Callable[[tuple[str, ...]], NameServers]
    candidate: StoreCandidate | None = None
    access: StoreAccess = ANONYMOUS_ACCESS
    dns_image: str = ""
    old_dns_image: str = ""

    def registry(
        self, mode: BootstrapMode, discovery_config: DiscoveryConfig
    ) -> Registry:
        if mode == BootstrapMode.DISCOVERY_PUBLIC:
            return self.service(discovery_config.service)
        return self.store(discovery_config)


def get_registry_key(mode: BootstrapMode, discovery_config: DiscoveryConfig) -> str:
    """Return a token's key in its registry: the token (v3) or the URL's path."""
    if mode == BootstrapMode.DISCOVERY_V3:
        return discovery_config.token
    return discovery_url_path(discovery_config.url)
