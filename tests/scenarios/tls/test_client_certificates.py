"""Real clients with the panel's certificates and examples, and after revocation."""

import secrets

import pytest

from tests.scenarios.changes import endpoints
from tests.scenarios.discovery_setup import LINES, version
from tests.support.tls.tls_clients import etcdctl, issue, revoke
from tests.support.tls.tls_snippets import examples, issue_by_command, run_example
from tests.up.panels import until

# What each example prints for the key `hello`; the gateway uses Base64.
OUTPUTS = {"etcdctl": "hello\nworld", "curl": '"value":"d29ybGQ="', "Python": "world\n"}
QUICKLY = ("--dial-timeout=2s", "--command-timeout=2s")


def assert_example_works(files, client, line, **variables):
    def run():
        return run_example(files, client, line, **variables)

    until(lambda: OUTPUTS[client] in run(), explain=run)


def reads(line, endpoint, files, *flags):
    return "world" in etcdctl(line, endpoint, files, *flags, "get", "hello").stdout


def check_revocation(driven, name, line, files):
    """Each member refuses the revoked certificate, and still accepts another."""
    other = issue(driven, name, "other")
    revoke(driven, name, files)
    until(lambda: "not reached" not in driven.manage("list_certificates", name))
    for member in endpoints(driven, name):
        until(lambda member=member: reads(line, member, other))
        assert not reads(line, member, files, *QUICKLY)


def check_authentication(driven, name, line, folder):
    password = secrets.token_hex(8) + '"$ \\'
    accept = ("gateway_clients_refused", "certificates_refused")
    for path, body in (
        ("auth/roles", {"name": "hello", "permissions": [{"key": "hello"}]}),
        ("auth/users", {"name": "web", "password": password, "roles": ["hello"]}),
        ("enable-auth", {"accept": [*accept, "go_clients_must_restart"]}),
    ):
        status, answer = driven.ask("POST", f"/clusters/{name}/{path}/", body)
        assert status in {200, 201}, answer
    named = issue_by_command(driven, name, "web", folder / "named")
    gateway = issue_by_command(driven, name, "web", folder / "gateway", "--for-gateway")

    assert examples(gateway).keys() == {"curl", "Patroni"}
    assert examples(named).keys() == {
        "etcdctl",
        "Python",
        "Go",
        "Java",
        "Node.js",
        "kube-apiserver",
    }
    assert_example_works(named, "etcdctl", line)
    assert_example_works(named, "Python", line)
    assert_example_works(gateway, "curl", line, ETCD_USER="web", ETCD_PASSWORD=password)

    def without_password():
        return etcdctl(line, endpoints(driven, name), gateway, "get", "hello").stderr

    until(lambda: "permission denied" in without_password(), explain=without_password)


@pytest.mark.parametrize("line", LINES)
@pytest.mark.parametrize("host", ["local", "docker"])
def test_examples_work_as_printed_until_revocation(
    embedded, name, host, line, tmp_path
):
    embedded.succeeded(embedded.create(name, host, tls=True, version=version(line)))
    files = issue_by_command(embedded, name, "app", tmp_path / "app")

    for client in OUTPUTS:
        assert_example_works(files, client, line)
    first = endpoints(embedded, name)[0]
    assert not reads(line, f"https://{first}", None, f"--cacert={files.ca}", *QUICKLY)
    assert not reads(line, f"http://{first}", None, *QUICKLY)

    check_revocation(embedded, name, line, files)
    check_authentication(embedded, name, line, tmp_path)
