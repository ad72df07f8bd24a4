"""An application's examples write under its prefix, and nowhere else, on real etcd."""

import base64
import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from etcdpanel.home import ROOT
from tests.clients.examples import LANGUAGES, Shell, prepare_example
from tests.clients.patroni import Node, patroni
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import ports, unique
from tests.support.etcd.etcd_auth import enable_auth
from tests.support.tls.tls_clients import COMMAND_SECONDS, ClientFiles, issue, revoke

GRPC = [language for language in LANGUAGES if language != "curl"]


@pytest.fixture(scope="module")
def driven(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("applications"), {})


def create(driven, line, *, tls):
    name = unique("apps")
    wanted = {"size": 1, "tls": tls, "version": version(line), **ports(1)}
    driven.succeeded(driven.create(name, "local", **wanted))
    return name


@dataclass
class Application:
    """What `application add --json` printed, and the folder in which it ran."""

    added: dict
    work: Path

    @property
    def examples(self):
        here = (e for e in self.added["examples"] if e["location"] == "machine")
        return {each["language"]: each["text"] for each in here}

    @property
    def files(self):
        written = self.added["files"]
        return ClientFiles((self.work / written[0]).parent, "") if written else None

    def run(self, language, text=""):
        """Return all output of the example, also if it fails."""
        text, password = text or self.examples[language], self.added["password"] or ""
        script = prepare_example(
            self.work, language, text, self.files, ETCD_PASSWORD=password
        )
        return Shell().run(f"{script} 2>&1 || echo failed")

    def assert_writes(self, languages):
        for language in languages:
            output = self.run(language)
            expected = '"value":"d29ybGQ="' if language == "curl" else "world"
            assert expected in output, (language, output)
            assert not output.endswith("failed\n"), (language, output)

    def assert_denied_outside(self, language):
        """Try the closest key that is not under the prefix."""
        keys = [self.added["example_key"], self.added["prefix"][:-1] + "2/hello"]
        if language == "curl":
            keys = [base64.b64encode(key.encode()).decode() for key in keys]
        assert keys[0] in self.examples[language]
        text = self.examples[language].replace(*keys)
        assert "permission denied" in self.run(language, text)


def add(driven, work, cluster, name, *arguments):
    """Add an application as a remote client does."""
    remote = {
        "ETCDPANEL_URL": f"http://127.0.0.1:{driven.panel.port}",
        "ETCDPANEL_TOKEN": driven.token,
        "HOME": str(work),
        "PYTHONPATH": str(ROOT),
    }
    command = [sys.executable, "-m", "etcdpanel", "application", "add", cluster, name]
    done = subprocess.run(
        [*command, *arguments, f"--to={name}", "--force", "--json"],
        cwd=work,
        env=remote,
        capture_output=True,
        text=True,
        timeout=COMMAND_SECONDS,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return Application(json.loads(done.stdout), work)


@pytest.mark.parametrize(
    ("line", "tls", "login", "languages"),
    [
        ("3.7", False, "password", LANGUAGES),
        ("3.6", True, "certificate", GRPC),
        ("3.5", True, "password", ["curl"]),
    ],
    ids=["password", "certificate", "gateway"],
)
def test_the_examples_work_before_and_after_authentication_is_enabled(
    driven, tmp_path, line, tls, login, languages
):
    cluster, flag = create(driven, line, tls=tls), f"--login={login}"
    if tls:  # a sign of other clients, which keeps authentication off
        revoke(driven, cluster, issue(driven, cluster))
    early = add(
        driven, tmp_path, cluster, "early", flag, "--accept=prefix_not_enforced"
    )
    assert [e for e in early.examples if e in LANGUAGES] == list(languages)
    assert not early.added["is_enforced"]
    early.assert_writes(languages)

    enable_auth(driven, cluster, create_users=False)

    early.assert_writes(languages if tls else ["etcdctl", "curl", "go"])
    early.assert_denied_outside(languages[0])
    late = add(driven, tmp_path, cluster, "订单", "/订单 $x/", flag)
    assert late.added["is_enforced"]
    late.assert_writes(languages)
    late.assert_denied_outside(languages[0])

    accepted = ("--accept=application_exists", "--accept=earlier_certificates")
    again = add(driven, tmp_path, cluster, "early", flag, *accepted)
    again.assert_writes(languages[:1])
    if login == "password":
        refused = early.run("curl")  # its password was replaced
        assert "invalid user ID or password" in refused
        assert refused.endswith("failed\n")


def test_patroni_runs_with_its_example_under_the_prefix(driven, tmp_path, monkeypatch):
    cluster = create(driven, "3.6", tls=True)
    enable_auth(driven, cluster)
    added = add(driven, tmp_path, cluster, "patroni", "/pg/", "--login=password")
    text = added.examples["patroni"].replace("PASSWORD", f'"{added.added["password"]}"')
    settings, files = yaml.safe_load(text), added.files
    usual = Node.config
    monkeypatch.setattr(Node, "config", lambda node: usual(node) | settings)

    with patroni(settings["etcd3"], [files.ca, files.certificate, files.key]) as nodes:
        assert nodes[0].request("GET", "/primary") == 200


def test_the_example_is_found_and_works_after_a_restore(driven, tmp_path):
    cluster = create(driven, "3.6", tls=True)
    enable_auth(driven, cluster)
    added = add(driven, tmp_path, cluster, "cfg")
    snapshots = f"/clusters/{cluster}/snapshots/"
    submit_and_wait(driven, "POST", snapshots)
    snapshot = driven.get(snapshots)["results"][0]["id"]
    in_place = {"in_place": True, "confirm": cluster}

    submit_and_wait(driven, "POST", f"/snapshots/{snapshot}/restore/", in_place)

    example = driven.get(f"/clusters/{cluster}/example/?application=cfg")
    assert added.run("etcdctl", example["text"]).endswith("/cfg/hello\nworld\n")
