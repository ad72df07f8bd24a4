"""The lines that connect services of a Compose file to a cluster that is no longer in
it."""

from collections.abc import Collection, Mapping, Sequence
from ipaddress import ip_address
from typing import Any

from clusters.core.spec import ClusterSpec

# What Compose calls the network of services that name none.
DEFAULT = "default"
_OTHER_KEY = "etcd-cluster"


def join_network_snippet(
    network: str, apps: Mapping[str, Sequence[str]], taken: Collection[str] = ()
) -> dict[str, Any]:
    """Join the cluster's network.

    `apps` has the keys of the networks that each service is on already; `taken` are
    all keys of networks in its file, for one may stand for another network there.
    """
    key = network if network not in taken else _OTHER_KEY
    named = {} if key == network else {"name": network}
    return {
        "services": {
            app: {"networks": list(dict.fromkeys([*(keys or [DEFAULT]), key]))}
            for app, keys in apps.items()
        },
        "networks": {key: {"external": True, **named}},
    }


def host_network_snippet(apps: Collection[str]) -> dict[str, Any]:
    """Have the network of their machine."""
    return {"services": {app: {"network_mode": "host"} for app in apps}}


def needs_host_network(spec: ClusterSpec) -> bool:
    """Whether processes listen where a container finds only itself."""
    addresses = (ip_address(spec.dial_address(member)) for member in spec.members)
    return not spec.capabilities.networks and any(a.is_loopback for a in addresses)
