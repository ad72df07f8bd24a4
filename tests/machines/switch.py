"""The network of one set of machines: a bridge in a network namespace of its own.

Packets are filtered on the bridge, so a machine can neither see nor undo a block, and
blocks also apply to ports that Docker publishes. The namespace is the machines' default
gateway and DNS server, and has no route outside their subnet.
"""

import shlex
from collections.abc import Iterable
from dataclasses import dataclass

from tests.machines.bed import execute

NUMBERS = range(1, 255)


@dataclass(frozen=True)
class Switch:
    """The bridge of subnet 10.97.NUMBER.0/24."""

    number: int

    @property
    def namespace(self) -> str:
        return f"etcdpanel-machines-{self.number}"

    @property
    def panel_address(self) -> str:
        return self.address(1)

    @property
    def gateway(self) -> str:
        return self.address(254)

    @property
    def _uplink(self) -> str:
        return f"machines{self.number}"

    def address(self, host: int) -> str:
        return f"10.97.{self.number}.{host}"

    def is_subnet_free(self) -> bool:
        return not execute(
            "ip", "route", "show", "root", f"{self.address(0)}/24"
        ).stdout

    def create(self) -> None:
        execute("ip", "netns", "add", self.namespace)
        _batch(
            (),
            f"link add {self._uplink} type veth peer name panel netns {self.namespace}",
            f"address add {self.panel_address}/24 dev {self._uplink}",
            f"link set {self._uplink} up",
        )
        _batch(
            self._inside,
            "link set lo up",
            f"link add br0 address {self._mac(254)} type bridge",
            f"address add {self.gateway}/24 dev br0",
            "link set br0 up",
            "link set panel master br0 up",
        )
        # With forwarding, a packet to the outside fails at once instead of timing out.
        settings = ("ipv4/ip_forward", "bridge/bridge-nf-call-iptables")
        script = "; ".join(f"echo 1 >/proc/sys/net/{name}" for name in settings)
        execute(*self._inside, "sh", "-ec", script)

    def remove(self) -> None:
        execute("ip", "link", "delete", self._uplink, check=False)
        execute("ip", "netns", "delete", self.namespace, check=False)

    def plug(self, host: int, pid: int) -> None:
        """Give the network namespace of a process its interface and address."""
        self.unplug(host)
        _batch(
            self._inside,
            f"link add port{host} type veth"
            f" peer name eth0 address {self._mac(host)} netns {pid}",
            f"link set port{host} master br0 up",
        )
        _batch(
            ("nsenter", f"--net=/proc/{pid}/ns/net"),
            f"address add {self.address(host)}/24 dev eth0",
            "link set eth0 up",
            f"route add default via {self.gateway}",
        )
        # A lookup that failed while the machine was off must not fail new connections.
        execute("ip", "neighbor", "flush", "to", self.address(host))

    def unplug(self, host: int) -> None:
        execute(*self._inside, "ip", "link", "delete", f"port{host}", check=False)

    def add_rules(self, *rules: str) -> None:
        self._apply(f"-A FORWARD {rule}" for rule in rules)

    def remove_rules(self, address: str) -> None:
        """Remove the rules that name the address as source or destination."""
        rules = execute(*self._inside, "iptables", "-S", "FORWARD").stdout.splitlines()
        self._apply(
            rule.replace("-A", "-D", 1)
            for rule in rules
            if f"{address}/32" in shlex.split(rule)
        )

    def clear_rules(self) -> None:
        self._apply(["-F FORWARD"])

    @property
    def _inside(self) -> tuple[str, ...]:
        return ("nsenter", f"--net=/var/run/netns/{self.namespace}")

    def _mac(self, host: int) -> str:
        """Return a fixed address, so that ARP entries stay valid across reboots."""
        return f"02:00:0a:61:{self.number:02x}:{host:02x}"

    def _apply(self, changes: Iterable[str]) -> None:
        table = "\n".join(("*filter", *changes, "COMMIT", ""))
        execute(*self._inside, "iptables-restore", "--noflush", stdin=table)


def _batch(prefix: tuple[str, ...], *commands: str) -> None:
    execute(*prefix, "ip", "-batch", "-", stdin="\n".join((*commands, "")))
