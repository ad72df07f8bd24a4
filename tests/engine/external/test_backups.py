"""Snapshots of external clusters: taking, verifying and restoring them as managed."""

import shutil
from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.errors import ConflictError
from clusters.engine import wiring
from clusters.engine.backups import scheduler
from clusters.engine.health import full_check
from clusters.engine.health.divergence import find_divergent_members
from clusters.etcd.compat import open_client
from clusters.etcd.snapshots import EtcdSnapshots
from clusters.models import Cluster, Destination, Host, Operation, Snapshot
from clusters.queries.backups.external import backup_warnings
from clusters.queries.backups.restore_request import default_request
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.external.backups import connect, read_manifests
from tests.engine.external.test_routes import grpc_proxy, survey_again
from tests.support import dependencies
from tests.support.backups.destination_requests import destination_request
from tests.support.environment.offline import REPOSITORY
from tests.support.etcd.tcp_balancer import tcp_balancer
from tests.support.external.external_etcd import ROOT_PASSWORD, running_etcd
from tests.support.ports import free_ports
from tests.up.panels import until

pytestmark = pytest.mark.real

process_host, take = backups.process_host, backups.take


def await_serving(cluster):
    def is_serving():
        full_check.observe_cluster(cluster)
        return Cluster.objects.get(pk=cluster.pk).observation.facts.get("serving")

    until(is_serving)


def restore(finish, row):
    """Restore the snapshot as the cluster `copy`, and return its client port."""
    client, peer = free_ports(2)
    chosen = RestoreSettings(size=1, client_ports=[client], peer_ports=[peer])
    done = finish(actions.restore_as_new(ACTOR, row.pk, "copy", settings=chosen))
    assert done.state == "succeeded", done
    return client


def test_first_snapshot_is_due_at_once_and_verified_right_after(
    process_host, finish, tmp_path
):
    # On PostgreSQL, a worker chooses only a process host that is pinned to its home.
    process_host.engine_id = wiring.get_worker_identity().home
    process_host.save()
    with running_etcd(tmp_path / "etcd", line="3.4") as etcd:
        etcd.etcdctl("put", "a", "1")
        await_serving(connect(etcd.settings))
        before = etcd.etcdctl("get", "a", "-w", "json")
        assert scheduler.start_due_snapshots() == 1
        taken = Operation.objects.get(kind="snapshot")
        assert finish(taken).state == "succeeded"
        assert scheduler.continue_first_backup(taken.pk)
        assert finish(Operation.objects.get(kind="prove")).state == "succeeded"
        assert not scheduler.continue_first_backup(taken.pk)
        assert etcd.etcdctl("get", "a", "-w", "json") == before
    proof = Snapshot.objects.get().manifest["proof"]
    assert (proof["keys"], proof["same"], proof["etcd_version"][:3]) == (1, True, "3.5")


def test_a_snapshot_under_writes_has_the_revision_and_keys_of_its_file(
    process_host, take, finish, tmp_path, monkeypatch
):
    def copy_after_a_write(client, stop, copy=EtcdSnapshots.copy):
        etcd.etcdctl("put", "late", "1")
        return copy(client, stop)

    monkeypatch.setattr(EtcdSnapshots, "copy", copy_after_a_write)
    with running_etcd(tmp_path / "etcd") as etcd:
        etcd.etcdctl("put", "a", "1")
        await_serving(connect(etcd.settings))
        row = take()
    assert (row.revision, row.manifest["keys"], row.key[-3:]) == (3, 2, "-r3")
    assert finish(actions.verify_snapshot(ACTOR, row.pk)).state == "succeeded"
    assert Snapshot.objects.get().manifest["proof"]["same"]


def test_new_panel_verifies_and_restores_the_snapshot_of_a_disconnected_cluster(
    process_host, take, finish, tmp_path, settings
):
    (tmp_path / "nas").mkdir()
    where = DestinationAddress(address=str(tmp_path / "nas"))
    settings.PANEL_HOME = tmp_path / "home"
    destination = destination_request(
        name="nas", where=where, secrets=DestinationSecrets()
    )
    actions.add_destination(ACTOR, destination)
    names = ("../a b", "it's", "三")
    with running_etcd(tmp_path / "etcd", names=names) as etcd:
        etcd.etcdctl("put", "a", "1")
        cluster = connect(replace(etcd.settings, endpoints=tuple(etcd.urls[:2])))
        row = take()
    assert queries.snapshot_row(row.pk).agreement == (
        "compared on 2 of 3 members; not reachable from here: 三"
    )
    assert find_divergent_members(cluster) == ()
    for verb, refused in (
        ("restore", lambda: actions.restore_in_place(ACTOR, row.pk, confirm="prod")),
        ("repair", lambda: actions.recover_cluster(ACTOR, "prod", confirm="prod")),
    ):
        with pytest.raises(ConflictError) as raised:
            refused()
        assert raised.value.code == "cluster_not_managed"
        assert f"cluster {verb}-commands" in str(raised.value.advice)
    with pytest.raises(ConflictError) as raised:
        actions.undo_restore(ACTOR, "prod", confirm="prod")
    assert raised.value.code == "cluster_not_managed"
    sync_destinations()
    for model in (Cluster, Destination, Snapshot):
        model.objects.all().delete()
    shutil.rmtree(settings.PANEL_HOME / "snapshots")
    actions.add_destination(ACTOR, destination)
    sync_destinations()
    assert actions.fetch_snapshot(ACTOR, row.pk).wanted_here
    sync_destinations()
    assert finish(actions.verify_snapshot(ACTOR, row.pk)).state == "succeeded"
    assert default_request(row).size == 3
    client = open_client("127.0.0.1", restore(finish, row), 30.0)
    assert client.get("a")[0] == b"1"
    client.close()


@pytest.mark.parametrize("tls", [False, True])
def test_restored_cluster_keeps_authentication_and_gets_new_cas(
    process_host, take, finish, tmp_path, tls
):
    with running_etcd(tmp_path / "etcd", tls=tls) as etcd:
        etcd.etcdctl("put", "a", "1")
        etcd.enable_auth()
        connect(etcd.settings)
        row = take()
    assert finish(actions.verify_snapshot(ACTOR, row.pk)).state == "succeeded"
    restore(finish, row)
    copy = Cluster.objects.get(name="copy")
    assert (bool(copy.tls), copy.login is None) == (tls, tls)
    assert finish(actions.take_snapshot(ACTOR, "copy")).state == "succeeded"
    again = Snapshot.objects.get(cluster_name="copy").manifest
    assert (again["keys"], again["authentication"]) == (1, True)
    written = read_manifests(tmp_path)
    assert "node-1" in written
    assert ROOT_PASSWORD not in written
    assert "BEGIN" not in written


def test_a_docker_host_verifies_the_snapshot(take, finish, tmp_path):
    host = Host.objects.create(
        name="docker",
        kind="docker",
        address=dependencies.engine("old"),
        image_repository=REPOSITORY,
    )
    assert full_check.observe_host(host).usable
    with running_etcd(tmp_path / "etcd", line="3.5") as etcd:
        etcd.etcdctl("put", "a", "1")
        connect(etcd.settings)
        row = take()
    done = finish(actions.verify_snapshot(ACTOR, row.pk))
    assert (done.state, done.steps[0].host) == ("succeeded", "docker"), done
    assert Snapshot.objects.get().manifest["proof"]["same"]


def test_snapshots_through_a_load_balancer_and_a_proxy_are_verified(
    process_host, take, finish, tmp_path
):
    def back_up(settings):
        cluster = connect(settings)
        until(lambda: survey_again(cluster).members)
        row = take()
        assert finish(actions.verify_snapshot(ACTOR, row.pk)).state == "succeeded"
        cluster.delete()
        return queries.snapshot_row(row.pk)

    with running_etcd(tmp_path / "etcd", 3) as etcd:
        etcd.etcdctl("put", "a", "1")
        etcd.enable_auth()
        with tcp_balancer(etcd.urls) as balancer:
            balanced = back_up(replace(etcd.settings, endpoints=(balancer.url,)))
        with grpc_proxy(etcd, tmp_path) as settings:
            proxied = back_up(settings)
    assert (balanced.keys, balanced.is_sound, proxied.keys) == (1, True, 1)
    assert proxied.agreement == "through a gRPC proxy: members not compared"


def test_no_snapshot_is_taken_from_another_cluster_at_the_address(
    transactional_db, finish, tmp_path
):
    with running_etcd(tmp_path / "etcd") as etcd:
        connect(etcd.settings)
        member = etcd.members[0]
        member.kill()
        member.flags += [f"--data-dir={tmp_path}/other", "--initial-cluster-token=b"]
        member.start()
        etcd.wait_healthy()
        done = finish(actions.take_snapshot(ACTOR, "prod"))
    assert (done.state, done.code) == ("failed", "snapshot_of_other_cluster")
    assert not Snapshot.objects.exists()


def test_user_without_the_root_role_gets_one_warning(take, finish, tmp_path):
    with running_etcd(tmp_path / "etcd") as etcd:
        etcd.etcdctl("user", "add", "app:secret")
        etcd.enable_auth()
        cluster = connect(replace(etcd.settings, user="app", password="secret"))
        await_serving(cluster)
        assert scheduler.start_due_snapshots() == 1
        assert finish(Operation.objects.get()).code == "snapshot_needs_root"
        assert scheduler.start_due_snapshots() == 0
        (warning,) = backup_warnings(str(cluster.pk))
        assert "grant-role" in warning
        etcd.etcdctl("user", "grant-role", "app", "root")
        row = take()
    (warning,) = backup_warnings(str(cluster.pk))
    assert "no usable host has or can download etcd 3.6" in warning
    assert not Host.objects.exists()
    assert scheduler.start_due_verification() == 0
    with pytest.raises(ConflictError) as raised:
        actions.verify_snapshot(ACTOR, row.pk)
    assert raised.value.code == "no_verification_host"
