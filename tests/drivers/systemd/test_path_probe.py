"""Path probes on a real machine."""

import pytest

from clusters.core.etcd.access import Endpoint
from clusters.core.network.paths import Blockage
from clusters.drivers.paths import ProbeSpec
from tests.drivers.systemd.conftest import error_of

pytestmark = pytest.mark.real


def test_probe_tells_open_refused_and_dropped_ports_apart(open_driver, machine):
    driver = open_driver()
    opened, dropped, closed = (
        Endpoint(host=machine.address, port=port) for port in (22001, 22002, 22003)
    )
    probe = ProbeSpec(name="a.probe", listen=(opened, dropped))
    rule = f"INPUT -p tcp --dport {dropped.port} -j DROP"
    machine.run(f"iptables -A {rule}")
    try:
        assert driver.open_probe(probe)
        assert driver.open_probe(probe)  # replaces that of a killed worker
        other = ProbeSpec(name="b.probe", listen=(opened,))
        assert error_of(driver.open_probe, other).code == "port_in_use"
        assert driver.dial(probe.name, [opened, dropped, closed]) == {
            dropped: Blockage.TIMEOUT,
            closed: Blockage.REFUSED,
        }
    finally:
        machine.run(f"iptables -D {rule}")
        driver.close_probe(probe.name)
    assert driver.busy_ports(machine.address, [opened.port, dropped.port]) == {}
    assert machine.leftovers("probe") == []
