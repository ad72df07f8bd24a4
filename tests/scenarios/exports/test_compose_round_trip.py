"""An exported Compose file runs with or without the data, and imports again."""

import json
import os
import re
import subprocess
from contextlib import closing, suppress

import pytest
from docker.errors import NotFound

from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import engine_client, remove_containers
from tests.support import dependencies
from tests.up.panels import until

LINE = "3.6"
# With a member name in front, this exceeds the length limit of a host name.
DOMAIN = "production.eu-central-1.compute.internal.example-company.test"


def etcdctl(endpoint, *arguments):
    """Return etcdctl's JSON output, or False if it fails."""
    done = subprocess.run(
        [
            dependencies.etcd_dir(LINE) / "etcdctl",
            f"--endpoints={endpoint}",
            *arguments,
            "-wjson",
        ],
        env={"ETCDCTL_API": "3"},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    return done.returncode == 0 and json.loads(done.stdout)


def etcdctl_until_success(endpoint, *arguments):
    """Retry etcdctl until the members have a leader, and return its output."""
    return until(lambda: etcdctl(endpoint, *arguments))


def compose(file, *arguments):
    done = subprocess.run(
        [dependencies.compose_binary(), "--file", file, *arguments],
        env={**os.environ, "DOCKER_HOST": dependencies.engine("old")},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    assert done.returncode == 0, done.stderr


def stop(panel, name):
    consent = ("--confirm", name, "--accept", "breaks_quorum")
    panel.manage("stop_cluster", name, *consent, "--wait")


def cluster_id(endpoint):
    found = etcdctl_until_success(endpoint, "get", "nothing")
    return format(found["header"]["cluster_id"], "x")


@pytest.fixture(params=["static", "discovery_v2", "dns_srv"])
def mode(request):
    return request.param


@pytest.fixture
def page(discovery_panel, mode, name):
    """Create a cluster with one key and return its detail."""
    long = {"discovery": {"domain": f"{name}.{DOMAIN}"}} if mode == "dns_srv" else {}
    body = discovery_panel.body(mode, "docker", name, version=version(LINE), **long)
    _, made = discovery_panel.driven.ask("POST", "/clusters/", body)
    discovery_panel.driven.succeeded(made["operation"])
    page = discovery_panel.driven.get(f"/clusters/{name}/")
    etcdctl_until_success(page["endpoints"][0], "put", "written", "before")
    return page


@pytest.fixture
def text(discovery_panel, name, page):
    """Return the cluster's exported Compose file."""
    exported = discovery_panel.driven.get(f"/clusters/{name}/export/?format=compose")
    (text,) = exported["files"].values()
    return text


@pytest.fixture
def application(name, page):
    """Attach a container as Connect says; return a function that runs its etcdctl."""
    with closing(engine_client()) as client:
        image = client.containers.get(f"{name}-etcd1").image
        container = client.containers.run(
            image.id,
            ["--data-dir=/data"],
            entrypoint="/usr/local/bin/etcd",  # the image has no shell to keep it up
            name=f"{name}-app",
            network=f"{name}-net",
            detach=True,
        )
        etcdctl = ["etcdctl", f"--endpoints=http://{name}-etcd1:2379"]
        yield lambda *arguments: container.exec_run([*etcdctl, *arguments]).output
        with suppress(NotFound):
            container.remove(force=True)


@pytest.fixture
def stopped(discovery_panel, name, page):
    stop(discovery_panel.driven, name)


def test_exported_cluster_keeps_its_data_and_cluster_id(
    discovery_panel, name, page, text, stopped, tmp_path
):
    endpoint, file = page["endpoints"][0], tmp_path / "compose.yml"
    file.write_text(text)
    compose(file, "up", "--detach")
    result = etcdctl_until_success(endpoint, "get", "written")
    assert result["kvs"][0]["value"] == "YmVmb3Jl"  # "before" in base64
    assert cluster_id(endpoint) == page["cluster_id"]
    compose(file, "down")
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    compose(file, "up", "--detach")
    assert cluster_id(endpoint) == page["cluster_id"]
    assert not etcdctl_until_success(endpoint, "get", "written").get("kvs")
    compose(file, "down", "--volumes")


def test_the_instructions_end_with_a_cluster_that_the_panel_leaves_alone(
    discovery_panel, name, page, application, tmp_path
):
    panel, endpoint = discovery_panel.driven, page["endpoints"][0]
    file = tmp_path / "compose.yml"
    (text,) = panel.get(f"/clusters/{name}/export/?format=compose")["files"].values()
    file.write_text(text)
    verbs = re.findall(rf"^#   etcdpanel cluster (\w+) {name}$", text, re.MULTILINE)
    assert verbs == ["stop", "disconnect"]

    def handed_over():
        return panel.get("/hosts/docker/")["handed_over"]

    stop(panel, name)
    compose(file, "up", "--detach")
    try:
        etcdctl_until_success(endpoint, "put", "written", "after")
        until(lambda: b"after" in application("get", "written"))
        until(lambda: "cluster disconnect" in str(panel.get(f"/clusters/{name}/")))
        refused = panel.ask("POST", f"/clusters/{name}/start/", {})[1]
        assert refused["code"] == "runs_outside_panel"
        # A delete is refused while Compose has the volumes.
        status, answer = panel.ask(
            "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=false"
        )
        if status == 202:
            until(
                lambda: panel.get(f"/operations/{answer['operation']}/")["finished_at"]
            )
        consent = ("--confirm", name, "--accept", "hand_over")
        panel.manage("disconnect_cluster", name, *consent, "--wait")
        compose(file, "down")
        if status == 202:
            retry = f"/operations/{answer['operation']}/retry/"
            assert panel.ask("POST", retry)[0] == 409
        body = discovery_panel.body("static", "docker", name)
        assert panel.ask("POST", "/clusters/", body)[0] == 400

        compose(file, "up", "--detach")
        result = etcdctl_until_success(endpoint, "get", "written")
        assert result["kvs"][0]["value"] == "YWZ0ZXI="  # "after" in base64
        assert name in handed_over()
        orphans = panel.get("/hosts/docker/")["orphans"]
        assert name not in [orphan["cluster"] for orphan in orphans]
    finally:
        compose(file, "down")
    remove_containers(name)
    until(lambda: name not in handed_over())


def test_exported_file_imports_to_the_same_definition(
    discovery_panel, name, mode, page, text
):
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    wanted = {"compose": text, "name": name, "hosts": ["docker"], "discovery": "renew"}
    _, plan = discovery_panel.driven.ask(
        "POST", "/clusters/import/?dry_run=true", wanted
    )
    _assert_same(page, plan["plan"])
    _, again = discovery_panel.driven.ask("POST", "/clusters/import/", wanted)
    discovery_panel.driven.succeeded(again["operation"])
    back = discovery_panel.driven.get(f"/clusters/{name}/")
    assert [m["name"] for m in back["members"]] == [m["name"] for m in page["members"]]
    assert (back["bootstrap"], back["version"]) == (mode, page["version"])
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def _assert_same(page, plan):
    assert plan["version"] == page["version"]
    wanted = [(m["name"], m["endpoint"], m["peer_urls"][0]) for m in page["members"]]
    assert [
        (m["name"], m["endpoint"], m["peer_url"]) for m in plan["members"]
    ] == wanted
