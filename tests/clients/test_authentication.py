"""Patroni and curl keep working when authentication is enabled by the page's steps."""

import json
import secrets
import shlex
import shutil
import subprocess
import sys

import pytest
import yaml

from etcdpanel.home import ROOT
from tests.clients.pages import read_blocks
from tests.clients.patroni import LEADER_KEY, assert_setting_reaches_all, patroni
from tests.scenarios.changes import endpoints
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import version
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.support.tls.tls_clients import COMMAND_SECONDS, etcdctl
from tests.support.tls.tls_snippets import examples, issue_by_command

NAME = "shared"
PAGE = f"/clusters/{NAME}/"
SECRET = secrets.token_hex(16)


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


def run(driven, script, folder, **variables):
    """Run shell lines as they are printed; a prompt for a password gets SECRET."""
    environment = {**driven.panel.environment, "PYTHONPATH": str(ROOT), **variables}
    command = f'etcdpanel() {{ {shlex.quote(sys.executable)} -m etcdpanel "$@"; }}'
    done = subprocess.run(
        ["bash", "-ec", f"{command}\n{script}"],
        cwd=folder,
        env=environment,
        input=SECRET,
        capture_output=True,
        text=True,
        timeout=3 * COMMAND_SECONDS,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def prepare_patroni(driven, steps, nodes, folder):
    """Follow the steps that concern Patroni, in the page's order."""
    for key, code in steps.items():
        if code.startswith("etcdpanel "):
            run(driven, code, folder)
        if code.startswith("patronictl "):
            nodes[0].patronictl(*shlex.split(code.replace("SCOPE", "shop"))[1:])
        for node in nodes:
            follow_on_node(node, key, code, folder)


def follow_on_node(node, key, code, folder):
    if key == "step-certificate":
        for file in ("client.crt", "client.key"):
            shutil.copyfile(folder / "gateway" / file, node.folder / file)
    elif key == "step-settings":
        login = {"username": "patroni", "password": SECRET}
        node.configure(yaml.safe_load(code)["etcd3"] | login)
    elif key == "step-restart":
        node.restart()


@pytest.mark.parametrize(("tls", "line"), [(True, "3.6"), (False, "3.5")])
def test_patroni_keeps_its_leader(driven, tmp_path, tls, line):
    driven.succeeded(driven.create(NAME, "local", tls=tls, version=version(line)))
    add_user(driven, NAME, "script", SECRET, prefix="hello")
    members = endpoints(driven, NAME)
    named, settings, files = None, {"hosts": members}, []
    if tls:
        named = issue_by_command(driven, NAME, "patroni", tmp_path / "named")
        settings = yaml.safe_load(examples(named)["Patroni"])["etcd3"]
        files = [named.ca, named.certificate, named.key]
    folder = tmp_path / "gateway" if tls else tmp_path

    def leader(*login):
        arguments = (*login, "get", LEADER_KEY, "--write-out=json")
        (found,) = json.loads(etcdctl(line, members, named, *arguments).stdout)["kvs"]
        return found["value"], found["create_revision"]

    def curl():
        login = {"ETCD_USER": "script", "ETCD_PASSWORD": SECRET}
        return run(driven, steps["step-curl"], folder, **login)

    with (
        patroni(settings, files) as nodes,
        nodes[0].connect() as first,  # a demotion or a restart would end a session
        nodes[1].connect() as second,
    ):
        postgres = [(nodes[0], first), (nodes[1], second)]
        before, steps = leader(), read_blocks(driven, f"{PAGE}enable-auth/")
        prepare_patroni(driven, steps, nodes, tmp_path)
        assert '"value":"d29ybGQ="' in curl()
        # `patronictl reload` only schedules the reload.
        assert_setting_reaches_all(postgres, "5MB")

        status, refusal = driven.ask("POST", f"{PAGE}enable-auth/", {})
        assert (status, refusal["code"]) == (400, "gateway_clients_refused")

        enable_auth(driven, NAME, root_password=SECRET)

        assert_setting_reaches_all(postgres, "6MB")
        assert leader(f"--user=patroni:{SECRET}") == before
        assert '"value":"d29ybGQ="' in curl()
        for node in nodes:
            assert "Error communicating with DCS" not in node.log.read_text()
    if tls:
        old = run(driven, examples(named)["curl"], named.folder)
        assert "CommonName of client" in old
        first_example = read_blocks(driven, f"{PAGE}connect/")["example-machine-panel"]
        for _attempt in range(2):
            assert run(driven, first_example, tmp_path).endswith("hello\nworld\n")
