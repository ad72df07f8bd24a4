"""Patroni and kube-apiserver stay attached over TLS through a renewal and an upgrade.

Both are configured with the examples that come with their certificates.
"""

import secrets
import socket
import ssl

import pytest
import yaml

from tests.clients.kubernetes import api_server
from tests.clients.patroni import LEADER_KEY, assert_setting_reaches_all, patroni
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import version
from tests.support.tls.tls_clients import etcdctl
from tests.support.tls.tls_snippets import examples, issue_by_command
from tests.up.panels import until

NAME = "shared"
AGE = (
    "from tests.support.tls.aged_certificates import *; age({0!r}, 30); make_due({0!r})"
)


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture(params=[False, True], ids=["certificates", "authentication"])
def password(request, driven):
    """Create the cluster; return Patroni's password if authentication is on."""
    driven.succeeded(driven.create(NAME, "local", tls=True, version=version("3.5")))
    if not request.param:
        return ""
    chosen = secrets.token_hex(16)
    add_user(driven, "patroni", "/service/", password=chosen)
    add_user(driven, "kubernetes", "", no_password=True)
    post(driven, "enable-auth", {"accept": ["gateway_clients_refused"]})
    return chosen


@pytest.fixture
def files(driven, password, tmp_path):
    return issue_by_command(driven, NAME, "kubernetes", tmp_path / "certificate")


@pytest.fixture
def kubernetes(files, tmp_path):
    flags = examples(files)["kube-apiserver"].split()
    with api_server(tmp_path / "kubernetes", flags, cwd=files.folder) as server:
        yield server


@pytest.fixture
def postgres(driven, password, tmp_path):
    """Each node with a session, which a demotion or a restart would end."""
    flags = ["--for-gateway"] if password else []
    own = issue_by_command(driven, NAME, "patroni", tmp_path / "patroni", *flags)
    example = examples(own)["Patroni"].replace("USER", "patroni")
    settings = yaml.safe_load(example.replace("PASSWORD", repr(password)))["etcd3"]
    assert ("password" in settings) == bool(password)
    with (
        patroni(settings, [own.ca, own.certificate, own.key]) as (primary, replica),
        primary.connect() as first,
        replica.connect() as second,
    ):
        yield [(primary, first), (replica, second)]


def post(driven, path, body):
    status, answer = driven.ask("POST", f"/clusters/{NAME}/{path}/", body)
    assert status in {200, 201}, answer


def add_user(driven, name, prefix, **fields):
    role = {"name": name, "permissions": [{"key": prefix, "prefix": True}]}
    post(driven, "auth/roles", role)
    post(driven, "auth/users", {"name": name, "roles": [name], **fields})


def renew(driven, files):
    """Age the members' certificates, and wait until each serves a renewed one."""
    members = endpoints(driven, NAME)
    first = max(served_expiry(member, files) for member in members)
    driven.manage("shell", "-c", AGE.format(NAME))
    until(lambda: all(served_expiry(member, files) > first for member in members))


def served_expiry(endpoint, files):
    host, _, port = endpoint.rpartition(":")
    context = ssl.create_default_context(cafile=files.ca)
    context.load_cert_chain(files.certificate, files.key)
    with (
        socket.create_connection((host, int(port)), 60) as plain,
        context.wrap_socket(plain, server_hostname=host) as secure,
    ):
        return ssl.cert_time_to_seconds(secure.getpeercert()["notAfter"])


def test_clients_follow_a_renewal_and_an_upgrade(driven, files, kubernetes, postgres):
    created = set()

    def assert_both_work(prefix, work_mem):
        created.update(kubernetes.create(prefix, 5))
        assert until(kubernetes.listed).keys() == created
        cached = "?resourceVersion=0"  # from the watch cache
        until(lambda: (kubernetes.listed(cached) or {}).keys() == created)
        assert_setting_reaches_all(postgres, work_mem)
        leader = ("3.6", endpoints(driven, NAME), files, "get", LEADER_KEY)
        until(lambda: etcdctl(*leader).stdout.split() == [LEADER_KEY, "primary"])

    assert_both_work("created", "5MB")

    renew(driven, files)
    assert_both_work("renewed", "6MB")

    upgrade = {"version": version("3.6")}
    submit_and_wait(driven, "POST", f"/clusters/{NAME}/upgrade/", upgrade)
    assert {row["version"] for row in driven.started(NAME)} == {version("3.6")}
    assert_both_work("upgraded", "7MB")
