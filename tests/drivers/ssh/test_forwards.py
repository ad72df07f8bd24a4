"""Forwarded ports, and the folders of their local sockets."""

import shutil
import stat
import tempfile
from pathlib import Path

import pytest

from clusters.drivers.ssh.socket_folder import SocketFolder
from clusters.etcd.dialing import open_tunnel
from tests.drivers.ssh.failures import code_of

SSHD = ("127.0.0.1", 22)


def greeting(path):
    with open_tunnel(str(path), 30) as client:
        return client.recv(4)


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
