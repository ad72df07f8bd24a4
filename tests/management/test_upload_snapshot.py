"""`upload_snapshot`: importing an external snapshot file."""

import fcntl
import io
from types import SimpleNamespace

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.models import Cluster, Snapshot
from tests.support.etcd_files.samples import KEYS, REVISION, database, sample


@pytest.fixture(autouse=True)
def _home(db, settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"


def test_file_is_imported_and_shown(manage, tmp_path):
    file = tmp_path / "shop.db"
    file.write_bytes(sample())
    done = manage("upload_snapshot", str(file))
    assert (done.code, done.err) == (0, "")
    _headings, line = done.out.splitlines()
    row = Snapshot.objects.get()
    assert line.split()[0] == str(row.pk)[:8]
    assert line.split()[3:6] == ["shop", str(REVISION), str(KEYS)]
    assert line.endswith("uploaded")
    snapshot = manage("upload_snapshot", str(file), "--name", "other", "--json").json()
    assert (snapshot["cluster"], snapshot["uploaded"]) == ("other", True)


def test_file_can_be_read_from_stdin(manage, monkeypatch):
    stream = SimpleNamespace(buffer=io.BytesIO(sample()))
    monkeypatch.setattr("sys.stdin", stream)
    assert manage("upload_snapshot", "-", "--name", "shop").code == 0
    assert Snapshot.objects.get().cluster_name == "shop"


def test_rejection_gives_the_reason(manage, tmp_path):
    file = tmp_path / "notes.txt"
    file.write_text("no database")
    done = manage("upload_snapshot", str(file))
    assert done.code == 2
    assert done.err.startswith("file: This is not an etcd snapshot.")
    done = manage("upload_snapshot", str(tmp_path / "nothing"))
    assert (done.code, done.err[:18]) == (2, "file: Cannot read ")


def test_restore_as_new_accepts_version_size_ports_and_options(
    manage, tmp_path, docker
):
    (tmp_path / "shop.db").write_bytes(sample("3.5"))
    manage("upload_snapshot", str(tmp_path / "shop.db"))
    flags = ["--version=3.6.17", "--size=1", "--client-port=14001", "--peer-port=14002"]
    flags += ["--option=max-wals=7", "--option=log-level="]
    refused = manage("restore_cluster", "shop", "--in-place", *flags)
    assert (refused.code, "new cluster only" in refused.err) == (2, True)
    assert manage("restore_cluster", "shop", "--as", "back", *flags).code == 0
    spec = Cluster.objects.get().to_spec()
    options = COMPACTION | NARROW_CORS | {"max_wals": 7}
    assert (spec.version, spec.options) == ("3.6.17", options)
    assert [(m.client_port, m.peer_port) for m in spec.members] == [(14001, 14002)]


def test_data_directory_requires_accepting_a_warning(manage, tmp_path):
    folder = tmp_path / "shop.etcd"
    (folder / "member/snap").mkdir(parents=True)
    command = ("upload_snapshot", str(folder))
    assert "no readable member/snap/db" in manage(*command).err
    (folder / "member/snap/db").write_bytes(database())
    warned = manage(*command)
    assert (warned.code, "--accept member_database" in warned.err) == (2, True)
    with (folder / "member/snap/db").open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert "A running member" in manage(*command, "--accept=member_database").err
    assert not Snapshot.objects.exists()
    row = manage(*command, "--accept=member_database", "--json").json()
    assert (row["cluster"], row["keys"], row["is_sound"]) == ("shop", KEYS, False)
