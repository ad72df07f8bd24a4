"""The guide's firewall rule, on a machine with Docker."""

import re
import socket
from pathlib import Path

from clusters.core.hosts.container import ETCD
from clusters.core.spec import CLIENT_PORT, PEER_PORT
from tests.machines.private import start_machines
from tests.support import dependencies
from tests.support.environment.offline import REPOSITORY
from tests.up.panels import until

GUIDE = Path(__file__).parents[2] / "docs/guides/hosts.md"
EXAMPLE_SUBNET = "192.0.2.0/24"
PUBLISHED = {23791: CLIENT_PORT, 23801: PEER_PORT}


def open_ports(machine, address):
    """Return the ports at which etcd answers a program on the machine."""
    curl = "curl --silent --fail --noproxy '*' --connect-timeout 2"
    return {p for p in PUBLISHED if machine.succeeds(f"{curl} {address}:{p}/version")}


def test_the_rule_of_the_guide_closes_the_ports_to_other_machines():
    (rule,) = re.findall(r"^iptables .*", GUIDE.read_text(), re.MULTILINE)
    assert EXAMPLE_SUBNET in rule
    image = f"{REPOSITORY}:v{dependencies.etcd_dir('3.6').name}"
    with start_machines("docker", 2) as machines:
        host, stranger = machines[0], machines[1]
        ports = " ".join(f"-p {host.address}:{a}:{b}" for a, b in PUBLISHED.items())
        host.run(
            f"docker network create shop-net && docker run -d --network shop-net"
            f" {ports} {image} {ETCD} --listen-peer-urls=http://0.0.0.0:{PEER_PORT}"
            f" --listen-client-urls=http://0.0.0.0:{CLIENT_PORT}"
            f" --advertise-client-urls=http://{host.address}:23791"
        )
        until(lambda: open_ports(stranger, host.address) == set(PUBLISHED))

        # The published ports, which the chain never sees.
        host.run("iptables -I DOCKER-USER -p tcp --dport 23791:23810 -j DROP")
        assert open_ports(stranger, host.address) == set(PUBLISHED)

        host.run(rule.replace(EXAMPLE_SUBNET, machines.panel_address))
        assert open_ports(stranger, host.address) == set()
        assert open_ports(host, host.address) == set(PUBLISHED)
        for port in PUBLISHED:  # from the trusted address
            socket.create_connection((host.address, port), 30).close()
