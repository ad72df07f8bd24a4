"""Which data the scripts for a lost quorum restore, and where, on real members."""

import shutil
from dataclasses import replace

import pytest

from clusters.core.external.quorum_repair import QuorumRepair
from tests.engine.external import test_repair_scripts as shared
from tests.engine.external.test_repair_scripts import Operator, kill
from tests.external_etcd import running_etcd
from tests.external_repair import survey
from tests.ports import free_port
from tests.up.panels import until

pytestmark = [pytest.mark.real, pytest.mark.guarantee]
etcd, operator = shared.etcd, shared.operator


def save_and_compare(operator, source, *chosen):
    operator.follow(QuorumRepair(source, operator.target, [m.name for m in chosen]))
    operator.run("save")
    kill(*operator.etcd.members)
    return operator.run("compare")


def gather_files(etcd, target):
    for member in etcd.members:
        for file in member.folder.glob("*.db"):
            file.rename(target.folder / file.name)


def restore(operator, **variables):
    operator.run("restore", **variables)
    for member in operator.members("restore"):
        member.start()
    operator.run("verify")
    return replace(operator.etcd, members=operator.members("restore"))


@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_abandoned_restore_is_neither_a_quorum_nor_a_survivor(etcd, operator):
    abandoned, *others = etcd.members
    source = survey(etcd)
    save_and_compare(operator, source, abandoned)
    restore(operator)
    operator.run("quorum", "another cluster", MEMBER_URLS=abandoned.url)
    abandoned.kill()
    assert operator.run("start", MEMBER_URLS=" ").count("another cluster") == 1
    for member in others:
        member.start()
    old = replace(etcd, members=others)
    old.wait_healthy()
    old.etcdctl("put", "key", "written-later")

    printed = save_and_compare(operator, source, abandoned)
    assert printed.count("Do not restore") == 1
    assert printed.count(f"of cluster {source.cluster_id}:") == 2
    steps = operator.steps
    save_and_compare(operator, replace(source, cluster_id=""), abandoned)
    operator.run("restore", "may come from a restore that was abandoned")
    gather_files(etcd, abandoned)
    operator.run("restore", "different clusters")
    operator.steps = steps
    assert "written-later" in restore(operator).etcdctl("get", "key")


@pytest.mark.parametrize("line", ["3.6", "3.7"])
def test_corrupt_survivor_is_left_out_and_its_alarm_is_disarmed(etcd, operator):
    damaged, *others = etcd.members
    etcd.etcdctl("put", "key", "the-right-value")
    source, database = survey(etcd), damaged.folder / "data/member/snap/db"
    until(lambda: b"the-right-value" in database.read_bytes())
    kill(*etcd.members)
    database.write_bytes(database.read_bytes().replace(b"-right-", b"-wrong-"))
    for member in others:
        member.flags.append("--corrupt-check-time=3s")
        member.start()
    replace(etcd, members=others).wait_healthy()
    damaged.start()
    until(lambda: etcd.etcdctl("endpoint", "status").count("CORRUPT") == 3)
    for member in others:  # a crash could lose the alarm
        member.process.terminate()
        member.process.wait()
    operator.follow(QuorumRepair(survey(etcd), operator.target))
    assert operator.members("restore") != [damaged]

    assert save_and_compare(operator, source, damaged).count("CORRUPT alarm") == 1
    assert not list(damaged.folder.glob("*.db"))
    gather_files(etcd, damaged)
    restored = restore(operator)
    assert f"{damaged.name} was " in operator.run("alarms", "DISARM=yes")
    operator.run("alarms", DISARM="yes")
    assert "no alarms" in operator.run("alarms")
    assert "right" in restored.etcdctl("put", "key", "new", "--prev-kv")


@pytest.mark.parametrize("line", ["3.7"])
def test_survivors_with_equal_revisions_restore_one_file(etcd, operator):
    printed = save_and_compare(operator, survey(etcd), *etcd.members[:2])
    assert printed.count("Revision 2 ") == 3
    operator.run("restore", "Copy one file to all")
    operator.run("restore", "one member only", PEER_URLS="http://127.0.0.1:1")
    (file,) = etcd.members[0].folder.glob("*.db")
    assert "value" in restore(operator, RESTORE_FILE=str(file)).etcdctl("get", "key")


def test_survivor_is_restored_onto_a_new_address(tmp_path):
    with running_etcd(tmp_path / "members", line="3.5") as etcd:
        (member,), operator = etcd.members, Operator(etcd, tmp_path)
        source, url = survey(etcd), f"http://127.0.0.1:{free_port()}"
        assert source.cluster_id in save_and_compare(operator, source)
        member.flags = [flag.replace(member.peer_url, url) for flag in member.flags]
        listed = restore(operator, PEER_URLS=url).etcdctl("member", "list")
        assert f"{member.name}, {url}," in listed


@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_voter_that_never_started_brings_back_the_quorum(tmp_path, line):
    with (
        running_etcd(tmp_path / "old", line=line) as etcd,
        running_etcd(tmp_path / "new", line=line, names=["new"]) as other,
    ):
        (added,) = other.members
        added.kill()
        etcd.etcdctl("member", "add", "new", f"--peer-urls={added.peer_url}")
        source = until(lambda: survey(etcd), holds=lambda seen: len(seen.members) == 2)
        etcd.members.append(added)
        operator = Operator(etcd, tmp_path)
        (added.name,) = (each.id for each in source.members if not each.name)
        operator.follow(QuorumRepair(source, operator.target))
        operator.run("start-added", "another cluster", MEMBER_NAME="new")
        shutil.rmtree(added.folder / "data/member")
        added.flags += operator.run("start-added", MEMBER_NAME="new").split()[:2]
        added.start()
        printed = operator.run("quorum")
        assert printed.startswith("Waiting")
        assert "The quorum is back" in printed
