"""An examination says what it found, or names the cause of a failure."""

import http.server
import json
import socketserver
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from clusters.core.errors import BackendError
from clusters.core.external.examination import Examination, Permissions
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import Route
from clusters.engine.external.examination import examine_cluster
from clusters.engine.external.survey import survey_cluster
from clusters.pki import certificates
from tests.pki.authorities import authority, leaf
from tests.support.etcd.tcp_balancer import serving, tcp_balancer
from tests.support.external.external_etcd import ROOT_PASSWORD, running_etcd
from tests.support.ports import free_ports
from tests.up.panels import until

READER = {"user": "reader", "password": "planted-reader-password"}


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with running_etcd(tmp_path_factory.mktemp("secure"), 3, tls=True) as etcd:
        yield etcd


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    with running_etcd(tmp_path_factory.mktemp("plain")) as etcd:
        yield etcd


def at(*urls, **fields):
    return ConnectionSettings(endpoints=urls, **fields)


def failure(settings, expected_id=0):
    with pytest.raises(BackendError) as raised:
        examine_cluster(settings, expected_id)
    assert raised.value.advice
    return raised.value


def codes(found):
    return [warning.code for warning in found.warnings]


def restart(member, *flags):
    member.kill()
    member.flags += flags
    member.start()


@pytest.mark.real
def test_examination_lists_the_cluster_and_survives_json(secure):
    found = examine_cluster(secure.settings)
    assert (found.size, found.version[:3], found.warnings) == (3, "3.6", ())
    assert (found.has_tls, found.has_auth) == (True, False)
    assert found.permissions == Permissions()
    assert [(e.route, e.member_ids) for e in found.endpoints] == [
        (Route.MEMBER, (member.id,)) for member in found.members
    ]
    assert Examination.from_json(json.loads(json.dumps(found.as_json()))) == found


@pytest.mark.real
def test_endpoint_that_is_down_and_unconfirmed_members_are_warnings(secure):
    dead = f"https://127.0.0.1:{free_ports(1)[0]}"
    found = examine_cluster(replace(secure.settings, endpoints=(dead, secure.urls[0])))
    assert codes(found) == ["endpoint_refused", "member_not_reachable"]
    assert found.unconfirmed_urls == tuple(secure.urls[1:])
    assert Examination.from_json(found.as_json()) == found


@pytest.mark.real
def test_wrong_port_or_scheme_is_named(secure, plain):
    peer, url = plain.members[0].peer_url, plain.urls[0]
    expected = {
        peer: "endpoint_is_peer_port",
        peer.replace("http:", "https:"): "endpoint_is_peer_port",
        url.replace("http:", "https:"): "endpoint_needs_http",
        secure.urls[0].replace("https:", "http:"): "endpoint_needs_https",
        f"http://127.0.0.1:{free_ports(1)[0]}": "endpoint_refused",
    }
    assert {one: failure(at(one)).code for one in expected} == expected
    assert failure(at(url, peer)).code == "endpoint_is_peer_port"


@pytest.mark.real
def test_wrong_certificates_are_named(secure):
    now, given = (
        datetime.now(UTC),
        replace(secure.settings, endpoints=(secure.urls[0],)),
    )
    other_ca = certificates.create_ca("other-ca", now)
    subject = certificates.Subject(common_name="client")
    foreign = certificates.issue(other_ca, subject, now)
    old = certificates.issue(other_ca, subject, now - timedelta(9), timedelta(1))
    cases = [
        ("endpoint_ca_unknown", {"ca": other_ca.certificate}, "CN=etcd-ca"),
        ("endpoint_ca_unknown", {"ca": ""}, "no CA was given"),
        ("endpoint_name_mismatch", {"server_name": "etcd.test"}, "localhost"),
        ("endpoint_needs_certificate", {"certificate": "", "key": ""}, "requires"),
        ("endpoint_tls_failed", {"key": foreign.key}, "KEY_VALUES_MISMATCH"),
        (
            "endpoint_client_refused",
            {"certificate": foreign.certificate, "key": foreign.key},
            "CN=other-ca",
        ),
        (
            "endpoint_client_expired",
            {"certificate": old.certificate, "key": old.key},
            "valid only from",
        ),
    ]
    for code, changes, words in cases:
        error = failure(replace(given, **changes))
        assert (error.code, words in str(error)) == (code, True), str(error)


@pytest.mark.real
def test_host_names_and_ipv6_literals_work(secure, plain):
    literal = "[::ffff:127.0.0.1]"
    for host in ("localhost", literal):
        assert examine_cluster(at(plain.urls[0].replace("127.0.0.1", host))).size == 1
    peer = plain.members[0].peer_url.replace("127.0.0.1", literal)
    assert failure(at(peer)).code == "endpoint_is_peer_port"
    url = secure.urls[0].replace("127.0.0.1", literal)
    settings = replace(secure.settings, endpoints=(url,))
    assert failure(settings).code == "endpoint_name_mismatch"
    assert examine_cluster(replace(settings, server_name="localhost")).size == 3


@pytest.mark.real
def test_auto_tls_expired_certificate_and_tls_peer_port_are_named(tmp_path):
    then = datetime.now(UTC) - timedelta(9)
    ca = certificates.create_ca("old-ca", then)
    subject = certificates.Subject(names=("127.0.0.1",))
    pair = certificates.issue(ca, subject, then, timedelta(1))
    (tmp_path / "old.crt").write_text(pair.certificate)
    (tmp_path / "old.key").write_text(pair.key)
    with running_etcd(tmp_path) as etcd:
        member = etcd.members[0]
        url, peer = (
            u.replace("http:", "https:") for u in (member.url, member.peer_url)
        )

        def code(endpoint=url):
            survey = survey_cluster(at(endpoint, ca=ca.certificate), 5)
            return survey.answers[0].problem.code

        listen = (f"--listen-client-urls={url}", f"--listen-peer-urls={peer}")
        restart(member, *listen, "--auto-tls", "--peer-auto-tls")
        until(lambda: code() == "endpoint_auto_tls")
        assert code(peer) == "endpoint_is_peer_port"
        files = (f"--cert-file={tmp_path}/old.crt", f"--key-file={tmp_path}/old.key")
        restart(member, *files, "--auto-tls=false")
        until(lambda: code() == "endpoint_certificate_expired")


@pytest.mark.real
def test_faults_are_named_although_the_two_tls_libraries_differ(tmp_path):
    root = authority("root")
    issuing, old = authority("issuing", root), authority("old", root, days=(-9, -1))
    ip = "127.0.0.1"
    with running_etcd(tmp_path, tls=True) as etcd:

        def problem(server, **changes):
            """etcd reads its certificate again for each connection."""
            (tmp_path / "pki/server.crt").write_text(server.pem + server.issuer.pem)
            (tmp_path / "pki/server.key").write_text(server.key)
            settings = replace(etcd.settings, **{"ca": root.pem} | changes)
            found = survey_cluster(settings, 10).answers[0].problem
            return found and f"{found.code}: {found} {found.advice}"

        def with_key(key):
            return leaf(issuing, ip, key=key)

        anonymous = {"certificate": "", "key": ""}
        as_dns_name = x509.SubjectAlternativeName([x509.DNSName(ip)])
        for accepted in (
            leaf(issuing, ip),
            with_key(rsa.generate_private_key(65537, 1024)),
            authority("server", issuing, as_dns_name, has_key_usage=False),
        ):
            assert problem(accepted, ca=issuing.pem) is None
            missing = problem(accepted, ca=issuing.pem, **anonymous)
            assert missing.startswith("endpoint_needs_certificate")
        wildcard = leaf(issuing, "*.etcd.ns.svc")
        named = leaf(issuing, name="etcd.test")
        for server, words in (
            (with_key(ed25519.Ed25519PrivateKey.generate()), "of the type Ed25519"),
            (with_key(ec.generate_private_key(ec.SECP521R1())), "of the type P-521"),
            (with_key(ec.generate_private_key(ec.SECP224R1())), "_FAILURE. Check"),
            (leaf(issuing, name=ip), "has no subject alternative names"),
            (named, "give etcd.test as the server name"),
            (wildcard, "such as etcd.etcd.ns.svc,"),
            (leaf(old, ip), "endpoint_ca_expired: The CA CN=old in the chain"),
        ):
            assert words in problem(server)
        assert problem(wildcard, server_name="etcd.etcd.ns.svc") is None
        assert problem(named, server_name="etcd.test") is None
        client = leaf(old)
        files = {"certificate": client.pem + old.pem, "key": client.key}
        assert "whose CA CN=old is valid only" in problem(leaf(issuing, ip), **files)

        (tmp_path / "root.crt").write_text(etcd.settings.ca + root.pem)
        restart(etcd.members[0], f"--trusted-ca-file={tmp_path}/root.crt")
        client, server = leaf(issuing), leaf(issuing, ip)
        files = {"ca": issuing.chain, "key": client.key}
        chain = client.pem + issuing.pem
        until(lambda: problem(server, certificate=chain, **files) is None)
        refusal = problem(server, certificate=client.pem, **files)
        assert refusal.startswith("endpoint_client_refused")
        assert "append that CA's certificate" in refusal


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.5", "3.6", "3.7"])
def test_a_plain_port_for_http_only_is_named(tmp_path, line):
    url = f"http://127.0.0.1:{free_ports(1)[0]}"
    with running_etcd(tmp_path, line=line, flags=[f"--listen-client-http-urls={url}"]):
        assert failure(at(url)).code == "endpoint_without_grpc"


def test_other_programs_are_not_taken_for_etcd():
    class Web(http.server.BaseHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def handle(self):
            with suppress(OSError):
                super().handle()

    class Closing(socketserver.BaseRequestHandler):
        pass

    class Silent(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(OSError):
                self.rfile.read()

    web, closing, silent = free_ports(3)
    with serving(web, Web), serving(closing, Closing), serving(silent, Silent):
        for scheme in ("http", "https"):
            error = failure(at(f"{scheme}://127.0.0.1:{web}"))
            assert error.code == "endpoint_not_etcd"
        assert failure(at(f"http://127.0.0.1:{closing}")).code == "endpoint_silent"
        survey = survey_cluster(at(f"http://127.0.0.1:{silent}"))
        assert survey.answers[0].problem.code == "endpoint_silent"


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_credentials_are_tested_and_never_sent_to_another_cluster(
    tmp_path, plain, line
):
    with running_etcd(tmp_path, line=line) as etcd, tcp_balancer(etcd.urls) as relay:
        etcd.etcdctl("user", "add", "{user}:{password}".format(**READER))
        etcd.enable_auth()
        root = at(relay.url, **etcd.login)
        other_id = int(examine_cluster(plain.settings).cluster_id, 16)

        assert failure(root, other_id).code == "endpoint_other_cluster"
        mixed = replace(root, endpoints=(plain.urls[0], relay.url))
        assert failure(mixed).code == "endpoints_of_two_clusters"
        (answer,) = survey_cluster(root, 10, other_id).answers
        assert answer.problem.code == "endpoint_other_cluster"
        assert ROOT_PASSWORD.encode() not in relay.sent

        found = examine_cluster(root)
        assert ROOT_PASSWORD.encode() in relay.sent
        assert ROOT_PASSWORD not in json.dumps(found.as_json())
        assert (found.has_auth, found.permissions.snapshots) == (True, True)
        assert found.warnings == ()
        peer = replace(root, endpoints=(etcd.members[0].peer_url,))
        assert failure(peer).code == "endpoint_is_peer_port"
        assert failure(at(relay.url)).code == "login_needed"
        assert failure(replace(root, password="wrong")).code == "login_refused"
        weak = examine_cluster(replace(root, **READER))
        assert codes(weak) == ["login_too_weak"]
        assert weak.permissions == Permissions(snapshots=False, maintenance=False)


@pytest.mark.real
def test_password_for_a_cluster_without_authentication_is_a_warning(plain):
    found = examine_cluster(replace(plain.settings, **READER))
    assert (found.has_auth, codes(found)) == (False, ["login_not_wanted"])


@pytest.mark.real
def test_certificate_user_needs_no_password_and_only_grpc(tmp_path):
    http_url = f"https://127.0.0.1:{free_ports(1)[0]}"
    flags = [f"--listen-client-http-urls={http_url}"]
    with running_etcd(tmp_path, tls=True, flags=flags) as etcd:
        settings = etcd.settings
        etcd.enable_auth()
        assert codes(examine_cluster(settings)) == ["login_too_weak", "no_metrics"]
        assert examine_cluster(etcd.settings).permissions == Permissions()
        etcd.etcdctl("user", "add", "client", "--no-password")
        assert codes(examine_cluster(settings)) == ["login_too_weak", "no_metrics"]
        etcd.etcdctl("user", "grant-role", "client", "root")
        assert examine_cluster(settings).permissions == Permissions()
        assert failure(replace(etcd.settings, password="x")).code == "login_refused"
        pages = replace(settings, endpoints=(http_url,))
        assert failure(pages).code == "endpoint_without_grpc"


@pytest.mark.real
def test_lost_quorum_is_not_taken_for_wrong_credentials(tmp_path):
    with running_etcd(tmp_path, 2) as etcd:
        etcd.enable_auth()
        etcd.members[1].kill()

        def report_without_quorum():
            answer = survey_cluster(etcd.settings).answers[0]
            return answer.problem.code == "login_without_quorum" and answer.report

        report = until(report_without_quorum)
    assert (report.serves, report.is_login_refused) == (False, False)
    assert report.cluster_id
