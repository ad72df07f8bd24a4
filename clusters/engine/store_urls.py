"""Resolve the URLs at which the panel itself reaches discovery stores."""

from clusters.core.discovery_config import DiscoveryConfig
from clusters.core.network.urls import origin_of, parse_url
from clusters.core.request import StoreCandidate
from clusters.drivers.base import NetworkDriver
from clusters.drivers.ssh import SshConnection


def resolve_store_url(candidate: StoreCandidate, driver: NetworkDriver | None) -> str:
    """Return the URL at which this process reaches a registered store.

    A panel inside a container connects to containers by name, not by published port.
    """
    address = parse_url(candidate.panel_url)
    if driver is None or address is None:
        return candidate.panel_url
    published = f"{address.host}:{address.port}"
    return f"http://{driver.endpoint(candidate.name, published)}"


def resolve_unregistered_store_url(
    discovery_config: DiscoveryConfig, network: str, driver: NetworkDriver | None
) -> str:
    """Return the URL of a store that is not registered with this panel.

    Members connect by container name; the panel uses that container's address.
    """
    url = parse_url(discovery_config.url)
    if url is None or driver is None or not network or "." in url.host:
        return origin_of(discovery_config.url)
    found = driver.address_of(network, url.host)
    return f"{url.scheme}://{found}:{url.port}" if found else url.origin


def container_tunnel(
    discovery_config: DiscoveryConfig, resolved: str, ssh: SshConnection | None
) -> str:
    """Return the socket that leads to an unregistered store on an SSH host, or "".

    Only the engine's machine reaches the address of a container.
    """
    given, url = parse_url(discovery_config.url), parse_url(resolved)
    if ssh is None or given is None or url is None or url.host == given.host:
        return ""
    return str(ssh.forward((url.host, url.port)))
