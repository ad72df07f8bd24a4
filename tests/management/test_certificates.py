"""Client certificates on the command line."""

import stat

import pytest

from clusters.core.tls_state import INITIAL_TLS
from clusters.models import ClientCertificate
from clusters.models.tls.authorities import create_authority
from tests.support import builders


@pytest.fixture(autouse=True)
def _cluster(db, tmp_path, monkeypatch):
    create_authority(builders.cluster_row(tls=INITIAL_TLS.as_json()), 1)
    monkeypatch.chdir(tmp_path)


def test_only_the_owner_can_read_the_files(manage, tmp_path):
    done = manage("issue_certificate", "a", "app")

    modes = {p.name: stat.S_IMODE(p.stat().st_mode) for p in tmp_path.glob("a-app/*")}
    assert modes == dict.fromkeys(
        ("ca.crt", "client.crt", "client.key", "README.md"), 0o600
    )
    assert "a-app/client.key" in done.out
    assert "PRIVATE" not in done.out
    assert manage("show_ca", "a").out == (tmp_path / "a-app/ca.crt").read_text()


def test_existing_files_are_replaced_only_on_request(manage, tmp_path):
    key = tmp_path / "client.key"
    key.write_text("old")
    key.chmod(0o644)

    refused = manage("issue_certificate", "a", "app", "--to", ".")
    assert (refused.code, key.read_text()) == (2, "old")
    assert not ClientCertificate.objects.exists()

    done = manage("issue_certificate", "a", "app", "--to", ".", "--force", "--json")
    assert "PRIVATE KEY" in key.read_text()
    assert stat.S_IMODE(key.stat().st_mode) == 0o600
    assert "key" not in done.json()


def test_nothing_is_issued_if_the_files_cannot_be_written(manage, tmp_path):
    (tmp_path / "file").touch()

    refused = manage("issue_certificate", "a", "app", "--to", "file/folder")

    assert refused.code == 2
    assert "Cannot write" in refused.err
    assert not ClientCertificate.objects.exists()


def test_a_name_revokes_a_certificate_only_if_it_is_unambiguous(manage):
    first = manage("issue_certificate", "a", "app", "--json").json()
    second = manage("issue_certificate", "a", "app", "--json").json()
    assert "PRIVATE KEY" in first["key"]

    refused = manage("revoke_certificate", "a", "app")
    assert refused.code == 2
    assert f"{second['serial']} (CA 1, " in refused.err

    assert "not reached etcd1" in manage("revoke_certificate", "a", first["serial"]).out
    listed = manage("list_certificates", "a", "--json").json()
    assert [row["status"] for row in listed] == ["valid", "revoked"]
    assert manage("revoke_certificate", "a", "app").code == 0
    assert manage("list_certificates", "a").out.count(" revoked  ") == 2
    assert manage("revoke_certificate", "a", "other").code == 2


def test_show_cluster_prints_a_command_that_needs_no_files(manage):
    shown = manage("show_cluster", "a").out

    assert "etcdpanel etcdctl a member list" in shown
    assert "http://" not in shown
