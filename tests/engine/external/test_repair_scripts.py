"""The repair scripts for an unknown installer, run against real members."""

import hashlib
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from clusters.core.external.data_scripts import WAL_STAMP
from clusters.core.external.member_repair import MemberRepair
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.repair.restore_commands import ManualRestore
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.etcd.raft_files import summarize_segment
from tests.core.repair.test_restore_commands import SOURCE
from tests.engine.external.backups import read_keys
from tests.engine.external.test_restore_commands import NAMES
from tests.external_etcd import running_etcd
from tests.external_repair import (
    Operator,
    assert_everywhere,
    assert_three_voters,
    kill,
    name_lost,
    start,
    survey,
    wipe,
    write_keys,
)
from tests.manifests import manifest
from tests.up.panels import until

pytestmark = [pytest.mark.real, pytest.mark.guarantee]


@pytest.fixture
def etcd(tmp_path, line):
    with running_etcd(tmp_path / "members", line=line, names=NAMES) as cluster:
        cluster.etcdctl("put", "key", "value")
        yield cluster
    assert not list(tmp_path.rglob("pwned"))
    shutil.rmtree(tmp_path / "members")


@pytest.fixture
def operator(etcd, tmp_path):
    return Operator(etcd, tmp_path)


def only_answering(source, member):
    (key,) = (each.id for each in source.members if each.name == member.name)
    return replace(source, answering={key: source.answering[key]})


@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_member_is_removed_only_if_the_others_keep_a_quorum(etcd, operator):
    first, damaged, other = etcd.members
    operator.follow(MemberRepair(survey(etcd), operator.target, damaged.name))
    operator.run("add-1", "Remove the old member first")
    operator.run("promote-1", "Remove the old member first")
    operator.run("stop", "Save this data")
    operator.run("remove", "The member serves")
    operator.save_and_compare()
    other.kill()
    replace(etcd, members=[first]).wait_healthy()
    operator.run("stop", "Only 1 of 3 voters would serve")
    other.start()
    assert_three_voters(etcd)
    operator.stop()
    replace(etcd, members=[first, other]).wait_healthy()
    operator.run("remove", "Only 1 of 2 voters would serve", MEMBER_URLS=first.url)
    operator.run("remove")
    operator.join()
    assert "already removed" in operator.run("remove")
    assert list(damaged.folder.glob("data/before-*/snap/db"))


@pytest.mark.parametrize("line", ["3.6"])
def test_damaged_member_is_replaced_under_its_alarm(etcd, operator):
    damaged = etcd.members[0]
    etcd.enable_auth()
    etcd.etcdctl("put", "key", "the-right-value")
    database = damaged.folder / "data/member/snap/db"
    until(lambda: b"the-right-value" in database.read_bytes())
    damaged.process.terminate()
    damaged.process.wait()
    database.write_bytes(database.read_bytes().replace(b"-right-", b"-wrong-"))
    for member in etcd.members[1:]:
        member.kill()
        member.flags.append("--corrupt-check-time=3s")
        member.start()
    replace(etcd, members=etcd.members[1:]).wait_healthy()
    damaged.start()
    until(lambda: "CORRUPT" in etcd.etcdctl("alarm", "list"))
    operator.follow(MemberRepair(survey(etcd), operator.target, damaged.name))
    assert "restart" not in operator.steps
    operator.save_and_compare(damaged)
    operator.run("stop", "may be its only copy")
    assert len(operator.compare("cluster")["gives_up"]) == 1
    operator.replace_data()
    assert "right" in replace(etcd, members=[damaged]).etcdctl("get", "key")


@pytest.mark.parametrize("line", ["3.6"])
def test_majority_with_its_data_is_started_and_not_restored(etcd, operator):
    kill(*etcd.members[1:])
    shutil.rmtree(etcd.members[2].folder / "data/member")
    operator.follow(QuorumRepair(survey(etcd), operator.target))
    assert operator.run("save").count("Saved ") == 2
    operator.run("start", "Save this data", etcd.members[:2])
    operator.compare()
    printed = operator.run("start")
    assert (printed.count("Start etcd"), printed.count("keep it off")) == (2, 1)
    etcd.members[1].start()
    assert "The quorum is back" in operator.run("quorum")
    operator.run("stop", "has a quorum", etcd.members[:2])

    replace(etcd, members=etcd.members[:2]).etcdctl("put", "key", "after-the-save")
    databases = [m.folder / "data/member/snap/db" for m in etcd.members[:2]]
    until(lambda: all(b"after-the-save" in db.read_bytes() for db in databases))
    kill(*etcd.members)
    operator.run("restore", "Not compared")
    operator.run("restore", "after it was saved", LOST=name_lost(etcd.members[2]))


@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_wal_stamp_changes_with_every_write_but_not_with_a_restart(tmp_path, line):
    with running_etcd(tmp_path, line=line) as etcd:
        (member,) = etcd.members

        def stamp():
            script = "\n".join([*WAL_STAMP, "wal_stamp"])
            variables = {"wal": str(member.folder / "data/member/wal")}
            return subprocess.check_output(["sh", "-ec", script], env=variables)

        stamps = [stamp()]
        # The indexes and the lengths pass 10, which is a line break.
        for size in range(12):
            etcd.etcdctl("put", "k", "v" * size or " ")
            stamps.append(stamp())
        etcd.etcdctl("del", "k")
        stamps.append(stamp())
        assert len(set(stamps)) == len(stamps)
        member.kill()
        start(etcd, member)
        assert stamp() == stamps[-1]


@pytest.mark.parametrize("line", ["3.5"])
def test_quorum_that_forms_after_the_comparison_overwrites_no_write(etcd, operator):
    best, older, emptied = etcd.members
    operator.follow(QuorumRepair(only_answering(survey(etcd), best), operator.target))
    older.kill()
    alone = replace(etcd, members=[best])
    alone.wait_healthy()
    write_keys(alone, "late/", 1)
    best.kill()
    wipe(emptied)
    operator.save_and_compare()
    start_alone(emptied)  # etcd refuses this start if a peer that knows it answers
    start(etcd, older)
    assert "Not started" in operator.run("start", on=[best])

    kill(older, emptied)
    wipe(best)  # as if the leader had overwritten it
    shutil.copytree(older.folder / "data/member", best.folder / "data/member")
    operator.run("save", on=[best])
    found = operator.compare()
    assert "kept-" in found["keep"]
    assert any(pair["only_newer"] == 1 for pair in found["pairs"])


def start_alone(member):
    log = member.folder / "etcd.log"
    log.unlink()
    member.start()
    until(lambda: log.read_text().count("starting a new election") > 1)


@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_write_after_the_save_that_only_the_wal_has_is_kept(etcd, operator):
    """A restart and its elections need no new save, but a write does."""
    survivor, other, lost = etcd.members
    survivor.kill()
    survivor.flags.append("--backend-batch-interval=1h")
    start(etcd, survivor)
    operator.follow(QuorumRepair(survey(etcd), operator.target, [survivor.name]))
    kill(other, lost)
    operator.exported["LOST"] = name_lost(other, lost)
    survivor.kill()
    operator.run("save", on=[survivor])
    operator.compare()
    start_alone(survivor)
    operator.stop(on=[survivor])

    pair = start(etcd, survivor, other)
    keys = write_keys(pair, "late/", 1)
    wipe(other, lost)
    survivor.kill()
    start_alone(survivor)
    survivor.process.terminate()
    survivor.process.wait()
    operator.run("stop", "after it was saved", [survivor])
    operator.run("restore", "after it was saved")
    operator.run("start", "after it was saved", [survivor])
    operator.run("save", on=[survivor])
    operator.compare()
    assert_everywhere(operator.restore(), keys)


def has_uncommitted_write(member):
    (path,) = member.folder.glob("data/member/wal/*.wal")
    with path.open("rb") as file:
        segment = summarize_segment(path.name, file)
    return segment.state.commit < segment.last_write


@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_crashed_survivor_gives_the_writes_that_only_its_wal_has(etcd, operator):
    """The last one was acknowledged, but the WAL does not mark it as committed."""
    behind, lost, best = etcd.members
    etcd.enable_auth()
    best.kill()
    best.flags.append("--backend-batch-interval=1h")
    best.start()
    etcd.wait_healthy()
    keys = write_keys(etcd, "early/", 2)
    behind.kill()
    alone = replace(etcd, members=[best])
    alone.wait_healthy()
    source = only_answering(survey(etcd), best)
    keys |= write_keys(alone, "only-in-the-wal/", 2)
    best.kill()
    wipe(lost)
    assert b"only-in-the-wal" not in (best.folder / "data/member/snap/db").read_bytes()
    assert has_uncommitted_write(best)

    operator.follow(QuorumRepair(source, operator.target, [behind.name, lost.name]))
    operator.save_and_compare()
    assert "does not name this data" in operator.run("apply-wal")
    operator.run("restore", "Copy one file to all")
    older, newer = str(operator.file(behind)), str(operator.file(best))
    operator.run("restore", "does not keep", RESTORE_FILE=older)
    operator.restore(RESTORE_FILE=newer)
    operator.run("start", "Start no old member", [best])
    operator.run("add-1")
    best.start()  # by mistake, with its old flags
    until(lambda: list(best.folder.glob("data/member/wal/*.wal")))
    best.kill()
    operator.run("add-1", "not the data that was saved")
    operator.run("save", on=[best])  # replaces the file that was restored
    (restored,) = behind.folder.glob("etcd-repair/restored-*.data")
    operator.compare(restored.stem)
    operator.join()
    assert_everywhere(etcd, keys)
    assert min(survey(etcd).answering.values()) > 10**9


@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_running_survivor_that_cannot_check_a_password_keeps_every_write(
    etcd, operator
):
    survivor, *lost = etcd.members
    etcd.enable_auth()
    alone, source = replace(etcd, members=[survivor]), survey(etcd)
    with ThreadPoolExecutor(10) as threads:
        list(threads.map(lambda n: alone.etcdctl("put", f"new/{n}", "1"), range(30)))
    wipe(*lost)
    source = only_answering(source, survivor)
    operator.follow(QuorumRepair(source, operator.target, [survivor.name]))
    operator.save_and_compare()
    survivor.kill()
    operator.restore(LOST=name_lost(*lost))
    assert alone.etcdctl("get", "--prefix", "new/").count("new/") == 30


@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_backup_is_restored_onto_one_member_and_can_be_undone(etcd, operator):
    chosen = etcd.members[1]
    file = chosen.folder / "etcd-snapshot-1f3a9c2e.db"
    replace(etcd, members=[chosen]).etcdctl("snapshot", "save", str(file))
    saved, seen = read_keys(etcd), survey(etcd)
    etcd.etcdctl("put", "later", "1")
    later = read_keys(etcd)
    described = manifest(sha256=hashlib.sha256(file.read_bytes()).hexdigest())
    source = replace(
        SOURCE, manifest=described, members=seen.members, version=seen.version
    )
    operator.follow(ManualRestore(source, operator.target, [chosen.name]))
    operator.run("prepare")
    operator.run("add-1", "The expected cluster has no quorum")
    kill(*etcd.members)
    operator.run("switch")
    chosen.start()
    operator.run("verify")
    operator.join()
    assert read_keys(etcd) == saved
    kill(*etcd.members)
    operator.run("undo")
    for member in etcd.members:
        member.start()
    etcd.wait_healthy()
    assert read_keys(etcd) == later


@pytest.mark.parametrize("line", ["3.4", "3.7"])
@pytest.mark.parametrize(
    ("tls", "error"), [(True, "Check the certificates"), (False, "has a quorum")]
)
def test_missing_credentials_do_not_pass_for_a_lost_quorum(tmp_path, line, tls, error):
    with running_etcd(tmp_path / "members", line=line, tls=tls) as etcd:
        etcd.enable_auth()
        operator = Operator(replace(etcd, login={}), tmp_path)
        operator.follow(QuorumRepair(survey(etcd), operator.target))
        operator.run("stop", error)


@pytest.mark.parametrize("line", ["3.6"])
def test_other_quorum_stops_a_restore_and_an_empty_one_is_named(etcd, operator):
    survivor, *others = etcd.members
    source = before = survey(etcd)
    wrong = RestoreTarget.parse("", str(survivor.folder))
    operator.follow(QuorumRepair(source, wrong))
    operator.run("save", "Check --data-dir")
    source = replace(source, answering={})
    operator.follow(MemberRepair(source, operator.target, survivor.name))
    operator.run("remove", "The member serves")
    operator.follow(QuorumRepair(source, operator.target, [survivor.name]))
    operator.save_and_compare()
    kill(*etcd.members)
    start(etcd, *others)
    operator.run("restore", "has a quorum")
    wipe(*others)
    start(etcd, *others)
    operator.follow(QuorumRepair(before, operator.target))
    operator.run("quorum", "has lost data")


def test_learner_is_promoted_by_certificate_if_the_first_url_is_a_follower(tmp_path):
    with running_etcd(tmp_path / "members", 3, tls=True) as etcd:
        follower, _, lost = etcd.members
        etcd.etcdctl("move-leader", survey(etcd).members[1].id)
        etcd.enable_auth()
        etcd.etcdctl("user", "add", "client", "--no-password")
        etcd.etcdctl("user", "grant-role", "client", "root")
        etcd.login = {}
        lost.kill()
        pairs = (flag[2:].split("=", 1) for flag in etcd.files.etcdctl_flags)
        setup = [f"export ETCDCTL_{name.upper()}={file}" for name, file in pairs]
        source = replace(survey(etcd), client_setup=setup)
        operator = Operator(etcd, tmp_path)
        operator.follow(MemberRepair(source, operator.target, lost.name))
        operator.save_and_compare()
        operator.run("remove")
        lost.flags += [x for x in operator.run("add-1").splitlines() if x[:2] == "--"]
        lost.start()
        (learner,) = (each for each in survey(etcd).members if each.is_learner)
        with pytest.raises(AssertionError, match=r"deadline|timed out|user name"):
            replace(etcd, members=[follower]).etcdctl("member", "promote", learner.id)
        operator.run("promote-1")
        assert_three_voters(etcd)
