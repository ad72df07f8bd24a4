"""The guide's firewall rule, between the test bed's engine and a neighboring machine.

The neighbor is a network namespace. The rules match only the link to it.
"""

import re
import subprocess
from contextlib import ExitStack, closing
from pathlib import Path

import docker
import pytest

from clusters.core.hosts.container import DATA_DIR, ETCD
from clusters.core.spec import CLIENT_PORT, PEER_PORT
from tests.support import dependencies
from tests.support.environment.offline import REPOSITORY
from tests.support.ports import free_ports
from tests.up.panels import until

pytestmark = pytest.mark.real

GUIDE = Path(__file__).parents[3] / "docs/guides/hosts.md"
EXAMPLE_LINK, EXAMPLE_SUBNET = "INTERFACE", "TRUSTED_SUBNET"
LINK = "firewall-test"
HOST, TRUSTED, STRANGER = "10.96.250.1", "10.96.250.2", "10.96.250.3"


def run(line, *, check=True):
    return (
        subprocess.run(line.split(), capture_output=True, check=check).returncode == 0
    )


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def engine(stack):
    url = dependencies.engine("old")  # it is in the namespace of the tests
    return stack.enter_context(closing(docker.DockerClient(url, version="auto")))


@pytest.fixture
def neighbor(engine, stack):
    """Return the prefix that runs a command on a machine with both other addresses."""
    holder = stack.enter_context(
        subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
    )
    holder.stdout.readline()
    there = f"nsenter --net=/proc/{holder.pid}/ns/net"
    run(f"ip link add {LINK} type veth peer name eth0 netns {holder.pid}")
    stack.callback(run, f"ip link delete {LINK}")
    run(f"ip address add {HOST}/24 dev {LINK}")
    run(f"ip link set {LINK} up")
    for address in (TRUSTED, STRANGER):
        run(f"{there} ip address add {address}/24 dev eth0")
    run(f"{there} ip link set eth0 up")
    return there


def test_the_rule_of_the_guide_admits_only_the_trusted_subnet(engine, neighbor, stack):
    (rule,) = re.findall(r"^iptables .*", GUIDE.read_text(), re.MULTILINE)
    assert {EXAMPLE_LINK, EXAMPLE_SUBNET} <= set(rule.split())
    published = dict(zip((CLIENT_PORT, PEER_PORT), free_ports(2), strict=True))
    ports = set(published.values())
    member = engine.containers.create(
        f"{REPOSITORY}:v{dependencies.etcd_dir('3.6').name}",
        [
            *(ETCD, "--name=a", f"--data-dir={DATA_DIR}"),
            f"--initial-advertise-peer-urls=http://{HOST}:{published[PEER_PORT]}",
            f"--listen-peer-urls=http://0.0.0.0:{PEER_PORT}",
            f"--listen-client-urls=http://0.0.0.0:{CLIENT_PORT}",
            f"--advertise-client-urls=http://{HOST}:{published[CLIENT_PORT]}",
        ],
        ports={own: (HOST, port) for own, port in published.items()},
        network=(network := engine.networks.create(LINK)).name,
    )
    stack.callback(network.remove)
    stack.callback(member.remove, force=True)
    member.start()

    def find_open_ports(source):
        curl = f"{neighbor} curl --fail --connect-timeout 2 --interface {source}"
        return {p for p in ports if run(f"{curl} {HOST}:{p}/version", check=False)}

    def insert(line):
        run(line)
        stack.callback(run, line.replace(" -I ", " -D "))

    until(lambda: find_open_ports(STRANGER) == ports, 20, lambda: member.logs(tail=2))
    for port in ports:  # the chain never sees the published ports
        insert(f"iptables -I DOCKER-USER -i {LINK} -p tcp --dport {port} -j DROP")
    assert find_open_ports(STRANGER) == ports

    insert(rule.replace(EXAMPLE_LINK, LINK).replace(EXAMPLE_SUBNET, f"{TRUSTED}/32"))

    assert (find_open_ports(STRANGER), find_open_ports(TRUSTED)) == (set(), ports)
