"""The write check on real members whose snapshot was taken during a downgrade."""

import socket

import pytest

from clusters.core.errors import Unavailable
from clusters.core.outcome import Done
from clusters.etcd.maintenance import EtcdMaintenance
from tests.drivers.test_contract_restore import (
    build_restore_request,
    ignore,
    never,
    restore_flags,
)
from tests.etcd.test_auth import LINES, ROOT
from tests.etcd.test_status import enable_auth
from tests.etcd.test_write_check import verify
from tests.up.panels import until

pytestmark = [pytest.mark.real, pytest.mark.django_db]

NAME = "etcd1"


def restore(source, target, folder):
    """Start the member of `target` from a snapshot of `source`."""
    file, member = folder / "snapshot.db", target.spec.members[0]
    with file.open("wb") as opened:
        opened.writelines(source.etcd.snapshots(NAME).copy(never))
    source.clear()
    volume, flags = target.spec.volume(member), restore_flags(target, member)
    request = build_restore_request(target, file, volume, flags)
    target.driver.restore_volume(request, ignore, never)
    target.driver.create_instance(target.launch(member))
    target.start(member)
    target.await_service(member)


def await_cluster_version(site, line):
    until(site.etcd.maintenance(NAME).releases, holds=lambda v: line in v.cluster)


@pytest.fixture
def downgrading(site_with):
    site = site_with("3.6", 1)
    site.build()
    await_cluster_version(site, "3.6")
    site.etcd.maintenance(NAME).downgrade("3.5")
    await_cluster_version(site, "3.5")
    return site


@pytest.mark.parametrize("line", ["3.6", "3.7"])
def test_the_cluster_version_rises_after_a_restore(
    downgrading, site_with, tmp_path, line
):
    target = site_with(line, 1)
    restore(downgrading, target, tmp_path)

    outcome = verify(target, restores_snapshot=True)

    assert str(outcome.message) == "the cluster accepted a test write"
    await_cluster_version(target, line)
    # etcd accepts a downgrade only if none is in progress, and from its own version.
    older = {"3.6": "3.5", "3.7": "3.6"}[line]
    target.etcd.maintenance(NAME).downgrade(older)
    await_cluster_version(target, older)


@pytest.mark.parametrize(("line", "older"), [("3.6", "3.5"), ("3.7", "3.6")])
def test_a_cancellation_that_etcd_only_logs_as_failed_is_repeated(
    site_with, monkeypatch, line, older
):
    site = site_with(line, 1)
    site.build()
    await_cluster_version(site, line)
    calls = site.etcd.maintenance(NAME)
    calls.downgrade(older)
    await_cluster_version(site, older)
    with monkeypatch.context() as patch:
        patch.setattr(EtcdMaintenance, "_downgrade", lambda *_: None)
        with pytest.raises(Unavailable, match="not canceled the downgrade"):
            calls.cancel_downgrade()
    calls.cancel_downgrade()
    await_cluster_version(site, line)


def test_without_credentials_the_check_passes_and_names_the_command(downgrading):
    enable_auth(downgrading.spec.members[0])
    denied = verify(downgrading, restores_snapshot=True)
    assert isinstance(denied, Done)
    assert "etcdctl downgrade cancel" in str(denied.message)
    assert "downgrade" not in str(
        verify(downgrading, ROOT, restores_snapshot=True).message
    )
    await_cluster_version(downgrading, "3.6")


@pytest.mark.parametrize("line", LINES)
def test_a_snapshot_without_a_downgrade_passes(site_with, tmp_path, line):
    source, target = site_with(line, 1), site_with(line, 1)
    source.build()
    restore(source, target, tmp_path)
    outcome = verify(target, restores_snapshot=True)
    assert str(outcome.message) == "the cluster accepted a test write"


@pytest.mark.parametrize("line", ["3.6", "3.7"])
def test_no_member_crashes_while_the_cluster_version_is_undecided(site_with, line):
    site = site_with(line, 3)
    *started, silent = site.spec.members
    # The leader waits for this member's version until its request times out.
    with socket.create_server(("127.0.0.1", silent.peer_port)):
        for member in started:
            site.make(member)
            site.start(member)
        until(lambda: site.etcd.probe(NAME, 5).serves)
        outcome = verify(site, restores_snapshot=True)

    assert str(outcome.message) == "the cluster accepted a test write"
    assert all(site.etcd.probe(member.name, 20).serves for member in started)
