"""The endpoints at which this worker reaches the members of a managed cluster."""

from contextlib import suppress
from dataclasses import replace

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Credentials, MemberAccess
from clusters.core.spec import CLIENT_PORT, PEER_PORT, ClusterSpec, MemberSpec
from clusters.drivers.base import Driver, networks_of


def member_access(
    spec: ClusterSpec, member: MemberSpec, driver: Driver, credentials: Credentials
) -> MemberAccess:
    """Return the member's published ports, or its container's from another container.

    The published ports are also used while the host is unreachable: members keep
    serving without their Docker engine.
    """
    client, peer = spec.published_client(member), spec.published_peer(member)
    address = client.address
    if spec.capabilities.networks:
        with suppress(BackendError):
            address = networks_of(driver).endpoint(spec.instance(member), address)
    if address != client.address:
        host = address.rpartition(":")[0]
        client = replace(client, host=host, port=CLIENT_PORT)
        peer = replace(peer, host=host, port=PEER_PORT)
    return MemberAccess(client=client, peer=peer, credentials=credentials)
