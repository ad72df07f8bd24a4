"""Members as units on a real machine: reboots, lost data, confinement and neighbors."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from clusters.core.hosts.secret_flags import secret_files
from clusters.core.hosts.systemd_layout import (
    data_dir,
    instance_dir,
    program_path,
    unit_name,
    volume_dir,
)
from clusters.core.observed import RunState
from tests.drivers.sites import INSTALLATION
from tests.drivers.systemd.conftest import error_of, replaced_program
from tests.up.panels import until

pytestmark = pytest.mark.real

TEXT = "a%Hb ${HOME} $(id) `id` 'x' \"y\" \\n\\ ; #\nExecStartPre=/bin/false\né"


def observe(site):
    return site.driver.find_instance(site.spec.instance(site.spec.members[0]))


def form(site, *, restarts=True):
    site.build()
    if restarts:
        site.driver.set_restart_policy(observe(site).id)
    return site


def unit_of(site):
    return unit_name(observe(site).name)


def main_pid(machine, site):
    return machine.run(f"systemctl show -p MainPID --value {unit_of(site)}").strip()


@pytest.mark.guarantee
def test_only_formed_members_with_their_data_return_after_a_reboot(make_site, machine):
    formed, stopped, resumed, emptied = (form(make_site(1)) for _ in range(4))
    unformed = form(make_site(1), restarts=False)
    (member,) = formed.spec.members
    revision = formed.host_setup.write(formed.endpoint(member))
    stopped.driver.stop_instance(observe(stopped).id)
    resumed.driver.stop_instance(observe(resumed).id)
    resumed.driver.start_instance(observe(resumed).id)
    data = data_dir(emptied.spec.volume(emptied.spec.members[0]))
    machine.run(f"rm {data}/member/wal/*")

    machine.reboot()

    assert formed.await_service(member).revision == revision
    assert observe(formed).restart_policy == "unless-stopped"
    assert observe(resumed).state == RunState.RUNNING
    assert {observe(s).state for s in (stopped, emptied, unformed)} == {RunState.EXITED}
    error = error_of(emptied.driver.start_instance, observe(emptied).id)
    assert error.code == "volume_missing"
    assert machine.run(f"ls {data}/member/wal") == ""

    for site in (formed, stopped, resumed, emptied, unformed):
        site.clear()
    assert machine.leftovers() == []
    assert machine.run("find /etc/etcdpanel /var/lib/etcdpanel -mindepth 1") == ""


@pytest.mark.guarantee
def test_killed_member_is_restarted_unless_its_data_is_gone(site, member, machine):
    form(site)
    volume = site.spec.volume(member)
    machine.run(f"kill -9 {main_pid(machine, site)}")
    until(
        lambda: observe(site),
        holds=lambda o: o.restarts and o.state == RunState.RUNNING,
    )
    site.await_service(member)
    assert site.driver.find_volume(volume).holds_data is not False

    machine.run(f"rm -r {data_dir(volume)}/member")
    assert site.driver.find_volume(volume).holds_data is False
    machine.run(f"kill -9 {main_pid(machine, site)}")
    assert site.await_exit(member).exit_code == 137
    assert machine.run(f"ls {data_dir(volume)}") == ""
    assert not site.driver.holds_data(observe(site).id)


def test_terminated_member_is_restarted_but_not_empty(site, member, machine):
    form(site)
    drop_in = f"/etc/systemd/system/{unit_of(site)}.d/restart.conf"
    # As in versions of systemd that skip assertions for automatic restarts.
    machine.run(f"sed -i /^Assert/d {drop_in}; systemctl daemon-reload")
    machine.run(f"kill {main_pid(machine, site)}")
    until(
        lambda: observe(site),
        holds=lambda o: o.restarts and o.state == RunState.RUNNING,
    )
    site.await_service(member)

    data = data_dir(site.spec.volume(member))
    machine.run(f"rm -r {data}/member; kill -9 {main_pid(machine, site)}")
    site.await_exit(member)
    assert machine.run(f"ls {data}") == ""


def test_named_objects_are_found_with_one_command(make_site, monkeypatch):
    site = make_site(3)
    running, created, _ = members = site.spec.members
    site.make(created)
    site.make(running)
    site.start(running)
    driver, version = site.driver, site.spec.version
    names = [site.spec.instance(member) for member in members]
    volumes = [site.spec.volume(member) for member in members]
    until(lambda: driver.find_volume(volumes[0]), holds=lambda v: v.holds_data is None)
    expected = (
        {name: driver.find_instance(name) for name in names[:2]},
        {name: driver.find_volume(name) for name in volumes[:2]},
        driver.find_image(version),
    )
    run = Mock(wraps=driver.shell.ssh.run)
    monkeypatch.setattr(driver.shell.ssh, "run", run)
    found = driver.find_named(names, volumes, version)
    assert (found, run.call_count) == (expected, 1)
    assert [i.state for i in found.instances.values()] == ["running", "created"]
    assert found.volumes[volumes[1]].holds_data is False
    assert driver.find_named([], [], "3.4.0") == ({}, {}, None)


def test_new_unit_is_read_without_systemd_until_someone_starts_it(
    site, member, machine
):
    site.make(member)
    with replaced_program(machine, "systemctl", "exit 1"):
        created = observe(site)
        assert site.driver.find_all(INSTALLATION) == (created,)
    assert (created.state, created.restart_policy) == (RunState.CREATED, "no")
    machine.run(f"systemctl start {unit_of(site)}")
    assert observe(site).state == RunState.RUNNING


def test_data_of_a_stopped_member_is_inspected(site, member, machine):
    form(site)
    volume = site.spec.volume(member)
    machine.run(f"systemctl disable {unit_of(site)}")
    assert observe(site).restart_policy == "on-failure"
    site.driver.stop_instance(observe(site).id)
    assert site.driver.find_volume(volume).holds_data is True
    assert site.driver.free_bytes(volume) > 0
    listed = site.driver.find_objects(INSTALLATION)
    machine.run(f"chmod go= {volume_dir(volume)} /etc/systemd/system/{unit_of(site)}")
    assert site.driver.find_objects(INSTALLATION) == listed
    assert site.driver.find_volume(volume).holds_data is True
    for removed in ("data/member/wal/*", "data/member/wal", "data"):
        machine.run(f"rm -r {volume_dir(volume)}/{removed}")
        found = site.driver.find_volume(volume)
        assert (found.holds_data, found.labels) == (False, site.labels)
    machine.run(f"rm -r {volume_dir(volume)}")
    assert site.driver.find_volume(volume) is None


def test_values_stay_text_and_secrets_stay_private(site, member, machine):
    name, secret = site.spec.instance(member), f"s3cret {TEXT}"
    flags = (*site.launch(member).flags, f"--discovery-user={TEXT}")
    labels = site.labels | {TEXT: TEXT}
    site.driver.create_volume(site.spec.volume(member), labels)
    with_secret = (*flags, f"--discovery-password={secret}")
    site.driver.create_instance(site.launch(member, flags=with_secret, labels=labels))
    instance = observe(site)
    site.driver.put_files(instance.id, {"key.pem": secret} | secret_files(with_secret))
    site.start(member)
    site.await_service(member)

    assert instance.labels == labels
    assert site.driver.find_volume(site.spec.volume(member)).labels == labels
    assert site.driver.instance_config(instance.id).flags == flags
    process = f"/proc/{main_pid(machine, site)}"
    assert tuple(machine.run(f"cat {process}/cmdline").split("\0")[1:-1]) == flags
    as_member = "runuser -u etcdpanel-member -- cat"
    environment = machine.run(f"{as_member} {process}/environ")
    assert f"ETCD_CONFIG_FILE={site.driver.files_dir(name)}/etcd.yml" in environment
    assert "s3cret" not in environment
    assert machine.run(f"{as_member} {site.driver.files_dir(name)}/key.pem") == secret
    key_file = f"{site.driver.files_dir(name)}/key.pem"
    assert machine.run(f"stat -c '%a %U' {key_file}").strip() == "600 etcdpanel-member"
    folders = f"/etc/systemd/system {instance_dir(name)} /var/lib/etcdpanel"
    assert not machine.run(f"runuser -u guest -- grep -rs s3cret {folders} || true")
    assert "s3cret" not in machine.run(
        f"runuser -u guest -- systemctl show {unit_of(site)}"
    )
    assert "s3cret" not in machine.run("journalctl --all")
    status = machine.run(f"cat {process}/status")
    assert "NoNewPrivs:\t1" in status
    assert "CapBnd:\t0000000000000000" in status
    assert "Seccomp:\t2" in status
    assert "Uid:\t0\t" not in status


def test_etcd_of_someone_else_is_reported_and_never_touched(site, member, machine):
    name, volume = site.spec.instance(member), site.spec.volume(member)
    unit, data = unit_name(name), data_dir(volume)
    url = f"http://{machine.address}:{member.client_port}"
    command = (
        f"{program_path(site.spec.version)} --data-dir={data}"
        f" --listen-client-urls={url} --advertise-client-urls={url}"
    )
    machine.run(
        f"cat >/etc/systemd/system/{unit}; systemctl start {unit}",
        stdin=f"[Service]\nType=notify\nExecStart={command}\n",
    )
    state = f"systemctl show -p MainPID,ActiveState {unit}; ls {data}/member"
    before = machine.run(state)
    try:
        driver, instance = site.driver, observe(site)
        assert (instance.labels, driver.find_volume(volume).labels) == ({}, {})
        assert driver.find_objects(INSTALLATION) == ((), ())
        busy = driver.busy_ports(
            machine.address, [member.client_port, member.peer_port]
        )
        assert list(busy) == [member.client_port]
        assert "etcd" in busy[member.client_port]
        assert error_of(driver.create_volume, volume, {}).code == "name_taken"
        launch = site.launch(member)
        assert error_of(driver.create_instance, launch).code == "name_taken"
        assert error_of(driver.stop_instance, instance.id).code == "instance_missing"
        driver.remove_instance(instance.id)
        driver.remove_instance(f"{'0' * 24}.{name}")
        assert error_of(driver.remove_volume, volume).code == "foreign_object"
        assert machine.run(state) == before
    finally:
        machine.run(
            f"systemctl stop {unit}; rm -r /etc/systemd/system/{unit}"
            f" {volume_dir(volume)}; systemctl daemon-reload"
        )


def test_two_panels_share_a_machine(make_site, machine, open_driver):
    ours, theirs = make_site(1), make_site(1)
    theirs.installation, theirs.driver = "another-panel", open_driver(user="root")
    form(ours), form(theirs)
    for site in (ours, theirs):
        instances, volumes = site.driver.find_objects(site.installation)
        assert instances == (observe(site),)
        assert [v.name for v in volumes] == [site.spec.volume(site.spec.members[0])]
    (member,), before = theirs.spec.members, observe(theirs)
    same_name = replace(ours, spec=theirs.spec).launch(member)
    assert error_of(ours.driver.create_instance, same_name).code == "name_taken"
    ours.clear()
    assert observe(theirs) == before
    theirs.await_service(member)
    theirs.clear()


def test_recreated_member_has_its_own_log_and_identity(site, member):
    first = site.make(member, flags=("--no-such-flag",))
    site.start(member)
    assert site.await_exit_code(member).exit_code == 2
    assert site.driver.log_tail(site.spec.instance(member), 500)
    site.remove(member)
    site.driver.create_instance(site.launch(member))
    assert site.driver.log_tail(site.spec.instance(member), 500) == ()
    site.driver.remove_instance(first)
    assert error_of(site.driver.start_instance, first).code == "instance_missing"
    assert observe(site).state == RunState.CREATED
    site.start(member)
    site.await_service(member)


def test_monitoring_a_running_member_does_not_use_sudo(site, member, machine):
    form(site)
    site.driver.facts()
    count = "journalctl --sync; journalctl -t sudo | grep -c COMMAND="
    before = machine.run(count)
    assert site.driver.facts().usable
    assert site.driver.find_objects(INSTALLATION)[0] == (observe(site),)
    assert site.driver.find_volume(site.spec.volume(member))
    assert site.driver.find_image(site.spec.version)
    assert machine.run(count) == before


def test_new_member_costs_one_reload_of_systemd(site, machine):
    count = "journalctl --sync; journalctl _PID=1 -o cat | grep -c '^Reloading' || true"
    before = int(machine.run(count))
    form(site)
    assert int(machine.run(count)) == before + 1
