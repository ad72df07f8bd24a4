import socket

import pytest

from etcdpanel.up import listener
from etcdpanel.up.console import LaunchError


@pytest.mark.parametrize(
    ("bind", "address"),
    [
        ("127.0.0.1", "http://127.0.0.1:8000"),
        ("0.0.0.0", "http://127.0.0.1:8000"),
        ("::1", "http://[::1]:8000"),
        ("::", "http://[::1]:8000"),
        ("10.1.2.3", "http://10.1.2.3:8000"),
    ],
)
def test_url_can_be_opened_by_a_local_browser(bind, address):
    assert listener.local_url(bind, 8000) == address


def test_local_user_needs_no_tunnel(monkeypatch):
    monkeypatch.delenv("SSH_CONNECTION", raising=False)

    assert listener.ssh_tunnel_command("127.0.0.1", 8000) == ""


def test_ssh_user_gets_a_tunnel_command(monkeypatch):
    monkeypatch.setenv("SSH_CONNECTION", "192.0.2.9 50000 192.0.2.1 22")
    monkeypatch.setenv("USER", "ana")

    line = listener.ssh_tunnel_command("127.0.0.1", 8000)

    assert line == "ssh -L 8000:127.0.0.1:8000 ana@192.0.2.1"


def test_unavailable_bind_address_is_named():
    with pytest.raises(LaunchError, match=r"ETCDPANEL_BIND=192\.0\.2\.1"):
        listener.listen("192.0.2.1", 20999)


def test_socket_accepts_connections_before_a_server_runs():
    with listener.listen("127.0.0.1", 0) as held:
        socket.create_connection(held.getsockname(), timeout=60).close()
