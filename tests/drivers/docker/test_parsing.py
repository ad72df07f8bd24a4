"""Parsing of Docker's container lists, including dead containers."""

import pytest

from clusters.drivers.docker.in_use import published_ports
from clusters.drivers.docker.parsing import parse_listed_container

DEAD = {"Id": "0123456789abcdef", "State": "dead", "Status": "Dead", "Labels": None}


@pytest.mark.parametrize("names", [{"Names": []}, {"Names": None}, {}])
def test_nameless_container_is_named_by_its_id(names):
    seen = parse_listed_container(DEAD | names)
    assert (seen.name, seen.state, seen.labels) == ("0123456789ab", "exited", {})


class Engine:
    """Stub client that returns a fixed container list."""

    def containers(self):
        port = {"PublicPort": 23_791, "Type": "tcp", "IP": "127.0.0.1"}
        return [DEAD | {"Names": [], "Ports": [port]}, DEAD | {"Names": ["/a"]}]


def test_port_of_a_nameless_container_is_busy():
    found = published_ports(Engine(), "127.0.0.1", [23_791])
    assert found == {23_791: "container 0123456789ab"}
