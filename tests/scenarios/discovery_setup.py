"""A real panel with the services for every bootstrap mode, and request builders."""

import ipaddress
import os
import re
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from clusters.core.discovery_config import AddressRecord, SrvRecord
from tests.discovery_services.name_server import NameServer, name_server
from tests.discovery_services.public_service import PublicService, public_service
from tests.discovery_services.resolver import RESOLV_CONF
from tests.discovery_services.stores import v2_store
from tests.scenarios.panels import (
    PASSWORD,
    PanelClient,
    engine_client,
    home_of,
    remove_containers,
    remove_members,
    unique,
)
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.support.ports import free_port, free_ports
from tests.up.panels import Panel

LINES = ("3.4", "3.5", "3.6", "3.7")
DOMAIN = "grid.test"
# `build_delayed_etcd` delays the members of this name.
SLOW = "slow3"
# Limit for each process of the panel, including its members.
MAX_MEMORY = 100 * 1024**3
KINDS = {"docker": "containers", "local": "processes"}
# Logged by a v2 or v3 member once it only waits for peers. Registration is not enough:
# if a v2 store dies between the two, the member exits at once.
WAITING_FOR_PEERS = re.compile(
    "found peers from discovery server; waiting for more"
    "|waiting for peers from discovery service"
)


class DiscoveryPanel:
    """A panel client, a public discovery service and the name server for processes."""

    def __init__(
        self, driven: PanelClient, service: PublicService, servers: NameServer
    ) -> None:
        self.driven = driven
        self.service = service
        self.servers = servers
        self.stores: dict[tuple[str, str], str] = {}

    def store(self, host: str, protocol: str) -> str:
        """Return the name of a host's managed store, creating it on first use."""
        if (host, protocol) not in self.stores:
            name = unique(f"meet{protocol}")
            client, peer = free_ports(2)
            body = {
                "name": name,
                "protocol": protocol,
                "host": host,
                "version": version("3.5" if protocol == "v2" else "3.7"),
                "client_port": client,
                "peer_port": peer,
            }
            status, answer = self.driven.ask("POST", "/discovery/stores/", body)
            assert status == 202, answer
            self.driven.succeeded(answer["operation"])
            self.stores[host, protocol] = name
        return self.stores[host, protocol]

    def body(self, mode: str, host: str, name: str, **wanted: Any) -> dict[str, Any]:
        """Build the REST body that creates a cluster in a bootstrap mode."""
        size = wanted.pop("size", 3)
        if "discovery" not in wanted and mode in {"discovery_v2", "discovery_v3"}:
            self.store(host, mode[-2:])  # so it takes its ports first
        body = {**PLAIN, "name": name, "size": size, "bootstrap": mode, "hosts": [host]}
        count = size + wanted.get("extra_members", 0)
        ports = sorted(free_ports(20))
        body |= {"client_ports": ports[:count], "peer_ports": ports[count : 2 * count]}
        if "discovery" not in wanted:
            body["discovery"] = self.discovery(mode, host, body | wanted)
        return body | wanted

    def discovery(self, mode: str, host: str, body: dict[str, Any]) -> dict[str, Any]:
        match mode:
            case "discovery_v2" | "discovery_v3":
                return {"store": self.store(host, mode[-2:])}
            case "dns_srv" if host == "local":
                return {"domain": self.publish(body)}
            case "dns_srv":
                return {"domain": f"{body['name']}.test"}
            case _:
                return {}

    def publish(self, body: dict[str, Any]) -> str:
        """Add the cluster's records to the test's zone and return its domain."""
        domain = f"{body['name']}.{DOMAIN}"
        names = body.get("member_names")
        for number, port in enumerate(body["peer_ports"][: body["size"]], 1):
            target = f"{names[number - 1] if names else f'etcd{number}'}.{domain}"
            name = f"_etcd-server{'-ssl' if body.get('tls') else ''}._tcp.{domain}"
            self.servers.records += [
                SrvRecord(name=name, target=target, port=port),
                AddressRecord(name=target, address="127.0.0.1"),
            ]
        return domain


def version(line: str) -> str:
    return dependencies.etcd_dir(line).name


def count_waiting(logs: Iterable[str]) -> int:
    """Count the member logs that show a wait for peers."""
    return sum(WAITING_FOR_PEERS.search(log) is not None for log in logs)


@contextmanager
def start_discovery_panel(folder: Path, **environment: str) -> Iterator[DiscoveryPanel]:
    """Run a panel whose processes use the test's own name server."""
    with ExitStack() as stack:
        own = gateway()
        store = stack.enter_context(v2_store("3.5", listen=own))
        service = stack.enter_context(public_service(store, listen=own))
        resolver = _own_loopback()
        servers = stack.enter_context(name_server(DOMAIN, [], also=(resolver, 53)))
        usual = {
            "ETCDPANEL_ETCD_DIRS": os.pathsep.join(_folders()),
            "ETCDPANEL_ADMIN_PASSWORD": PASSWORD,
            "ETCDPANEL_PUBLIC_DISCOVERY_URL": service.url,
            "DOCKER_HOST": dependencies.engine("old"),
        }
        panel = Panel(home_of(folder), free_port(), **usual | environment)
        limit = ("prlimit", f"--as={MAX_MEMORY}")
        panel.prefix = (*limit, *_with_resolver(folder, resolver))
        stores: dict[tuple[str, str], str] = {}
        try:
            discovery_panel = DiscoveryPanel(
                PanelClient(panel.start()), service, servers
            )
            stores = discovery_panel.stores
            yield discovery_panel
            for name in stores.values():
                discovery_panel.driven.ended(discovery_panel.driven.delete(name))
        finally:
            panel.end()
            remove_members(panel)
            for name in stores.values():
                remove_containers(name)


# A compiled program, because the panel does not accept a script as etcd.
WRAPPER = """package main

import (
	"os"
	"strings"
	"syscall"
	"time"
)

func main() {
	for strings.Contains(strings.Join(os.Args, " "), "--name=%s") {
		if _, err := os.Stat("%s"); err != nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	panic(syscall.Exec("%s", os.Args, os.Environ()))
}
"""


def build_delayed_etcd(folder, line, late) -> str:
    """Build a wrapper around the real etcd that delays one member."""
    source = folder / "wait.go"
    source.write_text(WRAPPER % (SLOW, late, dependencies.etcd_dir(line) / "etcd"))
    command = ["go", "build", "-o", folder / "etcd", source]
    subprocess.run(command, check=True, timeout=600)
    return str(folder)


def _folders() -> list[str]:
    return [str(dependencies.etcd_dir(line)) for line in LINES]


def _own_loopback() -> str:
    """Return a loopback address at which no other test runs a name server."""
    high, low = divmod(free_port(), 256)
    return f"127.53.{high}.{low}"


def _with_resolver(folder: Path, resolver: str) -> tuple[str, ...]:
    """Return a command prefix that gives a process tree its own resolv.conf."""
    own = folder / "resolv.conf"
    own.write_text(f"nameserver {resolver}\n")
    swap = f'mount --bind "$0" {RESOLV_CONF.resolve()} && exec "$@"'
    return ("unshare", "--mount", "sh", "-c", swap, str(own))


def gateway() -> str:
    """Return an address of this machine that it and all containers can reach."""
    client = engine_client()
    config = client.networks.get("bridge").attrs["IPAM"]["Config"]
    client.close()
    # Until its first restart, an engine does not report the gateway it chose.
    first = next(ipaddress.ip_network(config[0]["Subnet"]).hosts())
    return config[0].get("Gateway") or str(first)
