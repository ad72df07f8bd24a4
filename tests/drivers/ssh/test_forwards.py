"""Forwarded ports, and the folders of their local sockets."""

import shutil
import socket
import stat
import tempfile
from pathlib import Path

import pytest

from clusters.drivers.ssh.socket_folder import SocketFolder
from clusters.etcd.dialing import open_tunnel
from tests.drivers.ssh.failures import code_of
from tests.up.panels import until

SSHD = ("127.0.0.1", 22)
PING = b"GET /_ping HTTP/1.0\r\n\r\n"


def greeting(path):
    with open_tunnel(str(path), 30) as client:
        return client.recv(4)


@pytest.mark.real
def test_a_forward_is_private_survives_reconnects_and_is_removed(connect, machine):
    ssh = connect()
    path = ssh.forward(SSHD)

    assert stat.S_IMODE(path.parent.stat().st_mode) == 0o700
    assert greeting(path) == b"SSH-"
    with machine.configure_sshd("AllowTcpForwarding no"):
        assert greeting(path) == b""
        assert code_of(ssh.check_forward, SSHD) == "forwarding_disabled"
    assert greeting(path) == b"SSH-"
    assert code_of(ssh.check_forward, ("127.0.0.1", 1)) == "forward_failed"
    ssh.close()
    assert not path.parent.exists()


@pytest.mark.real
def test_a_client_that_gives_up_on_a_frozen_server_leaves_no_channel(connect, machine):
    ssh = connect()
    count = "ss -Hxp | grep -c '\"sshd\"'; true"
    ssh.connect()
    before = int(machine.run(count))
    machine.run("systemctl kill --signal=STOP --kill-who=main docker")
    try:
        with open_tunnel(str(ssh.forward("/run/docker.sock")), 30) as client:
            client.sendall(PING)
            until(lambda: int(machine.run(count)), holds=lambda now: now > before)
        until(lambda: int(machine.run(count)), holds=lambda now: now <= before)
    finally:
        machine.run("systemctl kill --signal=CONT --kill-who=main docker")


@pytest.mark.real
def test_a_client_that_has_finished_sending_still_gets_its_response(connect):
    with open_tunnel(str(connect().forward("/run/docker.sock")), 30) as client:
        client.sendall(PING)
        client.shutdown(socket.SHUT_WR)

        assert client.recv(4) == b"HTTP"


@pytest.mark.real
def test_a_forward_returns_after_its_folder_was_cleaned_away(connect):
    ssh = connect()
    shutil.rmtree(ssh.forward(SSHD).parent)

    assert greeting(ssh.forward(SSHD)) == b"SSH-"


@pytest.fixture
def parent(monkeypatch):
    with tempfile.TemporaryDirectory() as folder:
        monkeypatch.setattr(tempfile, "tempdir", folder)
        yield Path(folder)


def test_only_the_folders_of_ended_processes_are_removed(parent):
    living = SocketFolder()
    (parent / "etcdpanel-ssh-deadbeef").mkdir()
    other = parent / "etcdpanel-ssh-somebody"
    other.mkdir()
    (other / "notes").touch()

    new = SocketFolder()

    assert set(parent.iterdir()) == {living.path, new.path, other}
    living.remove()
    new.remove()
