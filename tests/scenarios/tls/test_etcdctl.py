"""`etcdpanel etcdctl` against real members, from the panel's machine and remotely."""

import json
import os
import signal
import subprocess
from pathlib import Path

import psutil
import pytest

from tests.scenarios.panels import remove_containers, unique
from tests.scenarios.tls.test_authentication import create
from tests.support import dependencies
from tests.support.commands.shells import install_command
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.up.panels import until

VALUE = b"line one\n\xff --json --url $HOME"


class User:
    """Runs `etcdpanel` with one user's variables."""

    def __init__(self, environment):
        self.environment = environment

    def start(self, *arguments, **variables):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return subprocess.Popen(
            ["etcdpanel", *arguments], env=self.environment | variables, **pipes
        )

    def run(self, *arguments, stdin=b"", **variables):
        with self.start(*arguments, **variables) as process:
            out, err = process.communicate(stdin, timeout=120)
        return process.returncode, out, err.decode()


@pytest.fixture(scope="module")
def panel(discovery_panel):
    return discovery_panel.driven


@pytest.fixture(scope="module")
def clusters(panel):
    """The names of two clusters of one member, by whether they have TLS."""
    names = {False: unique("plain"), True: unique("secure")}
    for tls, name in names.items():
        create(panel, name, "3.6", 1, tls=tls)
    yield names
    for name in names.values():
        panel.succeeded(panel.delete(name))
        remove_containers(name)


@pytest.fixture
def remote(panel, tmp_path):
    """A user with no home, whose only etcdctl is the one that the package ships."""
    url = f"http://127.0.0.1:{panel.panel.port}"
    variables = {"ETCDPANEL_URL": url, "ETCDPANEL_TOKEN": panel.token}
    own = {"ETCDPANEL_HOME": str(tmp_path / "none"), "TMPDIR": str(tmp_path)}
    return User(install_command(tmp_path) | variables | own)


@pytest.fixture
def local(panel, tmp_path_factory):
    """A user on the panel's machine, with a current etcdctl on PATH."""
    variables = install_command(tmp_path_factory.mktemp("local"))
    variables["PATH"] += f"{os.pathsep}{dependencies.etcd_dir('3.6')}"
    return User(panel.panel.environment | variables)


@pytest.mark.parametrize("tls", [False, True])
def test_input_output_and_exit_codes_pass_through(clusters, local, remote, tls):
    name = clusters[tls]
    stale = {"ETCDCTL_ENDPOINTS": "http://127.0.0.1:1"}

    put = local.run("etcdctl", name, "put", "--", "-key", stdin=VALUE)
    got = remote.run(
        "etcdctl", name, "get", "--print-value-only", "--", "-key", **stale
    )
    code, _, complaint = remote.run("etcdctl", name, "get", "--rev=999999", "a")

    assert put == (0, b"OK\n", "")
    assert got == (0, VALUE + b"\n", "")
    assert (code, "future revision" in complaint) == (1, True)
    assert not Path(remote.environment["ETCDPANEL_HOME"]).exists()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_signal_reaches_etcdctl_and_leaves_no_key(clusters, remote, number):
    name = clusters[True]
    remote.run("etcdctl", name, "put", "watched", "1")
    with remote.start("etcdctl", name, "watch", "--rev=1", "watched") as watch:
        assert watch.stdout.readline() == b"PUT\n"
        words = psutil.Process(watch.pid).cmdline()
        (key,) = [Path(word[6:]) for word in words if word.startswith("--key=")]
        assert "PRIVATE KEY" in key.read_text()
        assert key.stat().st_mode & 0o077 == 0
        watch.send_signal(number)

    assert watch.returncode == -number
    assert not key.exists()


def test_a_viewer_gets_no_certificate(panel, clusters, remote):
    _, created = panel.ask("POST", "/api-tokens/", {"name": "v", "read_only": True})
    viewer = {"ETCDPANEL_TOKEN": created["token"]}

    code, out, complaint = remote.run("etcdctl", clusters[True], "get", "a", **viewer)

    assert (code, out, "read-only" in complaint) == (2, b"", True)
    assert remote.run("etcdctl", clusters[False], "get", "a", **viewer)[0] == 0


def test_cluster_names_are_completed(clusters, local, remote):
    remote.environment["XDG_CACHE_HOME"] = local.environment["XDG_CACHE_HOME"]

    def offers_both(user):
        _, out, _ = user.run("__complete", "etcdctl", "")
        return {*out.decode().split()} >= {*clusters.values()}

    assert offers_both(local)
    until(lambda: offers_both(remote))  # it gives up on a slow panel


def test_with_authentication_the_certificate_names_the_panel_user(panel, name, remote):
    create(panel, name, "3.6", 1, tls=True)
    add_user(panel, name, "app", prefix="/app/")
    enable_auth(panel, name)

    def put(key, *options):
        code, _, complaint = remote.run("etcdctl", *options, name, "put", key, "1")
        return complaint if code else "written"

    assert put("/any/a") == "written"  # as the shared user
    assert "permission denied" in put("/own/a", "--as", "nobody")
    access = json.loads(remote.run("export-client-access", name, "--as", "nobody")[1])
    assert "nobody had no permissions" in access["client"]["note"]
    add_user(panel, name, "panel-admin", prefix="/own/")
    assert put("/own/a") == put("/app/a", "--as", "app") == "written"
    assert "permission denied" in put("/app/a")
    assert "reserved" in put("/app/a", "--as", "root")
    assert panel.get(f"/clusters/{name}/certificates/")["results"] == []
