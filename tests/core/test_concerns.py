"""What threatens a cluster whose members answer, by literals."""

from dataclasses import replace

import pytest

from clusters.core.belonging import CheckedReports, check_cluster_ids
from clusters.core.concerns import find_health_issues
from clusters.core.observed import MemberReport
from clusters.core.reached import RevisionWatermark
from tests.builders import processes, report, reports, silence, spec

MIB = 1024**2
SPEC = spec(processes(), cluster_token="etcd-cluster")
KNOWN = SPEC.predicted_cluster_id()
FIRST, SECOND, THIRD = (SPEC.endpoint(member) for member in SPEC.members)
# The leader, which is the first, comes last.
ALL = f"{SECOND},{THIRD},{FIRST}"


def told(said, spec=SPEC, found_id=0):
    return find_health_issues(
        spec, CheckedReports(reports=said, found_id=found_id), KNOWN
    )


def each(spec=SPEC, **given):
    return {m.name: report(spec, m.name, **given) for m in spec.members}


def test_nothing_is_told_of_a_cluster_that_is_well():
    assert told(reports(SPEC)) == ()


# The database


def test_a_full_database_comes_with_the_lines_that_mend_it():
    said = each(db_size=int(15.3 * MIB), quota=16 * MIB, alarms=("NOSPACE",))
    said["etcd1"] = replace(said["etcd1"], revision=412)
    (full,) = told(said)
    assert full.code == "no_space"
    assert str(full.what) == "No writes: the database is full (15.3 of 16 MB)."
    assert full.commands == (
        f"etcdctl --endpoints={ALL} compact 412",
        f"etcdctl --endpoints={ALL} --command-timeout=60s defrag",
        f"etcdctl --endpoints={ALL} alarm disarm",
    )


def test_an_alarm_that_one_member_alone_tells_is_told():
    said = each(db_size=16 * MIB, quota=16 * MIB)
    said["etcd3"] = replace(said["etcd3"], alarms=("NOSPACE",))
    assert [one.code for one in told(said)] == ["no_space"]


def test_a_database_with_room_again_needs_only_the_alarm_off():
    (full,) = told(each(db_size=MIB, quota=16 * MIB, alarms=("NOSPACE",)))
    assert "It has free space again (1 of 16 MB)" in str(full.what)
    assert full.commands == (f"etcdctl --endpoints={ALL} alarm disarm",)


@pytest.mark.parametrize(
    ("size", "code", "what"),
    [
        (12.7, None, None),
        (12.8, "quota_near", "The database is nearly full: 12.8 of 16 MB."),
        (20, "quota_exceeded", "The database is over its quota: 20 of 16 MB."),
    ],
)
def test_a_database_is_a_warning_before_it_is_an_alarm(size, code, what):
    found = told(each(db_size=int(size * MIB + 1), quota=16 * MIB))
    assert [one.code for one in found] == ([code] if code else [])
    assert [str(one.what) for one in found] == ([what] if what else [])


def test_the_quota_is_what_etcd_says_else_what_was_asked_else_its_own():
    asked = replace(SPEC, options={"quota_backend_bytes": 16 * MIB})
    assert told(each(asked, db_size=15 * MIB), asked)
    assert not told(each(asked, db_size=15 * MIB, quota=64 * MIB), asked)
    assert not told(each(db_size=1600 * MIB))
    (near,) = told(each(db_size=1700 * MIB))
    assert str(near.what) == "The database is nearly full: 1.7 of 2 GB."
    assert not told(each(db_size=9000 * MIB, quota=-1)), "there is none"


def test_the_fullest_member_counts_by_its_own_quota():
    said = each(db_size=15 * MIB, quota=64 * MIB)
    said["etcd2"] = replace(said["etcd2"], quota=16 * MIB)
    (near,) = told(said)
    assert "15 of 16 MB" in str(near.what)


def test_a_member_whose_data_differ_is_named():
    wrong = SPEC.predicted_member_id(SPEC.member("etcd2"))
    (found,) = told(each(alarms=("CORRUPT",), corrupt=(wrong,)))
    assert found.code == "corrupt"
    assert str(found.what) == (
        "No writes: the data of etcd2 differs from that of the other members."
    )
    assert found.commands == (f"etcdctl --endpoints={ALL} endpoint hashkv",)


def test_data_that_differ_without_a_name_are_told_all_the_same():
    (found,) = told(each(alarms=("CORRUPT",), corrupt=(0,)))
    assert "etcd cannot tell which copy is correct" in str(found.what)


def test_the_worst_comes_first_and_lines_ask_for_the_login():
    said = each(alarms=("NOSPACE", "CORRUPT"), corrupt=(0,), wants_login=True)
    found = told(said)
    assert [one.code for one in found] == ["corrupt", "no_space"]
    assert f"--endpoints={ALL} --user=root " in found[0].commands[0]


def test_a_member_that_runs_without_its_data_is_a_threat():
    (found,) = find_health_issues(
        SPEC, CheckedReports(reports=reports(SPEC)), KNOWN, ["etcd2"]
    )
    assert (found.code, found.is_threat) == ("data_removed", True)
    assert "The data of etcd2" in str(found.what)


def test_data_that_went_back_are_a_threat_with_both_revisions():
    fell = RevisionWatermark(
        revision=4711,
        seen_at="2026-03-01T14:03:59.5+00:00",
        fell_to=12,
        fell_at="2026-03-01T14:05:02.1+00:00",
    )
    (found,) = find_health_issues(
        SPEC, CheckedReports(reports=reports(SPEC)), KNOWN, watermark=fell
    )
    assert (found.code, found.is_threat) == ("data_anew", True)
    assert str(found.what) == (
        "The data went back from revision 4711 (2026-03-01 14:03 UTC) to 12 "
        "(2026-03-01 14:05 UTC): it was reset or restored outside the panel."
    )
    accepted = fell.accepted()
    assert not find_health_issues(
        SPEC, CheckedReports(reports=reports(SPEC)), KNOWN, watermark=accepted
    )


# Who answers


def heard(said, own=(KNOWN,), running=("etcd1", "etcd2", "etcd3")):
    return check_cluster_ids(SPEC, own, said, running)


def stranger(name="etcd1", **given):
    return report(SPEC, name, **{"cluster_id": 7, "member_id": 8, **given})


def test_another_etcd_at_a_port_is_no_member_and_nothing_of_it_is_used():
    found = heard(reports(SPEC, etcd1=stranger()))
    said = found.reports["etcd1"]
    assert (said.reachable, said.serves, said.members) == (False, False, ())
    assert (said.port_holder, found.found_id) == ("etcd", 0)
    (told_of,) = told(found.reports)
    port = SPEC.member("etcd1").client_port
    assert told_of.code == "stranger"
    assert str(told_of.what) == f"Another etcd answers on port {port}."


def test_one_that_answers_alone_is_a_stranger_too():
    alone = {"etcd2": silence(SPEC, "etcd2"), "etcd3": silence(SPEC, "etcd3")}
    found = heard({"etcd1": stranger(), **alone})
    assert (found.found_id, found.reports["etcd1"].reachable) == (0, False)


def test_a_whole_cluster_with_another_id_is_the_cluster_on_other_data():
    moved = {
        name: stranger(name, member_id=n) for n, name in enumerate(reports(SPEC), 1)
    }
    found = heard(moved)
    assert found.found_id == 7
    assert found.reports["etcd1"].serves
    (told_of,) = told(found.reports, found_id=found.found_id)
    assert told_of.code == "other_id"
    assert "another cluster ID: 7 instead" in str(told_of.what)
    assert not heard(moved, running=()).found_id, "not where the members are down"
    assert not heard(moved | {"etcd3": report(SPEC, "etcd3")}).found_id
    assert not heard(moved, own=(7,)).found_id, "it was accepted"


def test_a_cluster_whose_id_nobody_knows_yet_is_taken_as_it_is():
    assert heard({"etcd1": stranger()}, own=()).reports["etcd1"].serves


def test_with_a_login_the_member_s_own_id_tells_whose_it_is():
    own = report(SPEC, "etcd1", cluster_id=0, wants_login=True)
    assert heard({"etcd1": own}).reports["etcd1"].serves
    other = replace(own, member_id=9)
    assert heard({"etcd1": other}).reports["etcd1"].port_holder == "etcd"


def test_a_member_that_answers_at_two_ports_is_one_member():
    found = heard(reports(SPEC, etcd2=report(SPEC, "etcd1")))
    assert [said.serves for said in found.reports.values()] == [True, False, True]


@pytest.mark.parametrize(
    ("who", "words"),
    [
        ("tls", "A TLS service answers"),
        ("program", "Another program answers"),
        ("silent", "it accepts connections but never answers"),
    ],
)
def test_what_is_no_etcd_is_named_as_far_as_it_is_known(who, words):
    there = MemberReport(endpoint=FIRST, reachable=False, port_holder=who)
    (found,) = told(reports(SPEC, etcd1=there))
    assert words in str(found.what)
