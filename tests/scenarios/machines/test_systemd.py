"""A cluster of systemd units, from the choice of its version to its deletion."""

import pytest

from clusters.core.hosts.systemd_layout import data_dir
from tests.machines.bed import in_parallel
from tests.machines.machine import Machine
from tests.scenarios.panels import is_healthy
from tests.support import dependencies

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


def test_a_delete_is_refused_for_a_mount_and_reports_other_users_of_the_data(site):
    name = site.create_cluster()
    machine = site.machine_of(name, "etcd3")
    data = data_dir(f"{name}-etcd3-data")
    before = [each.leftovers(name) for each in site.machines]
    machine.run(f"mkdir {data}/more; mount -t tmpfs none {data}/more")
    try:
        status, answer = site.client.ask(
            "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=false"
        )
        if status == 202:  # the hosts answered too late for the request
            answer = site.client.ended(answer["operation"])
    finally:
        machine.run(f"umount {data}/more")
    assert answer["code"] == "volume_in_use"
    assert f"mount {data}/more" in str(answer)
    assert [each.leftovers(name) for each in site.machines] == before

    unit = f"/etc/systemd/system/{name}-etcd3.service"
    reader = f"sh -c 'sleep 600 <\"$0$1\"; :' {data[:8]} {data[8:]}/member/snap/db"
    machine.run(f"printf '[Service]\\nReadWritePaths={data}\\n' >{unit}")
    machine.run(f"systemd-run --unit=reader {reader}")
    try:
        done = site.delete_cluster(name)
    finally:
        machine.run(f"rm {unit}; systemctl stop reader")
    log = str(site.client.events(done["id"]))
    assert "in use by reader.service" in log
    assert "sleep[" in log
    assert f"{name}-etcd3.service ({machine.name})" in log
    site.assert_nothing_left(name)
