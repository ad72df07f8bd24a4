"""Restore, undo and recovery lose no acknowledged write on real etcd."""

import shutil
from contextlib import closing

import pytest

from clusters.core.backups.revisions import MARGIN
from clusters.etcd.compat import etcdrpc, grpc, open_client
from tests.drivers.mirror import Mirror, build_archive
from tests.scenarios.backups.test_restore import keys, snapshots_for
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.data_loss import lose_container, lose_process
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.engineless import engineless_panel
from tests.scenarios.panels import find_member_processes, ports
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.ports import free_port
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

EMPTIES = ["empties_cluster"]


def connect(endpoint):
    host, _, port = endpoint.rpartition(":")
    return closing(open_client(host, int(port), 30.0))


def put(endpoint, key, value=b"1"):
    """Write a key and return the revision."""
    with connect(endpoint) as client:
        return client.put(key, value).header.revision


def create(discovery_panel, host, name, **more):
    body = discovery_panel.body("static", host, name, version=version("3.6"), **more)
    submit_and_wait(discovery_panel.driven, "POST", "/clusters/", body)
    return endpoints(discovery_panel.driven, name)


def snapshot(driven, name):
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    return snapshots_for(driven, name, "manual")[0]["id"]


def attempt(driven, path, **body):
    status, answer = driven.ask("POST", path, body)
    assert status == 202, answer
    return driven.ended(answer["operation"])


def restore(driven, name, pk, **more):
    body = {"in_place": True, "confirm": name, **more}
    submit_and_wait(driven, "POST", f"/snapshots/{pk}/restore/", body)


def undo(driven, name, **more):
    submit_and_wait(
        driven, "POST", f"/clusters/{name}/undo-restore/", {"confirm": name, **more}
    )


def recover(driven, name, **more):
    submit_and_wait(
        driven, "POST", f"/clusters/{name}/recover/", {"confirm": name, **more}
    )


def data_dir(driven, name, member):
    return driven.panel.home.path / f"hosts/local/volumes/{name}-{member}-data/data"


@pytest.mark.parametrize("host", KINDS)
def test_replaced_data_survives_a_resize_and_a_second_restore(
    discovery_panel, host, name
):
    driven = discovery_panel.driven
    create(discovery_panel, host, name)
    path = f"/clusters/{name}/members/etcd2/replace/"
    submit_and_wait(driven, "POST", path, {"accept": ["member_not_lost"]})
    empty, first = snapshot(driven, name), endpoints(driven, name)[0]
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
        restore(driven, name, empty, accept=EMPTIES)
    (original,) = snapshots_for(driven, name, "before_restore")
    assert original["is_sound"]
    (after,) = until(lambda: snapshots_for(driven, name, "after_restore"))
    assert after["revision"] > MARGIN
    revisions = [original["revision"], put(first, "key-between")]
    between = keys(driven, name)
    replaced = writes.missing(first)
    assert len(replaced) > 20

    restore(driven, name, empty, accept=EMPTIES)
    revisions.append(put(first, "other"))
    submit_and_wait(
        driven, "POST", f"/clusters/{name}/resize/", {"size": 1, "confirm": name}
    )
    (first,) = endpoints(driven, name)
    undo(driven, name)
    assert keys(driven, name) == between
    revisions.append(put(first, "other"))

    restore(driven, name, original["id"])
    assert not replaced & writes.missing(first)
    revisions.append(put(first, "other"))
    assert [revision // MARGIN for revision in revisions] == [0, 1, 2, 3, 4]


def test_recovery_takes_the_most_advanced_member_with_its_last_write(
    discovery_panel, name
):
    driven = discovery_panel.driven
    first, *_ = create(discovery_panel, "local", name)
    driven.manage("change_cluster", name, "--repair", "off")
    submit_and_wait(driven, "POST", f"/clusters/{name}/members/etcd3/stop/")
    for number in range(50):
        put(first, f"key-{number}")
    for process in find_member_processes(driven.panel, name):
        process.kill()
    lose_process(driven.panel, name, "etcd1")
    recover(driven, name, accept=["can_return"])
    assert len(keys(driven, name)) == 50
    assert snapshots_for(driven, name, "recovery")[0]["member"] == "etcd2"


def test_a_running_member_whose_volume_was_deleted_is_saved_before_it_stops(
    discovery_panel, name
):
    driven = discovery_panel.driven
    *_, last = create(discovery_panel, "local", name)
    put(last, "key-1")
    for member in ("etcd1", "etcd2"):
        lose_process(driven.panel, name, member)
    shutil.rmtree(data_dir(driven, name, "etcd3") / "member/wal")
    recover(driven, name)
    assert keys(driven, name) == {b"key-1"}


def test_a_damaged_only_member_is_recovered_from_its_snapshot(discovery_panel, name):
    driven = discovery_panel.driven
    (only,) = create(discovery_panel, "local", name, size=1)
    put(only, "key-1")
    snapshot(driven, name)
    (process,) = find_member_processes(driven.panel, name)
    process.suspend()
    (data_dir(driven, name, "etcd1") / "member/snap/db").write_bytes(b"x" * 65536)
    process.kill()
    until(lambda: "damaged" in str(driven.members(name)), 120)
    recover(driven, name, accept=["from_snapshot"])
    assert keys(driven, name) == {b"key-1"}


@pytest.mark.parametrize("host", KINDS)
def test_a_full_cluster_is_recovered_and_its_snapshot_verified(
    discovery_panel, host, name
):
    driven = discovery_panel.driven
    *_, last = create(
        discovery_panel, host, name, options={"quota_backend_bytes": 16 * 1024**2}
    )

    def is_full():
        request = etcdrpc.PutRequest(key=b"key-big", value=b"x" * 1_000_000)
        with connect(last) as client:
            try:
                client.kvstub.Put(request, timeout=30)
            except grpc.RpcError as error:
                return "space exceeded" in error.details()
        return False

    until(is_full)
    submit_and_wait(driven, "POST", f"/snapshots/{snapshot(driven, name)}/prove/")
    for member in ("etcd1", "etcd2"):
        if host == "docker":
            lose_container(name, member)
        else:
            lose_process(driven.panel, name, member)
    done = attempt(driven, f"/clusters/{name}/recover/", confirm=name)
    assert keys(driven, name) == {b"key-big"}
    if done["state"] != "succeeded":  # the last value may have crossed the quota
        assert done["code"] == "writes_blocked", done
        submit_and_wait(driven, "POST", f"/clusters/{name}/free-space/")
    assert put(last, "key-small") > MARGIN


def test_an_old_etcdutl_is_reported_before_anything_stops_or_replaced(tmp_path):
    with (
        Mirror(free_port()) as mirror,
        engineless_panel(
            tmp_path, "3.5.1", ETCDPANEL_ETCD_RELEASES=mirror.url
        ) as driven,
    ):
        driven.succeeded(
            driven.create(
                "old", "local", size=1, accept=["release_corrupting"], **ports(1)
            )
        )
        (only,) = endpoints(driven, "old")
        empty = snapshot(driven, "old")
        put(only, "key-1")
        running = find_member_processes(driven.panel, "old")
        path = f"/snapshots/{empty}/restore/"
        done = attempt(driven, path, in_place=True, confirm="old", accept=EMPTIES)
        assert (done["state"], done["code"]) == ("rejected", "cannot_raise_revision")
        assert find_member_processes(driven.panel, "old") == running

        copy = {
            "name": "copy",
            "accept": ["release_corrupting", "size_one"],
            **ports(1),
        }
        done = attempt(driven, "/clusters/old/clone/", **copy)
        assert done["code"] == "cannot_raise_revision"
        assert driven.ask("GET", "/clusters/copy/")[0] == 404
        kept = copy | {"raise_revision": False}
        submit_and_wait(driven, "POST", "/clusters/old/clone/", kept)
        assert put(*endpoints(driven, "copy"), "other") == 3

        restore(driven, "old", empty, raise_revision=False, accept=EMPTIES)
        assert put(only, "other") == 2

        folder = dependencies.etcd_dir("3.6")
        programs = {file.name: file.read_bytes() for file in folder.glob("etcd*")}
        mirror.add(folder.name, build_archive(folder.name, programs))
        undo(driven, "old")
        assert keys(driven, "old") == {b"key-1"}
        assert put(only, "other") > MARGIN
