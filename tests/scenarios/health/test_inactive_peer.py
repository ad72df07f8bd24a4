"""etcd keeps a restarted peer inactive if an old message fails after the reconnect."""

import socket
import socketserver
import threading
from contextlib import contextmanager, suppress
from types import SimpleNamespace

import pytest

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.health.partitions import find_broken_links
from clusters.engine.health.full_check import probe_etcd
from clusters.engine.health.peer_connections import read_active_peers
from clusters.engine.probes import has_open_stream
from clusters.engine.steps import membership
from clusters.etcd.connection import EtcdConnection
from tests.support import builders
from tests.support.etcd.tcp_balancer import _relay, serving
from tests.support.external.external_etcd import running_etcd
from tests.support.ports import free_ports
from tests.up.panels import until

SPEC = builders.spec(
    *map(builders.machine, (1, 2)), size=2, accept=("no_tls", "size_even")
)
NAMES = [member.name for member in SPEC.members]


@contextmanager
def delaying_proxy(member):
    """Proxy a stopped member's peer port; the first message waits for `release`."""
    (port,) = free_ports(1)
    member.flags.append(f"--listen-peer-urls=http://127.0.0.1:{port}")
    proxy = SimpleNamespace(held=threading.Event(), release=threading.Event())

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with suppress(OSError):
                is_message = self.request.recv(4, socket.MSG_PEEK) == b"POST"
                if is_message and not proxy.held.is_set():
                    proxy.held.set()
                    proxy.release.wait()
                    return
                with socket.create_connection(("127.0.0.1", port)) as backend:
                    _relay(self.request, backend, bytearray())

    with serving(Endpoint.from_url(member.peer_url).port, Handler):
        try:
            yield proxy
        finally:
            proxy.release.set()


def build_job(cluster):
    urls = {member.name: member.url for member in cluster.members}
    etcd = EtcdConnection(lambda n: MemberAccess(client=Endpoint.from_url(urls[n])))
    logs = {SPEC.instance(SPEC.member(m.name)): m.folder for m in cluster.members}
    driver = SimpleNamespace(
        log_tail=lambda name, _: (logs[name] / "etcd.log").read_text().splitlines()
    )
    drivers = dict.fromkeys(SPEC.hosts, driver)
    backends = SimpleNamespace(etcd=lambda _: etcd, drivers=drivers, facts={})
    return SimpleNamespace(
        spec=SPEC, etcd=etcd, backends=backends, waited=0, record=lambda _: None
    )


@pytest.mark.parametrize("line", ["3.5", "3.7"])
def test_two_voters_have_no_partition_and_can_add_a_member(tmp_path, line):
    with running_etcd(tmp_path, line=line, names=NAMES) as cluster:
        job, restarted = build_job(cluster), cluster.members[1]
        etcd, reports = job.etcd, job.etcd.probe_all(NAMES, 30)
        first, second = (reports[name].member_id for name in NAMES)

        def find_links():
            probes = probe_etcd(SPEC, job.backends)
            assert len(probes.active_peers) == 2
            return find_broken_links(SPEC, probes.reports, probes.active_peers)

        def add_learner():
            # In the same second, the same URL would get the ID of the removed learner.
            new_url = f"http://127.0.0.1:{free_ports(1)[0]}"
            observed = membership.fetch_membership(job, 30)
            try:
                membership._choose_voter(job, observed).add_learner(new_url)
            except BackendError as error:
                return str(error)
            return "added"

        restarted.kill()
        with delaying_proxy(restarted) as proxy:
            until(proxy.held.is_set)
            restarted.start()
            cluster.wait_healthy()
            until(lambda: has_open_stream(SPEC, job.backends, "etcd1", second))
            membership.fetch_membership(job, 30).calls.move_leader(first)
            # etcd refuses changes in the first 5 s, when all streams are opened.
            job.waited = membership.SECONDS_PER_VOTER
            until(lambda: add_learner() == "added")
            listed = membership.fetch_membership(job, 30)
            listed.calls.remove(next(m.id for m in listed.members if m.is_learner))

            proxy.release.set()
            until(lambda: not read_active_peers(SPEC, etcd, reports).get("etcd1", True))
            assert find_links() == ()
            job.waited = 0
            assert "unhealthy cluster" in add_learner()
            job.waited = membership.SECONDS_PER_VOTER
            assert add_learner() == "added"
