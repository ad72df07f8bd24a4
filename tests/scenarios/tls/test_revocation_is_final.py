"""A revoked certificate loses its open connections, and no restore revives it."""

import subprocess
from contextlib import contextmanager

import pytest

from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.panels import NEW_TOKEN, ports, remove_containers, unique
from tests.support import dependencies
from tests.support.tls.tls_clients import etcdctl, issue, revoke
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

LINE = "3.6"
QUICKLY = ("--dial-timeout=2s", "--command-timeout=2s")


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture
def name():
    chosen = unique("revoked")
    yield chosen
    remove_containers(chosen)


@contextmanager
def watching(members, files, output):
    """Yield a function that returns what a watch of the key `k` has printed."""
    urls = ",".join(f"https://{member}" for member in members)
    binary = dependencies.etcd_dir(LINE) / "etcdctl"
    command = [binary, f"--endpoints={urls}", *files.etcdctl_flags, "watch", "k"]
    with (
        output.open("w") as sink,
        subprocess.Popen([*command, "--rev=1"], env={}, stdout=sink) as watch,
    ):
        try:
            yield output.read_text
        finally:
            watch.kill()


def put(members, files, value):
    until(lambda: etcdctl(LINE, members, files, "put", "k", value).returncode == 0)


def is_accepted(member, files):
    return etcdctl(LINE, member, files, *QUICKLY, "get", "k").returncode == 0


def await_delivery(driven, name):
    until(lambda: "not reached" not in driven.manage("list_certificates", name))


def test_an_open_watch_of_a_revoked_certificate_ends(name, driven, tmp_path):
    driven.succeeded(driven.create(name, "local", tls=True, version=version(LINE)))
    driven.started(name)
    members, path = endpoints(driven, name), f"/clusters/{name}/certificates/"
    leaked, also, kept = (issue(driven, name, n) for n in ("leaked", "also", "kept"))
    with (
        watching(members, leaked, tmp_path / "leaked") as seen_by_leaked,
        watching(members, kept, tmp_path / "kept") as seen_by_kept,
    ):
        put(members, kept, "before")
        until(lambda: "before" in seen_by_leaked() and "before" in seen_by_kept())

        revoke(driven, name, leaked, restart=True)
        revoke(driven, name, also, restart=True)
        until(lambda: driven.get(f"{path}{also.serial}/")["connections"] == "closed")

        put(members, kept, "after")
        until(lambda: "after" in seen_by_kept())
        assert not any(is_accepted(member, leaked) for member in members)
        assert "after" not in seen_by_leaked()


@pytest.mark.parametrize("host", KINDS)
def test_a_restored_panel_keeps_the_revocations_of_its_members(
    name, driven, host, tmp_path
):
    panel, path = driven.panel, f"/clusters/{name}"
    alone = ports(1) | {"size": 1, "version": version(LINE), "tls": True}
    driven.succeeded(driven.create(name, host, **alone))
    (member,) = endpoints(driven, name)
    first, second, kept = (issue(driven, name, n) for n in ("first", "second", "kept"))
    (secret := tmp_path / "passphrase").write_text("correct horse battery staple")
    archive = (str(tmp_path / "panel.archive"), f"--passphrase-file={secret}")
    driven.manage("backup_panel", *archive)
    unknown = issue(driven, name, "issued-later")
    for files in (first, unknown):
        revoke(driven, name, files)
    await_delivery(driven, name)

    panel.end()
    for file in panel.home.path.glob("panel.sqlite3*"):
        file.unlink()
    done = panel.command(
        "panel", "restore", *archive, "--take-over", module="etcdpanel"
    )
    assert done.returncode == 0, done.stdout + done.stderr
    panel.start()
    driven.token = driven.manage(*NEW_TOKEN)
    revoke(driven, name, second)
    await_delivery(driven, name)

    def check():
        until(lambda: is_accepted(member, kept))
        assert not any(is_accepted(member, f) for f in (first, unknown, second))

    check()
    listed = driven.get(f"{path}/certificates/")["results"]
    assert {row["name"]: row["status"] for row in listed} == {
        "kept": "valid",
        **dict.fromkeys(("first", "second", "unknown"), "revoked"),
    }
    body = {"options": {"max_txn_ops": 256}, "accept": ["breaks_quorum"]}
    submit_and_wait(driven, "POST", f"{path}/options/", body | {"confirm": name})
    check()
