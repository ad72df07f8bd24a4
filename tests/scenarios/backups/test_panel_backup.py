"""A panel restored from its backup leaves real members alone until they are adopted."""

import sqlite3
from contextlib import closing

import pytest

from clusters.core.etcd.default_options import COMPACTION
from clusters.etcd.compat import open_client
from tests.scenarios.alerts.test_takeover import MARK_RESTORED
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.panels import (
    engine_client,
    find_containers,
    find_member_processes,
    ports,
    remove_containers,
    unique,
)
from tests.support.tls.tls_clients import etcdctl, issue
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

SETTINGS = ("size", "version", "image", "options", "memory", "cpus", "labels")


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture
def name():
    chosen = unique("backup")
    yield chosen
    remove_containers(chosen)


def copy_database(source, target):
    with (
        closing(sqlite3.connect(source)) as old,
        closing(sqlite3.connect(target)) as new,
    ):
        old.backup(new)


def client_of(endpoint):
    host, _, port = endpoint.rpartition(":")
    return closing(open_client(host, int(port), 60.0))


def running(driven, name):
    with closing(engine_client()) as engine:
        containers = {
            container.id
            for container in find_containers(engine, name)
            if "io.etcdpanel.member" in container.labels
        }
    return containers | {
        process.pid for process in find_member_processes(driven.panel, name)
    }


def definition(driven, name):
    """Return the cluster's settings once it is healthy and has no drift."""

    def healthy():
        page = driven.get(f"/clusters/{name}/")
        return page["verdict"]["state"] == "healthy" and not page["drift"] and page

    page = until(healthy, explain=lambda: driven.get(f"/clusters/{name}/"))
    return {key: page[key] for key in (*SETTINGS, "cluster_id", "endpoints")}


@pytest.mark.parametrize("host", KINDS)
def test_adoption_loses_no_write_and_leaves_no_member_behind(
    name, driven, host, tmp_path
):
    path, panel = f"/clusters/{name}", driven.panel
    database, backup = panel.home.path / "panel.sqlite3", tmp_path / "backup"
    alone = ports(1) | {"size": 1, "version": version("3.6")}
    driven.succeeded(driven.create(name, host, **alone))
    submit_and_wait(driven, "POST", f"{path}/snapshots/")
    snapshot = driven.get(f"{path}/snapshots/")["results"][0]["id"]
    copy_database(database, backup)

    # The snapshot has no keys, which is a warning if the panel cannot count them now.
    in_place = {"in_place": True, "confirm": name, "accept": ["empties_cluster"]}
    submit_and_wait(driven, "POST", f"/snapshots/{snapshot}/restore/", in_place)
    accept = {"accept": ["breaks_quorum"], "confirm": name}
    submit_and_wait(
        driven, "POST", f"{path}/upgrade/", {"version": version("3.7"), **accept}
    )
    limits = {"memory": "1g", "cpus": "1.5", "labels": {"team": "a"}}
    changes = {"options": {"max_txn_ops": 256}, **(limits if host == "docker" else {})}
    submit_and_wait(driven, "POST", f"{path}/options/", changes | accept)
    submit_and_wait(driven, "POST", f"{path}/resize/", {"size": 3})
    with client_of(endpoints(driven, name)[0]) as client:
        client.put("written", "after the backup")
    current, members = definition(driven, name), running(driven, name)

    panel.end()
    copy_database(backup, database)
    panel.start()

    def outdated():
        found = driven.get(f"{path}/")["outdated"]
        return found and any(current["cluster_id"] in d for d in found["differences"])

    until(outdated)
    options = {"options": {"max_txn_ops": 512}}
    status, refusal = driven.ask("POST", f"{path}/options/", options)
    assert (status, refusal["code"]) == (409, "definition_outdated")

    assert driven.ask("POST", f"{path}/adopt/")[0] == 200
    assert definition(driven, name) == current
    assert running(driven, name) == members
    submit_and_wait(driven, "POST", f"{path}/options/", options)
    for endpoint in endpoints(driven, name):
        with client_of(endpoint) as client:
            assert client.get("written")[0] == b"after the backup"
    driven.succeeded(driven.delete(name))
    assert running(driven, name) == set()


@pytest.mark.parametrize("host", KINDS)
def test_a_backup_from_before_a_rotation_has_a_way_out(name, driven, host, tmp_path):
    path, panel = f"/clusters/{name}", driven.panel
    database, backup = panel.home.path / "panel.sqlite3", tmp_path / "backup"
    alone = ports(1) | {"size": 1, "version": version("3.6"), "tls": True}
    driven.succeeded(driven.create(name, host, **alone))
    (endpoint,) = endpoints(driven, name)
    retired = issue(driven, name)
    assert not etcdctl("3.6", endpoint, retired, "put", "key", "kept").returncode
    copy_database(database, backup)
    accept = {"accept": ["breaks_quorum", "drops_certificates"], "confirm": name}
    options, at_once = {"options": {"max_txn_ops": 256}}, {"at_once": True}
    submit_and_wait(driven, "POST", f"{path}/options/", options | accept)
    submit_and_wait(driven, "POST", f"{path}/rotate-ca/", at_once | accept)
    submit_and_wait(driven, "POST", f"{path}/members/etcd1/stop/", accept)

    panel.end()
    copy_database(backup, database)
    panel.start()

    def advice():
        verdict = driven.get(f"{path}/")["verdict"]
        return verdict["do"] if verdict["code"] == "ca_unknown" else ""

    assert "adopt the running members, then replace the CAs" in until(advice)
    assert driven.ask("POST", f"{path}/adopt/")[0] == 200
    assert "adopt" not in until(advice)
    submit_and_wait(driven, "POST", f"{path}/rotate-ca/", at_once | accept)

    assert definition(driven, name)["options"] == COMPACTION | options["options"]
    read = ("--command-timeout=3s", "get", "key", "--print-value-only")
    assert etcdctl("3.6", endpoint, issue(driven, name), *read).stdout == "kept\n"
    assert etcdctl("3.6", endpoint, retired, *read).returncode
    driven.succeeded(driven.delete(name))


@pytest.mark.parametrize("host", KINDS)
def test_a_backup_from_before_a_rotations_first_stage_warns(
    name, embedded, host, tmp_path
):
    driven, path, panel = embedded, f"/clusters/{name}", embedded.panel
    alone = ports(1) | {"size": 1, "version": version("3.6"), "tls": True}
    driven.succeeded(driven.create(name, host, **alone))
    (endpoint,) = endpoints(driven, name)
    copy_database(panel.home.database, tmp_path / "backup")
    accept = {"accept": ["breaks_quorum"], "confirm": name}
    submit_and_wait(driven, "POST", f"{path}/rotate-ca/", accept)
    unknown = issue(driven, name)

    panel.end()
    copy_database(tmp_path / "backup", panel.home.database)
    driven.manage("shell", "-c", MARK_RESTORED)
    panel.start()
    assert driven.ask("POST", "/takeover/")[1]["epoch"]

    def warns():
        return "ca_keys_incomplete" in str(driven.get(f"{path}/")["warnings"])

    def is_admitted(client):
        read = ("--command-timeout=3s", "get", "key")
        return not etcdctl("3.6", endpoint, client, *read).returncode

    until(warns)
    clients = unknown, issue(driven, name)
    assert list(map(is_admitted, clients)) == [True, True]
    submit_and_wait(driven, "POST", f"{path}/members/etcd1/restart/", accept)
    assert list(map(is_admitted, clients)) == [False, True]
    assert not warns()
