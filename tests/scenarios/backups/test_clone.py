"""Clones of real clusters: on another kind of host, secured, external and stopped."""

import json

import pytest

from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import ports, remove_containers, unique
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.external.external_etcd import ROOT_PASSWORD, running_etcd
from tests.support.tls.tls_clients import etcdctl, issue
from tests.up.panels import until

ONE = {"size": 1, "accept": ["size_one"]}


@pytest.fixture
def copy(embedded):
    """A name for the clone, which is deleted after the test."""
    yield (chosen := unique("copy"))
    status, answer = embedded.ask(
        "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    if status == 202:
        embedded.succeeded(answer["operation"])
    remove_containers(chosen)


def clone(driven, source, name, **body):
    body = {"name": name, **ports(body.get("size", 3)), **body}
    return submit_and_wait(driven, "POST", f"/clusters/{source}/clone/", body)


def read(driven, name, files=None, *flags):
    arguments = ("--command-timeout=3s", *flags, "get", "k", "--print-value-only")
    return etcdctl("3.6", endpoints(driven, name), files, *arguments).stdout.strip()


def test_processes_under_load_are_cloned_into_containers(embedded, name, copy):
    embedded.succeeded(embedded.create(name, "local", version=version("3.6")))
    with ContinuousWriter(endpoints(embedded, name)).going_on() as writer:
        until(lambda: len(writer.kept) > 20)
        acknowledged = set(writer.kept)
        clone(embedded, name, copy, hosts=["docker"])
    assert embedded.get(f"/clusters/{copy}/")["hosts"] == ["docker"]
    for endpoint in endpoints(embedded, copy):
        missing = writer.missing(endpoint)
        assert missing, "later writes to the source must not reach the clone"
        assert not missing & acknowledged


def test_passwords_work_in_the_clone_and_certificates_do_not(embedded, name, copy):
    wanted = {**ONE, **ports(1), "version": version("3.6"), "memory": "512m"}
    embedded.succeeded(embedded.create(name, "docker", tls=True, **wanted))
    old, user = issue(embedded, name), "--user=root:secret"
    for command in ("put k v", "user add root:secret", "user grant-role root root"):
        done = etcdctl("3.6", endpoints(embedded, name), old, *command.split())
        assert not done.returncode, done.stderr
    etcdctl("3.6", endpoints(embedded, name), old, "auth", "enable").check_returncode()

    done = clone(embedded, name, copy, hosts=["local"], **ONE)

    assert "passwords work in the clone" in done["advice"]
    assert "new certificates" in done["advice"]
    new = issue(embedded, copy)
    assert read(embedded, copy, new, user) == "v"
    assert not read(embedded, copy, new)
    assert not read(embedded, copy, old, user)


def test_an_external_cluster_is_cloned_with_its_password(
    embedded, name, copy, tmp_path
):
    with running_etcd(tmp_path / "etcd", line="3.5") as etcd:
        etcd.etcdctl("put", "k", "v")
        etcd.enable_auth()
        submit_and_wait(
            embedded, "POST", "/external-clusters/", {"name": name, **etcd.body}
        )
        clone(embedded, name, copy, hosts=["local"], **ONE)
    assert read(embedded, copy, None, f"--user=root:{ROOT_PASSWORD}") == "v"
    assert embedded.get(f"/clusters/{copy}/credentials/")["user"] == "root"


@pytest.mark.parametrize("flags", [(), ("--no-snapshot",)])
def test_a_stopped_cluster_is_cloned_by_the_command(embedded, name, copy, flags):
    wanted = {**ONE, **ports(1), "version": version("3.6")}
    embedded.succeeded(embedded.create(name, "docker", **wanted))
    etcdctl("3.6", endpoints(embedded, name), None, "put", "k", "v").check_returncode()
    embedded.manage(
        "stop_cluster",
        name,
        "--accept=breaks_quorum",
        f"--confirm={name}",
        "--wait",
        *flags,
    )
    free = ports(1)
    chosen = (
        f"--client-port={free['client_ports'][0]}",
        f"--peer-port={free['peer_ports'][0]}",
    )
    printed = embedded.manage("clone_cluster", name, copy, *chosen, "--wait", "--json")
    assert json.loads(printed)["state"] == "succeeded"
    assert read(embedded, copy) == "v"
