"""Uploading a snapshot as a request body."""

import gzip
import io
import zipfile

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.models import Cluster, Restriction, Snapshot
from tests.support.etcd_files.samples import KEYS, REVISION, database, sample


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


def test_upload_returns_the_snapshot(api):
    response = api.post("/snapshots/?name=shop", sample())
    snapshot = response.json()
    assert response.status_code == 201, snapshot
    assert (snapshot["cluster"], snapshot["keys"], snapshot["revision"]) == (
        "shop",
        KEYS,
        REVISION,
    )
    assert (snapshot["uploaded"], snapshot["agreement"]) == (True, "uploaded")
    assert api.found(f"/snapshots/{snapshot['id']}/") == snapshot


@pytest.mark.parametrize(
    ("path", "content", "field", "code"),
    [
        ("/snapshots/", b"", "file", "file_empty"),
        ("/snapshots/", gzip.compress(sample())[:-9], "file", "archive_damaged"),
        ("/snapshots/", b"age-encryption.org/v1\n", "file", "file_encrypted"),
        ("/snapshots/", database(), "file", "member_database"),
        ("/snapshots/", sample()[:-100], "file", "snapshot_cut"),
        ("/snapshots/?name=A+B", sample(), "name", "name_invalid"),
        ("/snapshots/?nme=a", sample(), "nme", "unknown_field"),
    ],
)
def test_invalid_upload_is_a_field_error(api, home, path, content, field, code):
    response = api.post(path, content)
    assert response.status_code == 400
    (problem,) = response.json()["errors"][field]
    assert problem["code"] == code
    assert not Snapshot.objects.exists()
    assert not list(home.rglob("data"))


def test_ignored_delta_snapshots_are_named(api):
    with zipfile.ZipFile(content := io.BytesIO(), "w") as archive:
        archive.writestr("v2/Full-00000000-00000040-1.gz", gzip.compress(sample()))
        archive.writestr("v2/Incr-00000041-00000041-2.gz", gzip.compress(b"[]"))
    response = api.post("/snapshots/", content.getvalue())
    (warning,) = response.json()["errors"]["file"]
    assert (response.status_code, warning["code"]) == (400, "files_ignored")
    assert "v2/Incr-00000041-00000041-2.gz. The Incr- files" in warning["message"]
    assert not Snapshot.objects.exists()
    accepted = api.post("/snapshots/?accept=files_ignored", content.getvalue())
    assert accepted.status_code == 201


def test_viewer_cannot_upload(api, user):
    Restriction.objects.create(user=user)
    response = api.post("/snapshots/", sample())
    assert (response.status_code, response.json()["code"]) == (403, "only_looks")


def test_restore_as_new_accepts_version_size_ports_and_options(api, docker):
    row = api.post("/snapshots/", sample("3.5")).json()
    path = f"/snapshots/{row['id']}/restore/"
    body = {
        "version": "3.6",
        "size": 1,
        "client_ports": [14001],
        "peer_ports": [14002],
        "options": {"ETCD_MAX_WALS": "7", "log-level": None},
    }
    assert api.post(path, {"in_place": True, **body}).json()["errors"].keys() == {*body}
    assert api.post(path, {"name": "back", **body}).status_code == 202
    spec = Cluster.objects.get().to_spec()
    options = COMPACTION | NARROW_CORS | {"max_wals": 7}
    assert (spec.version, spec.options) == ("3.6.17", options)
    assert [(m.client_port, m.peer_port) for m in spec.members] == [(14001, 14002)]
