"""Late, interrupted and failing commands on a real machine."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from clusters.core.errors import Unavailable
from clusters.core.hosts.systemd_layout import VOLUMES_DIR
from clusters.core.observed import RunState
from clusters.drivers import fence
from clusters.drivers.restore_support import STANDALONE_FLAGS
from clusters.drivers.systemd import instances, shell
from tests.drivers.systemd.conftest import (
    DROP_CONNECTION,
    error_of,
    replaced_program,
    small_disk,
    temporary_files,
)
from tests.drivers.test_contract_restore import (
    build_restore_request,
    copied,  # noqa: F401 (a fixture)
    ignore,
    never,
)
from tests.up.panels import until

pytestmark = pytest.mark.real

# Keeps the command and its output, as a network that delivers it late would.
DELAYED_SUDO = """
trap '' TERM
touch /tmp/delay/arrived
read -r _ </tmp/delay/release
/usr/bin/sudo "$@" >/tmp/delay/output
status=$?
touch /tmp/delay/finished
cat /tmp/delay/output
exit $status
"""


class LeaseLostError(Exception):
    pass


@contextmanager
def delayed_sudo(machine):
    """Hold a command that uses sudo until the block ends, then wait for its end."""
    machine.run(
        "rm -rf /tmp/delay; mkdir -m 777 /tmp/delay; mkfifo -m 666 /tmp/delay/release"
    )
    with replaced_program(machine, "sudo", DELAYED_SUDO):
        try:
            yield
        finally:
            machine.run("timeout 30 sh -c 'echo >/tmp/delay/release'")
    until(lambda: machine.succeeds("test -e /tmp/delay/finished"))


@pytest.mark.guarantee
def test_timed_out_command_does_nothing_when_it_arrives(
    site, member, machine, monkeypatch
):
    instance_id = site.make(member)
    site.start(member)
    # The command always times out, but must reach sudo first.
    monkeypatch.setattr(instances, "STOP_SECONDS", 5 - shell.TIMEOUT_SECONDS)
    with delayed_sudo(machine):
        error = error_of(site.driver.stop_instance, instance_id)
    assert (type(error), error.code) == (Unavailable, "command_timeout")
    assert "@failed late" in machine.run("cat /tmp/delay/output")
    assert (
        site.driver.find_instance(site.spec.instance(member)).state == RunState.RUNNING
    )


@pytest.mark.guarantee
def test_command_of_a_replaced_worker_does_not_undo_later_work(
    site, member, machine, open_driver
):
    volume, successor = site.spec.volume(member), open_driver(user="root")
    site.driver.create_volume(volume, site.labels)
    has_lease = True

    def guard():
        if not has_lease:
            raise LeaseLostError

    def remove():
        with fence.fenced(guard):
            site.driver.remove_volume(volume)

    with ThreadPoolExecutor() as threads, delayed_sudo(machine):
        removal = threads.submit(remove)
        until(lambda: machine.succeeds("test -e /tmp/delay/arrived"))
        has_lease = False
        successor.remove_volume(volume)
        successor.create_volume(volume, {"made": "again"})
    assert isinstance(removal.exception(), LeaseLostError)
    assert successor.find_volume(volume).labels == {"made": "again"}


def test_change_waits_for_the_one_that_is_still_running(
    site, member, machine, open_driver, monkeypatch
):
    volume, other = site.spec.volume(member), open_driver(user="root")
    monkeypatch.setattr(shell, "_LOCK_SECONDS", 0)
    machine.run("rm -f /tmp/waiting /tmp/release; mkfifo /tmp/release")
    slow = "[ -e /tmp/waiting ] || { touch /tmp/waiting; read -r _ </tmp/release; }"
    with replaced_program(machine, "sync", slow), ThreadPoolExecutor() as threads:
        creation = threads.submit(site.driver.create_volume, volume, site.labels)
        until(lambda: machine.succeeds("test -e /tmp/waiting"))
        try:
            error = error_of(other.remove_volume, volume)
            assert other.facts().usable  # its cleanup leaves the folder in use
        finally:
            machine.run("timeout 30 sh -c 'echo >/tmp/release'")
        creation.result()
    assert (type(error), error.code) == (Unavailable, "host_busy")
    assert other.find_volume(volume).labels == site.labels


def test_connection_lost_during_a_change_leaves_nothing_and_can_be_retried(
    site, member, machine
):
    volume = site.spec.volume(member)
    for change, arguments in (
        (site.driver.create_volume, (volume, site.labels)),
        (site.driver.create_instance, (site.launch(member),)),
    ):
        before = machine.leftovers()
        with replaced_program(machine, "sync", DROP_CONNECTION):
            error = error_of(change, *arguments)
        assert (type(error), error.code) == (Unavailable, "connection_lost")
        until(lambda: temporary_files(machine), holds=lambda files: not files)
        assert machine.leftovers() == before
        change(*arguments)
    site.start(member)
    site.await_service(member)


def test_full_disk_fails_a_new_volume_and_a_restore(site, member, machine, copied):  # noqa: F811
    request = build_restore_request(site, copied[0], "a-data", STANDALONE_FLAGS)
    site.remove(member)
    with small_disk(machine, VOLUMES_DIR):
        error = error_of(site.driver.restore_volume, request, ignore, never)
        assert error.code == "disk_full"
        assert "129 MiB needed" in str(error.text)
        machine.run(f"cat /dev/zero >{VOLUMES_DIR}/filler", check=False)
        error = error_of(site.driver.create_volume, "a-data", site.labels)
        assert error.code == "disk_full"
        assert machine.run(f"ls -A {VOLUMES_DIR}") == "filler\n"
    assert site.driver.find_volume(site.spec.volume(member)).holds_data


def test_canceled_restore_creates_no_volume(site, machine, copied):  # noqa: F811
    request = build_restore_request(site, copied[0], "a-data", STANDALONE_FLAGS)
    machine.run("rm -f /tmp/waiting /tmp/release; mkfifo /tmp/release")
    slow = "trap '' TERM; touch /tmp/waiting; read -r _ </tmp/release"
    with replaced_program(machine, "find", slow):
        error = error_of(
            site.driver.restore_volume,
            request,
            ignore,
            lambda: machine.succeeds("test -e /tmp/waiting"),
        )
        assert site.driver.find_volume("a-data") is None
        machine.run("timeout 2 sh -c 'echo >/tmp/release'", check=False)
    assert error.code == "restore_stopped"
    site.driver.remove_volume("a-data")  # as a rollback does; waits for the script
    assert machine.leftovers("a-data") == temporary_files(machine) == []
