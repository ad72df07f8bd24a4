"""The flags that tell a member how to find the others.

They are flags, never environment variables: an etcd that does not know an `ETCD_*`
variable only warns and starts alone, while an unknown flag stops it.
"""

from collections.abc import Mapping

from clusters.core.meeting import DiscoveryConfig, StoreAccess

# What `files` is asked for: paths, as the member sees them, of the texts of an access.
TLS_FILES = ("ca", "cert", "key")

_FILE_FLAGS = {
    "ca": "--discovery-cacert",
    "cert": "--discovery-cert",
    "key": "--discovery-key",
}


def v2_flags(discovery_config: DiscoveryConfig) -> tuple[str, ...]:
    """Of v2 discovery and the public service: the URL is the cluster's token too, so
    each member gets the same letters. A member that finds the cluster full exits.
    """
    return (f"--discovery={discovery_config.url}", "--discovery-fallback=exit")


def v3_flags(
    discovery_config: DiscoveryConfig, access: StoreAccess, files: Mapping[str, str]
) -> tuple[str, ...]:
    """Of v3 discovery. The token is the cluster's; endpoints may be written in any way.

    `files` has a path for each text of the access: "ca", "cert" and "key".
    """
    return (
        f"--discovery-token={discovery_config.token}",
        f"--discovery-endpoints={','.join(discovery_config.endpoints)}",
        *_tls_flags(discovery_config, access, files),
        *_credential_flags(access),
    )


def srv_flags(discovery_config: DiscoveryConfig, cluster_token: str) -> tuple[str, ...]:
    """Of SRV records: those of a domain, or of one service of several in it."""
    service = f"--discovery-srv-name={discovery_config.service_name}"
    return (
        f"--discovery-srv={discovery_config.domain}",
        *((service,) if discovery_config.service_name else ()),
        f"--initial-cluster-token={cluster_token}",
        "--initial-cluster-state=new",
    )


def proxy_flags(
    discovery_url: str = "", *, initial_cluster: str = ""
) -> tuple[str, ...]:
    """Of a v2 proxy, that finds the members under a token, or is told of them."""
    if discovery_url:
        return ("--proxy=on", f"--discovery={discovery_url}")
    return ("--proxy=on", f"--initial-cluster={initial_cluster}")


def _tls_flags(
    discovery_config: DiscoveryConfig, access: StoreAccess, files: Mapping[str, str]
) -> tuple[str, ...]:
    """Without a certificate of its own, a member speaks TLS only when it is told to."""
    if not any(url.startswith("https://") for url in discovery_config.endpoints):
        return ()
    contents = {"ca": access.ca, "cert": access.cert, "key": access.key}
    file_flags = [
        f"{_FILE_FLAGS[name]}={files[name]}" for name in TLS_FILES if contents[name]
    ]
    skip = ("--discovery-insecure-skip-tls-verify=true",) if access.skip_verify else ()
    return ("--discovery-insecure-transport=false", *file_flags, *skip)


def _credential_flags(access: StoreAccess) -> tuple[str, ...]:
    """etcd logs in only when it has both."""
    if not access.user:
        return ()
    return (
        f"--discovery-user={access.user}",
        f"--discovery-password={access.password}",
    )
