"""A resolver that hangs delays only the hosts that need it, and only briefly."""

import socket
import threading
import uuid
from contextlib import ExitStack, closing

import pytest

from clusters.drivers import addresses
from clusters.etcd import host_names
from tests.drivers.ssh.failures import code_of
from tests.drivers.ssh.test_login import on_loopback
from tests.support.ports import free_port
from tests.up.panels import until

GETADDRINFO = socket.getaddrinfo


class Resolver:
    """Resolves every name to 127.0.0.1, but only while `answers` is set."""

    def __init__(self):
        self.answers = threading.Event()
        self.lookups = []

    def getaddrinfo(self, host, port, family=0, type=0, proto=0, flags=0):  # noqa: A002 (its signature)
        if flags & socket.AI_NUMERICHOST:  # parses the address without a query
            return GETADDRINFO(host, port, family, type, proto, flags)
        self.lookups.append(host)
        self.answers.wait(60)
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port or 0))]


@pytest.fixture
def resolver(monkeypatch):
    resolver = Resolver()
    monkeypatch.setattr(socket, "getaddrinfo", resolver.getaddrinfo)
    yield resolver
    resolver.answers.set()


def test_an_overdue_lookup_yields_the_previous_addresses(resolver, monkeypatch):
    monkeypatch.setattr(host_names, "_LOOKUP_SECONDS", 0.05)
    name = f"{uuid.uuid4().hex}.test"

    assert addresses.resolve(name) == ()
    resolver.answers.set()
    assert until(lambda: addresses.resolve(name)) == ("127.0.0.1",)

    resolver.answers.clear()
    monkeypatch.setattr(host_names, "_CACHE_SECONDS", 0)
    assert {addresses.resolve(name) for _ in range(5)} == {("127.0.0.1",)}
    assert (
        until(lambda: resolver.lookups.count(name), holds=lambda count: count > 1) == 2
    )


def test_lookups_that_hang_do_not_block_a_login_by_address(resolver):
    port = free_port()
    with ExitStack() as stack:
        for number in range(33):  # asyncio has at most 32 threads by default
            ssh = on_loopback(port, address=f"ssh://me@m{number}.test:{port}")
            stack.enter_context(closing(ssh))
            assert code_of(ssh.connect, 0) == "host_unreachable"
        until(lambda: len(set(resolver.lookups)), holds=lambda count: count >= 33)

        assert code_of(on_loopback(port).connect) == "ssh_refused"
