"""The guards of the scripts that replace one member, run against real members."""

import shutil
from dataclasses import replace

import pytest
import requests

from clusters.core.external.member_repair import MemberRepair
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.engine.repair.endpoints import Endpoints
from tests.external_etcd import running_etcd
from tests.external_repair import (
    Operator,
    assert_everywhere,
    kill,
    start,
    survey,
    wipe,
    write_keys,
)
from tests.up.panels import until

pytestmark = [pytest.mark.real, pytest.mark.guarantee]


@pytest.fixture(params=["3.4", "3.7"])
def etcd(tmp_path, request):
    with running_etcd(tmp_path / "members", 3, line=request.param) as cluster:
        for value in ("first", "second", "the-last-value"):
            cluster.etcdctl("put", "key", value)
        yield cluster
    shutil.rmtree(tmp_path / "members")


def empty_the_others(etcd):
    """Stop the first member, and restart the others without their data."""
    survivor, *wiped = etcd.members
    replace(etcd, members=[survivor]).etcdctl("get", "key")
    survivor.process.terminate()
    survivor.process.wait()
    wipe(*wiped)
    return start(etcd, *wiped)


def test_cluster_that_is_reset_after_the_comparison_replaces_no_data(etcd, tmp_path):
    operator, (survivor, *others) = Operator(etcd, tmp_path), etcd.members
    replace(etcd, members=[survivor]).etcdctl("get", "key")
    operator.follow(MemberRepair(survey(etcd), operator.target, survivor.name))
    survivor.process.terminate()
    survivor.process.wait()
    operator.save_and_compare()
    wipe(*others)
    write_keys(start(etcd, *others), "new/", 4)  # beyond the revision that was saved
    operator.run("restart", "may have lost data")
    operator.run("remove")
    operator.run("add-1", "may have lost data")
    assert b"the-last-value" in (survivor.folder / "data/member/snap/db").read_bytes()


def test_hashes_agree_after_a_compaction_that_one_member_has_forgotten(etcd):
    etcd.etcdctl("compact", "--physical", "4")
    etcd.members[0].kill()
    start(etcd, etcd.members[0])
    endpoints = Endpoints(etcd.settings, 3)
    until(
        lambda: endpoints.look(()) or len(endpoints.clusters[0].serving) == 3,
    )
    assert len(endpoints.clusters[0].group_by_data(3)) == 1


def test_member_with_the_only_copy_keeps_it(etcd, tmp_path):
    operator, before, survivor = Operator(etcd, tmp_path), survey(etcd), etcd.members[0]
    empty_the_others(etcd).etcdctl("put", "new", "1")
    database = survivor.folder / "data/member/snap/db"
    source, content = survey(etcd), database.read_bytes()

    operator.follow(MemberRepair(before, operator.target, survivor.name))
    operator.run("remove", "below revision 4")
    operator.follow(MemberRepair(source, operator.target, survivor.name))
    operator.run("restart", "Save this data")
    operator.run("stop", "export GIVE_UP_REVISION=4")
    operator.run("stop", GIVE_UP_REVISION="4")
    (tmp_path / "etcdutl").rename(tmp_path / "hidden")
    operator.run("stop", "REVISION=4" if etcd.line == "3.4" else "Install etcdutl")
    (tmp_path / "hidden").rename(tmp_path / "etcdutl")

    operator.save_and_compare(survivor)
    operator.run("remove")  # against the advice of the other steps
    operator.run("add-1", "may be its only copy", GIVE_UP_REVISION="3")
    assert database.read_bytes() == content

    database.write_bytes(content[:9000])
    assert "cannot be read" in str(operator.save_and_compare("cluster")["losses"])
    assert "--initial-cluster=" in operator.run("add-1")
    assert list(survivor.folder.glob("data/before-*/snap/db"))


@pytest.mark.parametrize("is_compacted", [False, True])
def test_only_copy_is_kept_by_the_command_in_the_refusal(etcd, tmp_path, is_compacted):
    """The emptied cluster has the same first keys, and has passed the revision."""
    operator, survivor = Operator(etcd, tmp_path), etcd.members[0]
    keys = write_keys(etcd, "/config/", 10) | write_keys(etcd, "/orders/", 4)
    emptied = empty_the_others(etcd)
    for value in ("first", "second", "the-last-value"):
        emptied.etcdctl("put", "key", value)
    write_keys(emptied, "/config/", 10)
    write_keys(emptied, "/other/", 6)
    if is_compacted:
        emptied.etcdctl("compact", "20")

    operator.diagnose()
    found = operator.save_and_compare(survivor)
    assert all(option["gives_up"] for option in found["options"])
    assert "Keys only in etcd-repair/node-1.data: 4" in found["pairs"][0]["message"]
    operator.run("stop", "may be its only copy")
    operator.follow_refusal(operator.run("restart", "may be its only copy"))
    assert not {"start", "quorum"} & {*operator.steps}
    assert operator.members("restore") == [survivor]
    operator.run("stop", "Save this data", emptied.members)
    operator.save_and_compare(survivor)
    operator.replace_data()
    assert_everywhere(etcd, keys)


def test_only_copy_is_kept_after_its_member_was_removed(etcd, tmp_path):
    operator, survivor = Operator(etcd, tmp_path), etcd.members[0]
    keys = write_keys(etcd, "/orders/", 2)
    write_keys(empty_the_others(etcd), "/other/", 8)
    operator.diagnose()
    operator.save_and_compare(survivor)
    operator.run("remove")
    operator.follow_refusal(operator.run("add-1", "may be its only copy"))
    operator.save_and_compare(survivor)
    operator.replace_data()
    assert_everywhere(etcd, keys)


def test_only_copy_is_kept_if_all_members_are_stopped(etcd, tmp_path):
    operator, survivor = Operator(etcd, tmp_path), etcd.members[0]
    keys = write_keys(etcd, "/orders/", 2)
    emptied = empty_the_others(etcd)
    write_keys(emptied, "/other/", 8)
    kill(*emptied.members)
    operator.diagnose(f"--member={survivor.url}")
    operator.save_and_compare(survivor)
    printed = operator.run("start")
    assert (printed.count("keep it off"), printed.count("Not started")) == (2, 1)
    operator.replace_data()
    assert_everywhere(etcd, keys)


def test_member_that_is_behind_is_restarted_also_after_a_compaction(etcd, tmp_path):
    operator, (behind, *others) = Operator(etcd, tmp_path), etcd.members
    behind.kill()
    rest = replace(etcd, members=others)
    rest.wait_healthy()
    rest.etcdctl("del", "key")
    keys = write_keys(rest, "new/", 2)
    rest.etcdctl("put", "key", "again")
    rest.etcdctl("compact", "8")
    operator.diagnose()
    operator.save_and_compare()
    assert "Start etcd" in operator.run("restart")
    start(etcd, behind)
    assert_everywhere(etcd, keys)


def test_alarm_stays_until_its_member_is_gone(etcd, tmp_path):
    operator, source = Operator(etcd, tmp_path), survey(etcd)
    healthy, _, damaged = etcd.members
    (key,) = (one.id for one in source.members if one.name == damaged.name)
    for alarm in ("NOSPACE", "CORRUPT"):
        body = {"action": "ACTIVATE", "memberID": str(int(key, 16)), "alarm": alarm}
        url = f"{etcd.urls[0]}/v3/maintenance/alarm"
        requests.post(url, json=body, timeout=30).raise_for_status()
    source = replace(source, damaged=[key])
    operator.follow(MemberRepair(source, operator.target, damaged.name))
    assert [one["revision"] for one in operator.save_and_compare()["files"]] == [4, 4]
    operator.run("disarm", f"{key} is still in the cluster")
    operator.stop()
    replace(etcd, members=etcd.members[:2]).etcdctl("get", "key")
    operator.run("remove")
    operator.run("promote-1", "No member has the peer URL http")
    assert "So is NOSPACE" in operator.run("disarm")
    assert "No CORRUPT alarm" in operator.run("disarm")

    wrong = RestoreTarget.parse("", str(healthy.folder / "data"))
    operator.follow(MemberRepair(source, wrong, damaged.name))
    operator.run("add-1", "not the data that was saved")
    operator.run("add-1", f"Is this {damaged.name}?", GIVE_UP_REVISION="0")
