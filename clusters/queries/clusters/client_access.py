"""What a client needs to reach a cluster, without any credentials."""

import re
from dataclasses import dataclass

from clusters.core.text import say
from clusters.models.credentials import LoginLostError
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import ca_bundle

_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientAccess:
    """The client URLs of a cluster, and the CA certificates that verify them.

    `needs_certificate` means that clients need one from the panel's CA. `note` says
    where the endpoints work, if only on certain machines.
    """

    endpoints: tuple[str, ...]
    version: str
    ca: str
    needs_certificate: bool
    note: str


def client_access(name: str) -> ClientAccess:
    page = cluster_page(name)
    endpoints = page.client_endpoints
    has_tls = any(endpoint.scheme == "https" for endpoint in endpoints)
    read_ca = ca_bundle if page.is_managed else _external_ca
    return ClientAccess(
        endpoints=tuple(endpoint.url for endpoint in endpoints),
        version=page.version,
        ca=read_ca(name) if has_tls else "",
        needs_certificate=has_tls and page.is_managed,
        note=_describe_location(page),
    )


def _external_ca(name: str) -> str:
    """Return only the certificates of the stored CA file, which may also hold a key."""
    try:
        stored = find_cluster(name).external.to_settings().ca
    except LoginLostError:
        return ""
    return "".join(f"{block}\n" for block in _CERTIFICATE.findall(stored))


def _describe_location(page: ClusterPage) -> str:
    hosts = page.external.via if page.external else ", ".join(page.loopback_hosts)
    if not hosts:
        return ""
    text = say(
        "The panel reaches these endpoints through {hosts}. From another machine, "
        "forward a port with ssh -L and pass --endpoints.",
        hosts=hosts,
    )
    return translate(text)
