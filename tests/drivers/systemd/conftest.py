"""Fixtures for the systemd driver's tests on a real machine."""

from contextlib import ExitStack, closing, contextmanager

import pytest

from clusters.core.errors import BackendError
from clusters.drivers.releases.cache import ReleaseCache
from clusters.drivers.systemd import SystemdDriver
from tests.drivers.conftest import connect_to, systemd_host
from tests.machines.private import start_machines

# Ends the SSH connection on which the calling command runs.
DROP_CONNECTION = """
pid=$$
until grep -q '^sshd' /proc/$pid/comm; do pid=$(($(ps -o ppid= -p $pid))); done
kill -9 $pid
tail --pid=$pid --sleep-interval=0.05 -f /dev/null
"""


@pytest.fixture(scope="package")
def machine():
    """Start a machine that these tests may reboot and damage."""
    with start_machines("systemd", 1) as machines:
        yield machines[0]


@pytest.fixture(scope="package")
def ssh(machine):
    with closing(connect_to(machine)) as connection:
        yield connection


@pytest.fixture
def host_setup(machine, ssh, tmp_path):
    return systemd_host(machine, ssh, tmp_path, "3.6")


@pytest.fixture
def open_driver(machine, ssh, tmp_path):
    """Return a factory for drivers with another login or other sources of etcd."""
    with ExitStack() as stack:

        def build(*folders, user="", url="", identity="", data_folder=""):
            login = ssh
            if user:
                login = stack.enter_context(closing(connect_to(machine, user)))
            cache = ReleaseCache(tmp_path, url)
            return SystemdDriver(login, cache, folders, identity, data_folder)

        yield build


@contextmanager
def replaced_program(machine, name, script):
    """Put a script before a program in the PATH of SSH sessions and sudo."""
    file = f"/usr/local/bin/{name}"
    machine.run(f"cat >{file}; chmod +x {file}", stdin=f"#!/bin/sh\n{script}\n")
    try:
        yield
    finally:
        machine.run(f"rm -f {file}")


@contextmanager
def small_disk(machine, path, size="1m"):
    machine.run(f"mkdir -p {path}; mount -t tmpfs -o size={size},mode=755 none {path}")
    try:
        yield
    finally:
        machine.run(f"umount {path}")


def error_of(method, *args, **keywords):
    with pytest.raises(BackendError) as raised:
        method(*args, **keywords)
    assert str(raised.value.text)
    return raised.value


def temporary_files(machine):
    folders = "/var/lib/etcdpanel /opt/etcdpanel /etc/systemd/system"
    return machine.run(f"find {folders} -maxdepth 1 -name '.*'", check=False).split()
