"""A cluster of systemd units, from the choice of its version to its deletion."""

import pytest

from clusters.core.hosts.systemd_layout import data_dir
from tests import dependencies
from tests.machines.bed import in_parallel
from tests.machines.machine import Machine
from tests.scenarios.panels import is_healthy

pytestmark = pytest.mark.parametrize("kind", ["systemd"], indirect=True)


def test_cluster_gets_the_newest_etcd_and_returns_without_the_panel(site):
    machines = site.machines[:3]
    name = site.create_cluster(machines, version="")
    version = site.client.get(f"/clusters/{name}/")["version"]
    assert version == dependencies.etcd_dir("3.7").name

    # The panel's key is rejected meanwhile, so it cannot start a member.
    keys = "~admin/.ssh/authorized_keys"
    with site.writing(name):
        try:
            for machine in machines:
                machine.run(f"chmod 666 {keys}")
            in_parallel(Machine.reboot, machines)
            for machine in machines:
                machine.run(f"systemctl is-active 'etcdpanel-{name}-*'")
        finally:
            for machine in machines:
                machine.run(f"chmod 600 {keys}")
    site.client.await_check(name, is_healthy)
    for machine in machines:
        # After two rejected logins, the panel waits for two minutes unless asked.
        site.client.ask("POST", f"/hosts/{machine.name}/check/")
        site.wait_usable(machine.name)
    site.wait_healthy(name)

    site.delete_cluster(name)
    site.assert_nothing_left(name)


def test_a_delete_is_refused_while_something_else_uses_the_data(site):
    name = site.create_cluster()
    machine = site.machine_of(name, "etcd3")
    data = data_dir(f"{name}-etcd3-data")
    before = [each.leftovers(name) for each in site.machines]
    unit = f"/etc/systemd/system/{name}-etcd3.service"
    reader = f"sh -c 'sleep 600 <\"$0$1\"; :' {data[:8]} {data[8:]}/member/snap/db"
    for begin, end, words in (
        (
            f"printf '[Service]\\nReadWritePaths={data}\\n' >{unit}",
            f"rm {unit}",
            f"etcdpanel cluster disconnect {name}",
        ),
        (f"systemd-run --unit=reader {reader}", "systemctl stop reader", "sleep["),
        (
            f"mkdir {data}/more; mount -t tmpfs none {data}/more",
            f"umount {data}/more",
            f"mount {data}/more",
        ),
    ):
        machine.run(begin)
        try:
            status, answer = site.client.ask(
                "DELETE", f"/clusters/{name}/?confirm={name}"
            )
            if status == 202:  # the hosts answered too late for the request
                answer = site.client.ended(answer["operation"])
        finally:
            machine.run(end)
        assert answer["code"] == "volume_in_use"
        assert words in str(answer)
        assert [each.leftovers(name) for each in site.machines] == before

    site.delete_cluster(name)
    site.assert_nothing_left(name)
