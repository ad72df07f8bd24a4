"""Two machines with sshd and Docker, shared by the tests of this package."""

from contextlib import ExitStack

import pytest

from clusters.core.hosts.access import SshAccess
from clusters.drivers.ssh import SshConnection
from tests.machines.private import start_machines


@pytest.fixture(scope="package")
def started():
    with start_machines("docker", 2) as machines:
        yield machines


@pytest.fixture
def machines(started):
    yield started
    started.restore()


@pytest.fixture
def machine(machines):
    return machines[0]


@pytest.fixture
def connect(machines):
    """Return a factory for connections, by default to the first machine as admin."""
    with ExitStack() as stack:

        def make(user="admin", **changes):
            defaults = {
                "address": machines[0].ssh_url(user),
                "private_key": machines.private_key,
            }
            ssh = SshConnection(SshAccess(**defaults | changes))
            stack.callback(ssh.close)
            return ssh

        yield make
