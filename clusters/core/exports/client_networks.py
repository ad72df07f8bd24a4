"""Compose snippets that connect client services to an imported cluster."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

# Compose's name for the network of services that specify none.
DEFAULT = "default"
_OTHER_KEY = "etcd-cluster"


def join_network_snippet(
    network: str, apps: Mapping[str, Sequence[str]], taken: Collection[str] = ()
) -> dict[str, Any]:
    """Return the snippet that adds the services to the cluster's network.

    `apps` maps each service to the keys of its current networks. `taken` are all
    network keys in the file, which may refer to other networks.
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
    """Return the snippet that puts the services on the host's network."""
    return {"services": {app: {"network_mode": "host"} for app in apps}}
