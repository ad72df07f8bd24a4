"""After a full run, secrets are only in encrypted columns and the members' files."""

import base64
import json
import os
import re
import sqlite3
from contextlib import closing, suppress
from pathlib import Path

import psutil
import pytest

from clusters.core.tls.files import PEER_FILE, SERVER_FILE
from clusters.models.secrets.encryption import build_fernet
from tests.pki.authorities import intermediate
from tests.scenarios.backups.test_destinations import another_panel
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.panels import (
    engine_client,
    find_containers,
    ports,
    remove_containers,
    unique,
)
from tests.support import dependencies
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.support.tls.tls_clients import etcdctl, issue, revoke
from tests.up.panels import until

LINE = "3.6"
PASSWORD, PASSPHRASE = "planted-password-4711", "planted-passphrase-4711"
FERNET_TOKEN = re.compile(r"gAAAAA[\w=-]{80,}")


@pytest.fixture
def cluster():
    name = unique("secrets")
    yield name
    remove_containers(name)


def spellings(secret):
    """Return the secret, and its base64 at each of the three offsets in a message."""
    encoded = (base64.b64encode(b"-" * n + secret.encode())[4:-4] for n in range(3))
    return [secret.encode(), *encoded]


def key_line(pem):
    """Return a line of a PEM key that contains part of its private number."""
    return pem.partition("PRIVATE KEY-----")[2].split()[1]


def stored_keys(home):
    """Decrypt every token in the database with the home's current key alone."""
    fernet = build_fernet([home.secret_key.read_text()])
    with closing(sqlite3.connect(home.database)) as database:
        tokens = FERNET_TOKEN.findall("".join(database.iterdump()))
    values = (v for t in tokens for v in json.loads(fernet.decrypt(t)).values())
    keys = (v for v in values if isinstance(v, str) and "BEGIN PRIVATE KEY" in v)
    return set(map(key_line, keys))


def use_every_secret(panel, name, host, folder):
    """Return the secrets that were given to the panel or returned by it."""
    kinds = {"plain": {"encryption": False}, "vault": {"passphrase": PASSPHRASE}}
    for kind, fields in kinds.items():
        (folder / kind).mkdir(parents=True)
        body = {"name": kind, "address": str(folder / kind), **fields}
        status, answer = panel.ask("POST", "/destinations/", body)
        assert status == 201, answer
    approval = panel.ask("PUT", "/destinations/vault/key-approval/", {"approved": True})
    assert approval[0] == 200, approval
    first, second = intermediate(), intermediate()
    wanted = {"size": 1, "accept": ["size_one"], **ports(1), **first.fields}
    panel.succeeded(panel.create(name, host, version=version(LINE), **wanted))
    app, former = issue(panel, name), issue(panel, name, "former")
    revoke(panel, name, former)
    add_user(panel, name, "patroni", PASSWORD, prefix="/service/")
    enable_auth(panel, name)
    submit_and_wait(panel, "POST", f"/clusters/{name}/snapshots/")
    rotation = {"ca_certificate": second.chain, "ca_key": second.key}
    rotation |= {"accept": ["breaks_quorum"], "confirm": name}
    submit_and_wait(panel, "POST", f"/clusters/{name}/rotate-ca/", rotation)
    until(lambda: panel.get("/destinations/plain/")["copies"])
    until(lambda: panel.get("/destinations/vault/")["key_copies"])
    keys = (first.key, second.key, app.key.read_text(), former.key.read_text())
    return app, {PASSWORD, PASSPHRASE, *map(key_line, keys)}


def outputs(panel, name):
    """Yield what the panel and its members show to others, with its name."""
    yield "output", panel.panel.output
    base = f"/clusters/{name}"
    paths = [f"{base}/{rest}" for rest in ("", "certificates/", "ca/", "auth/")]
    paths += ["/destinations/", "/operations/", "/snapshots/"]
    for operation in panel.get("/operations/")["results"]:
        paths += [f"/operations/{operation['id']}/{rest}" for rest in ("", "events/")]
    yield from ((path, json.dumps(panel.get(path))) for path in paths)
    yield "export", panel.manage("export_cluster", name, "--format", "systemd")
    home = str(panel.panel.home.path)
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            text = json.dumps([process.cmdline(), process.environ()])
            yield process.name(), text if home in text else ""
    with closing(engine_client()) as client:
        for container in find_containers(client, name):
            yield container.name, json.dumps(container.attrs) + str(container.logs())


def read_files(*folders):
    # Unlike rglob, os.walk skips a folder that a verification has just removed.
    listed = (entry for folder in folders for entry in os.walk(folder))
    for file in (Path(root, name) for root, _, names in listed for name in names):
        with suppress(FileNotFoundError):
            if file.is_file() and "static" not in file.parts:
                yield file, file.read_bytes()


@pytest.mark.parametrize("host", KINDS)
def test_planted_secrets_stay_encrypted(cluster, host, tmp_path):
    dependencies.etcd_dir(LINE)
    with another_panel(tmp_path / "panel") as panel:
        home = panel.panel.home
        app, secrets = use_every_secret(panel, cluster, host, tmp_path / "copies")
        stored = stored_keys(home)
        assert len(stored) >= 6  # two generations of CAs, and the member's keys
        needles = [form for secret in secrets | stored for form in spellings(secret)]
        pattern = re.compile(b"|".join(map(re.escape, needles)))

        shown = outputs(panel, cluster)
        assert [where for where, text in shown if pattern.search(text.encode())] == []
        files = read_files(home.path, tmp_path / "copies")
        found = [file for file, content in files if pattern.search(content)]
        expected = {SERVER_FILE, PEER_FILE} if host == "local" else set()
        assert {file.name for file in found} == expected
        assert all(file.stat().st_mode & 0o777 == 0o600 for file in found)

        old_key = home.secret_key.read_text()
        assert panel.panel.command("stop").returncode == 0
        panel.panel.process.wait()
        panel.manage("rotate_secret_key")
        assert home.secret_key.read_text() != old_key
        assert stored_keys(home) == stored
        home.previous_keys.unlink()
        panel.panel.start()
        (member,) = panel.started(cluster)
        submit_and_wait(panel, "POST", f"/clusters/{cluster}/snapshots/")
        assert etcdctl(LINE, member["endpoint"], app, "put", "a", "1").returncode == 0
