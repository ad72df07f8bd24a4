"""The guards of the scripts that replace one member, run against real members."""

import base64
import re
import shutil
from dataclasses import replace

import pytest
import requests

from clusters.core.external.conflict_steps import conflict_steps
from clusters.core.external.incidents import IncidentKind
from clusters.core.external.member_repair import MemberRepair
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.restore_targets import RestoreTarget
from tests.engine.external.test_repair_scripts import Operator, kill
from tests.external_etcd import running_etcd
from tests.external_repair import survey
from tests.up.panels import until

pytestmark = [pytest.mark.real, pytest.mark.guarantee]


@pytest.fixture(params=["3.4", "3.7"])
def etcd(tmp_path, request):
    with running_etcd(tmp_path / "members", 3, line=request.param) as cluster:
        for value in ("first", "second", "the-last-value"):
            cluster.etcdctl("put", "key", value)
        yield cluster
    shutil.rmtree(tmp_path / "members")


def test_member_with_the_only_copy_keeps_it(etcd, tmp_path):
    operator, before = Operator(etcd, tmp_path), survey(etcd)
    survivor, *wiped = etcd.members
    database = survivor.folder / "data/member/snap/db"
    until(lambda: b"the-last-value" in database.read_bytes())
    survivor.process.terminate()
    survivor.process.wait()
    kill(*wiped)
    for member in wiped:
        shutil.rmtree(member.folder / "data/member")
        member.start()
    empty = replace(etcd, members=wiped)
    empty.wait_healthy()
    empty.etcdctl("put", "new", "1")
    source, content = survey(etcd), database.read_bytes()

    steps = conflict_steps(IncidentKind.DATA_RESET, source, operator.target)
    operator.steps = {step.name: step for step in steps}
    assert operator.run("sides").count(f"{before.cluster_id}, revision 2, keys: 1") == 2
    assert re.search(r"\s4\s", operator.run("stopped"))

    operator.follow(MemberRepair(before, operator.target, survivor.name))
    operator.run("remove", "below revision 4")
    operator.follow(MemberRepair(source, operator.target, survivor.name))
    refusal = "This member has revision 4, the cluster only 2"
    operator.run("check", refusal)
    operator.run("remove")  # against that advice
    operator.run("add-1", refusal, GIVE_UP_REVISION="3")
    assert database.read_bytes() == content
    operator.run("check", GIVE_UP_REVISION="4")

    (tmp_path / "etcdutl").rename(tmp_path / "hidden")
    operator.run("check", refusal if etcd.line == "3.4" else "Install etcdutl")
    (tmp_path / "hidden").rename(tmp_path / "etcdutl")
    database.write_bytes(content[:9000])
    assert "missing or unreadable" in operator.run("check")
    assert "--initial-cluster=" in operator.run("add-1")
    assert "missing or unreadable" in operator.run("check")


def put_all(etcd, keys):
    for key in keys:
        body = {"key": base64.b64encode(key.encode()).decode()}
        url = f"{etcd.urls[0]}/v3/kv/put"
        requests.post(url, json=body, timeout=30).raise_for_status()


def test_emptied_cluster_is_noticed_after_it_has_passed_the_revision(etcd, tmp_path):
    operator, (survivor, *wiped) = Operator(etcd, tmp_path), etcd.members
    keys = ["key"] * 130 + [" -a %s $(b) ", 'c"\\n\n', "键", "the-last-key"]
    put_all(etcd, keys)
    database = survivor.folder / "data/member/snap/db"
    until(lambda: b"the-last-key" in database.read_bytes())
    source, others = survey(etcd), replace(etcd, members=wiped)
    operator.follow(QuorumRepair(source, operator.target))
    operator.run("save")
    for step in MemberRepair(source, operator.target, survivor.name).steps():
        operator.steps[step.name] = step
    survivor.process.terminate()
    survivor.process.wait()
    others.wait_healthy()
    others.etcdctl("del", "key")
    put_all(others, ["key", "new", "键"])
    others.etcdctl("compact", "142")
    urls = {"MEMBER_URLS": wiped[0].url}
    operator.run("check")
    assert "The quorum is back" in operator.run("quorum", **urls)

    kill(*wiped)
    for member in wiped:
        shutil.rmtree(member.folder / "data/member")
        member.start()
    others.wait_healthy()
    put_all(others, keys + ["key"] * 10)
    others.etcdctl("compact", "145")
    operator.run("check", "another history")
    operator.run("quorum", "another history", **urls)
    operator.run("check", GIVE_UP_REVISION="138")

    others.etcdctl("del", "", "--prefix")
    put_all(others, ["newer"])
    operator.run("check", "can be compared")
    operator.run("quorum", "can be compared", **urls)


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
    assert operator.run("check").endswith(": 4.\n")
    operator.run("snapshot")
    assert list(tmp_path.glob("members/*/before-rebuild.*.db"))
    operator.run("disarm", f"{key} is still in the cluster")
    operator.run("remove")
    operator.run("promote-1", "No member has the peer URL http")
    assert "So is NOSPACE" in operator.run("disarm")
    assert "No CORRUPT alarm" in operator.run("disarm")

    wrong = RestoreTarget.parse("", str(healthy.folder / "data"))
    operator.follow(MemberRepair(source, wrong, damaged.name))
    operator.run("add-1", f"Is this {damaged.name}?")
