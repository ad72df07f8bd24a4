"""Uploaded snapshots and data directories are verified and restored as clusters."""

import json
import subprocess
import tarfile
import urllib.request

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import KINDS
from tests.scenarios.panels import ports
from tests.support import dependencies
from tests.support.etcd_files.samples import KEYS, LINES, sample
from tests.support.etcd_files.written_snapshots import LEASE_TTL, write_checkpointed
from tests.support.ports import free_ports
from tests.up.panels import until


def upload(driven, content, query=""):
    """Upload a file as the raw request body, like `curl --data-binary`."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{driven.panel.port}/api/v1/snapshots/{query}",
        data=content,
        headers={"Authorization": f"Bearer {driven.token}"},
    )
    with urllib.request.urlopen(request, timeout=120) as answer:
        return json.load(answer)


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_uploaded_snapshot_is_verified_and_restored(discovery_panel, line, host, name):
    driven = discovery_panel.driven
    row = upload(driven, sample(line))
    assert (row["keys"], row["agreement"]) == (KEYS, "uploaded")

    submit_and_wait(driven, "POST", f"/snapshots/{row['id']}/prove/")
    verification = driven.get(f"/snapshots/{row['id']}/")["manifest"]["proof"]
    assert verification["sound"], verification

    body = {"name": name, "hosts": [host], **ports()}
    submit_and_wait(driven, "POST", f"/snapshots/{row['id']}/restore/", body)
    assert keys(driven, name) == {b"key-0", b"key-3", b"key-4", b"key-5"}
    cluster = driven.get(f"/clusters/{name}/")
    # The test bed's 3.4 has data-loss bugs, so the next minor version replaces it.
    assert cluster["version"].startswith(f"{max(line, '3.5')}."), cluster["version"]
    assert cluster["verdict"]["state"] == "healthy", json.dumps(cluster["verdict"])


@pytest.mark.parametrize("host", KINDS)
def test_a_restored_lease_has_its_full_ttl_despite_a_checkpoint(
    discovery_panel, host, name, tmp_path
):
    driven = discovery_panel.driven
    row = upload(driven, write_checkpointed(tmp_path / "a.db", [300]).read_bytes())

    body = {"name": name, "hosts": [host], "version": "3.6", **ports()}
    submit_and_wait(driven, "POST", f"/snapshots/{row['id']}/restore/", body)

    address, _, port = endpoints(driven, name)[0].rpartition(":")
    with open_client(address, int(port), 10.0) as client:
        assert client.get_lease_info(1).TTL > LEASE_TTL / 2


def archived_data_directory(line, folder):
    """Archive a stopped member's data: key-1 and key-2, after a delete and
    compaction.
    """
    tools, data = dependencies.etcd_dir(line), folder / "default.etcd"
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    flags = [
        f"--data-dir={data}",
        f"--listen-client-urls={client}",
        f"--advertise-client-urls={client}",
        f"--listen-peer-urls={peer}",
    ]

    def etcdctl(arguments):
        command = [tools / "etcdctl", f"--endpoints={client}", *arguments.split()]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    with subprocess.Popen([tools / "etcd", *flags], stderr=subprocess.DEVNULL) as etcd:
        try:
            until(lambda: etcdctl("put key-0 v"))
            for arguments in ("put key-1 v", "del key-0", "compact 3", "put key-2 v"):
                assert etcdctl(arguments)
        finally:
            etcd.terminate()
    with tarfile.open(folder / "data.tgz", "w:gz", compresslevel=1) as archive:
        archive.add(data, data.name)
    return (folder / "data.tgz").read_bytes()


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_uploaded_data_directory_is_verified_and_restored(
    discovery_panel, line, host, name, tmp_path
):
    driven = discovery_panel.driven
    archive = archived_data_directory(line, tmp_path)
    row = upload(driven, archive, "?accept=member_database")

    submit_and_wait(driven, "POST", f"/snapshots/{row['id']}/prove/")
    assert driven.get(f"/snapshots/{row['id']}/")["manifest"]["proof"]["sound"]

    body = {"name": name, "hosts": [host], "size": 1, **ports(1)}
    submit_and_wait(driven, "POST", f"/snapshots/{row['id']}/restore/", body)
    assert keys(driven, name) == {b"key-1", b"key-2"}
