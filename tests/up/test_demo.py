"""Host choice and output of `make demo`; a scenario test runs the real thing."""

import subprocess
import sysconfig
from pathlib import Path

import pytest

from etcdpanel.home import Home
from etcdpanel.up import demo, etcd_build
from etcdpanel.up.console import LaunchError

HOME = Home(Path("/nonexistent"))
DOCKER = {
    "name": "docker",
    "kind": "docker",
    "usable": True,
    "reason": "",
    "cure": "",
    "default_version": "3.7.4",
    "versions": [],
    "pullable": ["3.7.4"],
}
LOCAL = {
    **DOCKER,
    "name": "local",
    "kind": "process",
    "default_version": "3.5.1",
    "versions": ["3.5.1"],
    "pullable": [],
}
FETCHING = {**LOCAL, "pullable": ["3.7.4", "3.6.17"]}


class FakeApi:
    """Fake of the REST calls that the demo uses; creates fail on the hosts in
    `fails`.
    """

    def __init__(self, *hosts, fails=()):
        self.answers = [list(hosts)]
        self.fails = fails
        self.asked = []

    def results(self, path):
        if path == "/hosts/":
            return self.answers[0] if len(self.answers) == 1 else self.answers.pop(0)
        return [{"message": "create member etcd1"}, {"message": "it was refused"}]

    def call(self, method, path, body):
        self.asked.append(body)
        return {"operation": body["hosts"][0]}

    def get(self, path):
        host = path.split("/")[2]
        bad = host in self.fails
        return {
            "id": host,
            "state": "failed" if bad else "succeeded",
            "steps": [],
            "finished_at": "now",
            "explanation": "No such image." if bad else "",
            "advice": "Name another." if bad else "",
        }


def test_docker_comes_first(capsys):
    api = FakeApi(LOCAL, DOCKER)

    demo.create(api, HOME)

    assert [body["hosts"] for body in api.asked] == [["docker"]]
    assert "3 members of etcd 3.7.4 as containers" in capsys.readouterr().out


def test_without_docker_it_reports_why_and_uses_processes(capsys):
    absent = {**DOCKER, "usable": False, "reason": "No socket.", "cure": "Start it."}
    api = FakeApi(LOCAL, absent)

    demo.create(api, HOME)

    assert [body["hosts"] for body in api.asked] == [["local"]]
    assert "Not on docker: No socket. Start it." in capsys.readouterr().out


def test_corrupting_release_is_accepted_with_a_warning(capsys):
    api = FakeApi(LOCAL)

    demo.create(api, HOME)

    assert api.asked[0]["accept"] == ["release_corrupting"]
    output = capsys.readouterr().out
    assert "it can corrupt data" in output
    assert " etcd demo-clean demo" in output


def test_a_good_release_needs_no_accepting(capsys):
    api = FakeApi({**LOCAL, "default_version": "3.6.17", "versions": ["3.6.17"]})

    demo.create(api, HOME)

    assert (api.asked[0]["accept"], api.asked[0]["tls"]) == ([], False)
    assert "corrupt" not in capsys.readouterr().out


class FakeDownloadApi(FakeApi):
    """Fake API whose release download has `succeeded`, is `running` or has `failed`."""

    def __init__(self, pull, default):
        super().__init__({**FETCHING, "default_version": default})
        self.pull = pull
        self.states = {}

    def call(self, method, path, body=None):
        if path.endswith("/cancel/"):
            self.states[path.split("/")[2]] = "cancelled"
            return {}
        self.asked.append(body)
        self.states[body["version"]] = (
            "succeeded" if body["version"] == "3.5.1" else self.pull
        )
        return {"operation": body["version"]}

    def get(self, path):
        version = path.split("/")[2]
        state = self.states[version]
        step = {"kind": "pull_image", "state": state, "message": "", "target": version}
        return {
            "id": version,
            "state": state,
            "steps": [step] if version != "3.5.1" else [],
            "finished_at": None if state == "running" else "now",
            "explanation": "No way out." if state == "failed" else "",
            "advice": "",
        }


@pytest.mark.parametrize(
    ("pull", "versions", "why"),
    [
        ("succeeded", ["3.7.4"], "Creating demo: 3 members of etcd 3.7.4"),
        ("failed", ["3.7.4", "3.5.1"], "Not with etcd 3.7.4: Operation failed: No way"),
        ("running", ["3.7.4", "3.5.1"], "Not with etcd 3.7.4: it did not arrive"),
    ],
)
@pytest.mark.parametrize("default", ["3.5.1", "3.7.4"])
def test_processes_get_the_newest_release_if_it_downloads_quickly(
    monkeypatch, capsys, default, pull, versions, why
):
    monkeypatch.setattr(demo, "FETCH_SECONDS", 0.1)
    api = FakeDownloadApi(pull, default)

    demo.create(api, HOME)

    assert [body["version"] for body in api.asked] == versions
    assert why in capsys.readouterr().out


@pytest.mark.parametrize(
    ("installed", "is_built", "version"),
    [
        (["3.5.1"], True, "3.7.4"),
        ([], True, "3.7.4"),
        (["3.6.4", "3.5.1"], True, "3.7.4"),
        (["3.5.1"], False, "3.5.1"),
        (["3.5.1", "3.4.23"], False, "3.4.23"),
        (["3.6.4", "3.5.36"], True, "3.5.36"),
    ],
)
def test_a_failed_download_is_built_unless_a_safe_release_is_installed(
    monkeypatch, installed, is_built, version
):
    created = []

    def create_cluster(api, host, version, fetch_seconds=0.0):
        created.append((version, fetch_seconds))
        if len(created) == 1:
            raise LaunchError("No way out.")

    monkeypatch.setattr(demo, "create_cluster", create_cluster)
    monkeypatch.setattr(etcd_build, "build_once", lambda home: is_built)
    host = {**FETCHING, "versions": installed, "default_version": "3.7.4"}

    demo.create(FakeApi(host), HOME)

    # Without an installed release, the download has no time limit.
    assert created == [("3.7.4", demo.FETCH_SECONDS if installed else 0), (version, 0)]


def test_docker_failure_falls_back_to_processes(capsys):
    api = FakeApi(LOCAL, DOCKER, fails=("docker",))

    demo.create(api, HOME)

    assert [body["hosts"] for body in api.asked] == [["docker"], ["local"]]
    output = capsys.readouterr().out
    assert "It failed on docker: Operation failed: No such image." in output


def test_failure_on_the_last_host_includes_its_log():
    api = FakeApi(LOCAL, fails=("local",))

    with pytest.raises(LaunchError, match=r"No such image\. Name another\.") as caught:
        demo.create(api, HOME)

    assert caught.value.evidence == ("create member etcd1", "it was refused")


def test_no_usable_host_is_an_error():
    api = FakeApi({**LOCAL, "usable": False, "reason": "No etcd.", "cure": "Get one."})

    with pytest.raises(LaunchError, match="No host can run etcd"):
        demo.create(api, HOME)


def test_demo_waits_until_every_host_is_checked():
    api = FakeApi()
    api.answers = [[{**DOCKER, "usable": None}, LOCAL], [DOCKER, LOCAL]]

    assert demo.wait_for_hosts(api) == [DOCKER, LOCAL]


def test_demo_waits_for_a_check_that_has_seen_the_built_etcd(tmp_path):
    marker = tmp_path / "releases/3.7.4/.keep"
    marker.parent.mkdir(parents=True)
    marker.touch()
    api = FakeApi()
    fresh = [{**LOCAL, "seen_at": "2999-01-01T00:00:00Z"}]
    api.answers = [[{**LOCAL, "seen_at": "2001-01-01T00:00:00Z"}]] * 2 + [fresh]

    demo.wait_for_built_etcd(api, Home(tmp_path))

    assert api.answers == [fresh]


def test_the_etcdctl_line_needs_no_etcdctl_on_the_path(monkeypatch):
    monkeypatch.setenv("PATH", "")
    command = demo.runnable_etcdctl("etcdctl version")
    version = subprocess.check_output(["/bin/sh", "-c", command])
    assert version.startswith(b"etcdctl version")


def test_the_etcdctl_line_is_unchanged_with_etcdctl_on_the_path(monkeypatch):
    monkeypatch.setenv("PATH", sysconfig.get_path("scripts"))
    assert demo.runnable_etcdctl("etcdctl version") == "etcdctl version"
