"""The snapshots, destination, etcd credentials and undo of a recorded home work."""

import hashlib
import urllib.request

import pytest

from tests.promises.home import etcdctl, snapshots
from tests.promises.opening import homes_with
from tests.scenarios.panels import is_healthy
from tests.up.panels import TIMEOUT_SECONDS, until

pytestmark = [pytest.mark.guarantee, pytest.mark.real]

HOMES = homes_with("backups")


@pytest.fixture
def backups(opened):
    return opened.recorded["backups"]


@pytest.fixture(scope="module")
def driven(opened):
    for name in ("orders", "vault"):
        opened.await_check(name, is_healthy)
    return opened


def operate(driven, name, path, body=None):
    """Run an operation, retrying while a repair or scheduled snapshot conflicts."""
    answers = []

    def is_free():
        answers.append(driven.ask("POST", f"/clusters/{name}/{path}/", body))
        return answers[-1][0] != 409

    until(is_free, explain=lambda: answers[-1], max_interval=2)
    status, answer = answers[-1]
    assert status == 202, answer
    driven.succeeded(answer["operation"])


def download(driven, pk):
    request = urllib.request.Request(
        f"http://127.0.0.1:{driven.panel.port}/api/v1/snapshots/{pk}/file/",
        headers={"Authorization": f"Bearer {driven.token}"},
    )
    with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as answer:
        return answer.read()


def orders(driven):
    endpoints = ",".join(driven.get("/clusters/orders/")["endpoints"])
    arguments = ("--command-timeout=50s", "get", "--prefix", "--keys-only", "/orders/")
    return etcdctl(endpoints, *arguments).split()


def test_stored_snapshots_outlive_a_new_one(driven, backups):
    operate(driven, "orders", "snapshots")
    new = driven.get("/clusters/orders/snapshots/")["results"][0]["id"]
    assert new not in backups["snapshots"]
    until(
        lambda: driven.get(f"/snapshots/{new}/")["places"] == ["offsite"],
        explain=lambda: driven.get("/places/offsite/"),
        max_interval=2,
    )

    assert backups["snapshots"].items() <= snapshots(driven).items()
    for pk, recorded in backups["snapshots"].items():
        assert hashlib.sha256(download(driven, pk)).hexdigest() == recorded["sha256"]


def test_lost_file_is_fetched_from_the_encrypted_destination(driven, backups):
    pk = backups["scheduled"]
    path, content = f"/snapshots/{pk}/", download(driven, pk)
    assert driven.get("/places/offsite/")["is_encrypted"]
    row = driven.get(path)
    folder = driven.panel.home.path / "snapshots" / row["cluster_uuid"]
    for file in folder.glob(f"*-r{row['revision']}.*"):
        file.unlink()
    until(lambda: not driven.get(path)["is_here"])

    status, answer = driven.ask("POST", f"{path}fetch/")

    assert status == 202, answer
    until(lambda: driven.get(path)["is_here"])
    assert download(driven, pk) == content


def test_the_stored_etcd_credentials_are_used(driven, backups):
    (endpoint,) = driven.get("/clusters/vault/")["endpoints"]
    with pytest.raises(AssertionError, match="user name is empty"):
        etcdctl(endpoint, "--command-timeout=50s", "get", "/vault/key")

    operate(driven, "vault", "snapshots")

    newest = driven.get("/clusters/vault/snapshots/")["results"][0]
    assert newest["id"] not in backups["snapshots"]
    assert b"/vault/key" in download(driven, newest["id"])


def test_the_stored_restore_of_a_resized_cluster_is_undone(driven):
    assert orders(driven) == ["/orders/1", "/orders/3"]
    before = snapshots(driven).keys()

    # The packaged etcdutl cannot raise the revision.
    body = {"confirm": "orders", "raise_revision": False}
    operate(driven, "orders", "undo-restore", body)

    assert orders(driven) == ["/orders/1", "/orders/2"]
    assert len(driven.started("orders")) == 3
    taken = snapshots(driven).keys() - before
    assert any(b"/orders/3" in download(driven, pk) for pk in taken)
