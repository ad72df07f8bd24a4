"""The connection to real members that run with the panel's TLS flags."""

import socket
import socketserver
import tempfile
import threading
from contextlib import ExitStack, suppress
from dataclasses import replace
from datetime import timedelta

import pytest

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Tunnel
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.tls import files
from clusters.etcd import auth_detection
from clusters.etcd.channels import ChannelPool
from clusters.etcd.compat import etcdrpc
from clusters.etcd.connection import EtcdConnection
from clusters.pki.certificates import sign_crl
from clusters.pki.inspection import describe
from tests.drivers.tls_sites import leaf_file, new_ca, now, trust_of, with_tls
from tests.up.panels import until

pytestmark = [
    pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"]),
    pytest.mark.real,
]

NAME, TIMEOUT = "etcd1", 20.0
LOOPBACK = ("127.0.0.1",)


@pytest.fixture
def site(site_with, line):
    site = with_tls(site_with(line, 1))
    site.build()
    return site


class _Forwarder(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(self.server.target) as target:
            back = threading.Thread(target=_copy, args=(target, self.request))
            back.start()
            _copy(self.request, target)
            back.join()


def _copy(source, target):
    with suppress(OSError):
        while chunk := source.recv(1 << 16):
            target.sendall(chunk)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def tunneled():
    """Return a function that routes an access through Unix sockets, as SSH does."""
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())

        def forward(endpoint):
            path = f"{folder}/{endpoint.address}"
            server = socketserver.ThreadingUnixStreamServer(path, _Forwarder)
            server.daemon_threads, server.target = True, (endpoint.host, endpoint.port)
            stack.enter_context(server)
            threading.Thread(target=server.serve_forever, args=(0.02,)).start()
            stack.callback(server.shutdown)
            return replace(endpoint, tunnel=Tunnel(path, lambda _: None))

        yield lambda access: replace(
            access, client=forward(access.client), peer=forward(access.peer)
        )


def connect(access, pool=None, **credentials):
    changed = replace(access, credentials=replace(access.credentials, **credentials))
    return EtcdConnection(lambda _: changed, pool)


def put_file(site, name, content):
    site.driver.put_files(site.id_of(site.spec.members[0]), {name: content})


def test_every_call_works_by_certificate_directly_and_tunneled(site, tunneled):
    site.enable_authentication(site.spec.members[0])
    for access in (site.access(NAME), tunneled(site.access(NAME))):
        etcd = connect(access)
        with site.client(site.spec.members[0]) as client:
            revision = client.put("greeting", "hello").header.revision
        report = etcd.probe(NAME, TIMEOUT)
        assert (report.serves, report.revision) == (True, revision)
        assert (report.wants_login, report.is_authenticated) == (True, True)
        assert "etcd_server_has_leader 1" in etcd.metrics(NAME, TIMEOUT)
        assert etcd.await_peer_answer(NAME, TIMEOUT)
        assert etcd.probe_proxy(NAME, TIMEOUT) is False
        for port in ("client", "peer"):
            served = etcd.served_certificate(NAME, port, TIMEOUT)
            assert ("localhost" in describe(served).names) == (port == "client")

        members = etcd.membership(NAME)
        members.update_peer_url(report.member_id, access.peer.url)
        members.add_learner(f"https://127.0.0.1:{revision}")  # a new ID each time
        members.remove(next(one.id for one in members.listed() if one.is_learner))
        members.disarm(report.member_id)
        assert (members.listed(), members.alarmed()) == (report.members, frozenset())

        snapshots = etcd.snapshots(NAME)
        assert snapshots.keys(revision) == 1
        assert snapshots.hashed(revision).hash_kv
        assert b"hello" in b"".join(snapshots.copy(lambda: False))

        maintenance = etcd.maintenance(NAME)
        maintenance.compact(revision)
        maintenance.defragment()
        maintenance.test_write()
        assert maintenance.alarms() == frozenset()
        assert maintenance.releases().server == report.version


def test_pooled_probes_follow_authentication_with_few_requests(site, monkeypatch):
    requests, http_get = [], auth_detection.http_get
    monkeypatch.setattr(
        auth_detection, "http_get", lambda *a: requests.append(a) or http_get(*a)
    )
    member, pool = site.spec.members[0], ChannelPool(1)
    etcd = connect(site.access(NAME), pool)

    def flags(connection=etcd):
        report = connection.probe(NAME, TIMEOUT)
        assert report.serves
        return report.wants_login, report.is_authenticated

    assert flags() == (False, False)
    site.enable_authentication(member)
    assert flags() == (True, True)
    requests.clear()
    with site.client(member) as client:
        client.put("greeting", "hello")
        assert flags() == flags() == (True, True)
        assert not requests
        stranger = connect(site.access(NAME), trust=trust_of(site.client_ca, "nobody"))
        assert flags(stranger) == (True, False)
        etcdrpc.AuthStub(client.channel).AuthDisable(etcdrpc.AuthDisableRequest())
    assert flags() == (False, False)
    pool.close_idle(0)


def test_each_failed_handshake_has_its_own_error(site, tunneled):
    direct = site.access(NAME)
    trust, ca = direct.credentials.trust, site.client_ca
    accesses = (direct, tunneled(direct))

    def errors(**credentials):
        return {connect(a, **credentials).probe(NAME, TIMEOUT).error for a in accesses}

    foreign = replace(trust_of(new_ca()), roots=trust.roots)
    assert errors(trust=foreign) == {TlsFailure.REFUSED}
    assert errors(trust=replace(trust, cert="", key="")) == {TlsFailure.REFUSED}
    plain = replace(direct, client=replace(direct.client, scheme="http"))
    assert connect(plain).probe(NAME, TIMEOUT).error == TlsFailure.PORT_IS_HTTPS
    revoked = {describe(trust.cert).serial: now()}
    put_file(site, files.CRL_FILE, sign_crl(ca, revoked, now()))
    assert errors() == {TlsFailure.REFUSED}

    year = timedelta(days=366)
    for content, failure in (
        (leaf_file(ca, LOOPBACK, now() - year), TlsFailure.EXPIRED),
        (leaf_file(ca, LOOPBACK, now() + year), TlsFailure.NOT_YET_VALID),
        (leaf_file(ca, ("other.test",)), TlsFailure.NAME_MISMATCH),
        (leaf_file(new_ca(), LOOPBACK), TlsFailure.UNKNOWN_AUTHORITY),
    ):
        put_file(site, files.SERVER_FILE, content)
        assert errors() == {failure}
        for etcd in (connect(a, trust=foreign) for a in accesses):
            served = etcd.served_certificate(NAME, "client", TIMEOUT)
            assert served == describe(content).pem


def test_a_plain_member_serves_no_certificate(site_with, line):
    site = site_with(line, 1)
    site.build()
    etcd = with_tls(site).etcd
    assert etcd.probe(NAME, TIMEOUT).error == TlsFailure.PORT_IS_HTTP
    assert etcd.served_certificate(NAME, "client", TIMEOUT) == ""
    site.remove(site.spec.members[0])
    assert etcd.probe(NAME, TIMEOUT).error == "connection refused"
    assert etcd.served_certificate(NAME, "peer", TIMEOUT) == ""


def test_the_leader_promotes_a_learner_by_certificate(site_with, line):
    site = with_tls(site_with(line, 2))
    both = site.spec
    first, second = both.members
    site.spec = replace(both, size=1, members=(first,))
    site.build()
    site.enable_authentication(first)
    site.spec = both
    members = site.etcd.membership(first.name)
    members.add_learner(both.peer_url(second))
    flags = (*site.launch(second).flags, "--initial-cluster-state=existing")
    site.make(second, flags=flags)
    site.start(second)
    learner = next(one.id for one in members.listed() if one.is_learner)

    def promote():
        with suppress(BackendError):  # until it has caught up
            members.promote(learner)
        return site.etcd.probe(second.name, TIMEOUT)

    assert until(promote, holds=lambda report: report.serves).is_authenticated
