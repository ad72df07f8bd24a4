"""State of the fake engine, and its network, image and address calls."""

import hashlib
import ipaddress
import secrets
from typing import Any

from tests.drivers.fake.objects import FakeEngineError, Instance, Network, Volume
from tests.drivers.fake.paths import Paths

DISK_FREE = 50 * 1024**3
PRELOADED_IMAGES = (
    *(f"quay.io/coreos/etcd:v{v}" for v in ("3.5.36", "3.6.17", "3.7.4")),
    "coredns/coredns:1.15.0",
)


class NetworkLayer:
    """The engine's objects and their network attachments."""

    def __init__(self) -> None:
        self.images = dict.fromkeys(PRELOADED_IMAGES, "")
        self.networks: dict[str, Network] = {}
        self.volumes: dict[str, Volume] = {}
        self.instances: dict[str, Instance] = {}
        self.ports: dict[int, str] = {}  # held by others
        self.paths = Paths()
        self.powered_off: dict[str, list[Instance]] = {}  # by machine address
        self.pullable: tuple[str, ...] = ()
        self.disk_free = DISK_FREE
        self.clock_ahead = 0.0
        self.form_seconds = 0.0
        self.join_state_at_first = ""
        self.deaths: dict[str, dict[str, Any]] = {}  # by member, for its next starts
        self.panel_networks: set[str] | None = None  # None: not in a container

    # Queries

    def find_image(self, reference: str) -> dict[str, str] | None:
        if reference not in self.images:
            return None
        digest = f"sha256:{hashlib.sha256(reference.encode()).hexdigest()}"
        pinned = f"{reference.rpartition(':')[0]}@{digest}"
        return {"id": digest, "reference": reference, "pinned": pinned}

    def find_network(self, name: str) -> dict[str, Any] | None:
        network = self.networks.get(name)
        if network is None:
            return None
        return {"id": network.id, "name": name, "labels": network.labels}

    def subnets(self) -> list[str]:
        return [network.subnet for network in self.networks.values()]

    def network_subnet(self, name: str) -> str:
        return self.networks[name].subnet if name in self.networks else ""

    def names_on_network(self, network: str) -> dict[str, str]:
        there = self.instances.values()
        names = {name: i.name for i in there for name in i.names_on(network)}
        known = self.networks.get(network)
        return names | (known.foreign_aliases if known else {})

    def address_of(self, network: str, name: str) -> str:
        if network not in self.networks:
            return ""
        there = [i for i in self.instances.values() if i.state == "running"]
        found = (i for i in there if name in i.names_on(network))
        return next((self.address_on(network, i) for i in found), "")

    def is_inside(self, network: str) -> bool | None:
        return None if self.panel_networks is None else network in self.panel_networks

    def joined_networks(self) -> list[str] | None:
        return None if self.panel_networks is None else sorted(self.panel_networks)

    # Changes

    def create_network(
        self, name: str, labels: dict[str, str], subnet: str = ""
    ) -> None:
        if name in self.networks:
            raise name_taken_error(name)
        new = Network(secrets.token_hex(32), name, labels, is_chosen=bool(subnet))
        new.subnet = self._checked(subnet) if subnet else self._free_subnet()
        self.networks[name] = new

    def remove_network(self, network_id: str, host: str = "") -> None:
        """All fake hosts share one network; keep it while another host uses it."""
        network = next((n for n in self.networks.values() if n.id == network_id), None)
        if network is None:
            return
        attached = [i for i in self.instances.values() if network.name in i.networks]
        attached = [i for i in attached if i.member or i.state == "running"]
        users = [i.name for i in attached if i.host in {"", host}]
        users += network.foreign_aliases.values()
        if users or self.is_inside(network.name):
            raise FakeEngineError(
                "network_in_use", f"{network.name} has active endpoints"
            )
        if not attached:
            del self.networks[network.name]

    def join_network(self, network: str) -> None:
        if self.panel_networks is not None:
            self.panel_networks.add(network)

    def leave_network(self, network: str) -> None:
        if self.panel_networks is not None:
            self.panel_networks.discard(network)

    def connect_instance(
        self, instance_id: str, network: str, aliases: list[str]
    ) -> None:
        instance = self.wanted(instance_id)
        self.check_network(network)
        if network not in instance.networks:
            instance.others[network] = list(aliases)
        elif missing := set(aliases) - set(instance.names_on(network)):
            message = f"{instance.name} is on {network}, but not as {sorted(missing)}"
            raise FakeEngineError("alias_missing", message)

    def disconnect_instance(self, instance_id: str, network: str) -> None:
        instance = self.by_id(instance_id)
        if instance is None:
            return
        instance.others.pop(network, None)
        if instance.network == network:
            instance.network = ""

    # Helpers for other calls

    def by_id(self, instance_id: str) -> Instance | None:
        found = (i for i in self.instances.values() if i.id == instance_id)
        return next(found, None)

    def wanted(self, instance_id: str) -> Instance:
        instance = self.by_id(instance_id)
        if instance is None:
            raise FakeEngineError(
                "instance_missing", f"no such container: {instance_id}"
            )
        return instance

    def check_network(self, name: str) -> None:
        if name not in self.networks:
            raise FakeEngineError("network_missing", f"network {name} not found")

    def check_image_and_network(self, config: dict[str, Any]) -> None:
        """Raise unless the image and network of a new container exist."""
        self.check_network(config["network"])
        seen = [self.find_image(reference) for reference in self.images]
        known = {s[key] for s in seen if s for key in ("id", "reference", "pinned")}
        if config["image"] not in known:
            raise FakeEngineError(
                "image_not_found", f"no such image: {config['image']}"
            )

    def check_address(self, instance: Instance) -> None:
        """Raise unless the fixed address is free and within an explicit subnet."""
        network = self.networks.get(instance.network)
        if not instance.address or network is None:
            return
        subnet = ipaddress.ip_network(network.subnet)
        is_inside = ipaddress.ip_address(instance.address) in subnet
        if not (network.is_chosen and is_inside):
            message = f"no configured subnet contains IP address {instance.address}"
            raise FakeEngineError("address_not_on_network", message)
        for other in self.instances.values():
            same = other.network == network.name and other.address == instance.address
            if same and other is not instance and other.state == "running":
                raise FakeEngineError("address_taken", "Address already in use")

    def address_on(self, network: str, instance: Instance) -> str:
        if network == instance.network and instance.address:
            return instance.address
        index = list(self.instances).index(instance.name) + 128
        return str(ipaddress.ip_network(self.networks[network].subnet)[index])

    def _checked(self, subnet: str) -> str:
        try:
            wanted = ipaddress.ip_network(subnet)
        except ValueError as error:
            raise FakeEngineError("subnet_invalid", str(error)) from error
        if any(wanted.overlaps(ipaddress.ip_network(s)) for s in self.subnets()):
            raise FakeEngineError("subnet_taken", "Pool overlaps with other one")
        return subnet

    def _free_subnet(self) -> str:
        others = set(self.subnets())
        pools = (f"172.{one}.{two}.0/24" for one in range(18, 32) for two in range(256))
        return next(pool for pool in pools if pool not in others)


def name_taken_error(name: str) -> FakeEngineError:
    return FakeEngineError("name_taken", f"the name {name} is already in use")
