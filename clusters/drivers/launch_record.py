"""Reading a member's settings from the JSON record of its process or unit."""

from collections.abc import Mapping
from typing import Any

from clusters.core.hosts.instance_config import InstanceConfig


def parse_instance_config(launch: Mapping[str, Any]) -> InstanceConfig:
    flags = dict(flag.partition("=")[::2] for flag in launch["flags"])
    # While TLS is being enabled, there are two URLs that differ only in their scheme.
    client_url = flags["--listen-client-urls"].partition(",")[0]
    address, _, client_port = client_url.partition("://")[2].rpartition(":")
    return InstanceConfig(
        volume=launch["volume"],
        flags=tuple(launch["flags"]),
        bind_address=address,
        client_port=int(client_port),
        peer_port=int(flags["--listen-peer-urls"].rpartition(":")[2]),
        version=launch["version"],
    )
