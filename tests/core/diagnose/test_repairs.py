"""Which repair steps `diagnose` offers."""

import json
from dataclasses import replace

import pytest

from clusters.core.advice.endpoints import CHECK_PEERS
from clusters.core.diagnose.judgment import judge_cluster
from clusters.core.diagnose.observation import Comparison, Observation, build_facts
from clusters.core.diagnose.repairs import RepairOptions, with_repairs
from clusters.core.external.endpoint_errors import refused_error
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.summary import summarize_external
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.observed import NO_LEADER, ListedMember, MemberReport
from clusters.engine.diagnose import collector, comparison
from tests.management.test_diagnose_file import diagnose as run_command

pytestmark = pytest.mark.quick
CONFLICT_STEPS = "clients look setup save compare decide"


def serving(number, cluster_id, size):
    members = tuple(
        ListedMember(
            id=n,
            name=f"m{n}",
            peer_urls=(f"http://127.0.0.{n}:2380",),
            client_urls=(f"http://127.0.0.{n}:2379",),
        )
        for n in range(1, size + 1)
    )
    report = MemberReport(
        endpoint="",
        reachable=True,
        linearizable=True,
        member_id=number,
        cluster_id=cluster_id,
        version="3.7.4",
        members=members,
    )
    return EndpointAnswer(url=f"http://127.0.0.{number}:2379", report=report)


def observe(*answers, **facts):
    settings = ConnectionSettings(endpoints=tuple(one.url for one in answers))
    return Observation(settings=settings, survey=build_survey(answers), now=0, **facts)


def diagnose(*answers, members=(), **facts):
    seen = observe(*answers, **facts)
    report = judge_cluster(seen, build_facts(seen))
    return with_repairs(report, seen, RepairOptions(members=members))


def refused(number):
    url = f"http://127.0.0.{number}:2379"
    silent = MemberReport(endpoint="", reachable=False)
    return EndpointAnswer(url=url, report=silent, problem=refused_error(url))


def changed(answer, **changes):
    return replace(answer, report=replace(answer.report, **changes))


def read_command(report):
    (command,) = {one.command for one in report.repairs}
    return " ".join(command.replace("127.0.0.", "").replace("--ssh", "").split()[2:])


def step_names(report):
    return [" ".join(step.name for step in one.steps) for one in report.repairs]


def test_a_left_out_member_is_added_again_and_never_restarted():
    url, silent = "http://127.0.0.2:2379", MemberReport(endpoint="", reachable=False)
    left_out = EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    report = diagnose(serving(1, 7, 1), left_out)
    assert [finding.code for finding in report.findings] == ["not_a_member"]
    assert step_names(report) == [
        "ask look setup stop save compare keep add-1 start-1 promote-1 check"
    ]
    (note,) = summarize_external(observe(serving(1, 7, 1), left_out).health, ()).notes
    assert "keep its etcd off" in str(note.do)


@pytest.mark.parametrize("order", [1, -1])
def test_old_members_that_serve_are_a_split_brain_whose_data_is_compared(order):
    report = diagnose(*[serving(1, 7, 1), serving(2, 8, 3), serving(3, 8, 3)][::order])
    assert [finding.code for finding in report.findings] == ["split_brain"]
    assert step_names(report) == [CONFLICT_STEPS]


def with_list(answer, *ids, **changes):
    members = tuple(one for one in answer.report.members if one.id in ids)
    return replace(answer, report=replace(answer.report, members=members, **changes))


@pytest.mark.parametrize("index", [0, 99])
def test_sides_with_one_cluster_id_are_a_split_brain_of_all_machines(index):
    alone = with_list(serving(3, 7, 3), 3, raft_index=index)
    report = diagnose(serving(1, 7, 3), serving(2, 7, 3), alone)
    (finding,) = report.findings
    assert (finding.code, finding.severity) == ("split_brain", "critical")
    assert str(finding.cause).endswith("m1, m2 | m3.")
    assert "has split" in str(report.summary)
    assert report.repairs[0].command.count("--ssh") == 3


@pytest.mark.parametrize(("size", "ahead"), [(2, [1]), (3, [1, 2]), (4, [1, 2, 3])])
def test_a_member_that_is_being_added_or_removed_is_no_split_brain(size, ahead):
    others = [with_list(serving(number, 7, size), *ahead) for number in ahead]
    report = diagnose(*others, serving(size, 7, size))
    assert "split_brain" not in {one.code for one in report.findings}


@pytest.mark.parametrize(("moved", "notes"), [({3}, 1), ({1, 2, 3}, 0)])
def test_a_peer_address_is_doubted_unless_peers_have_their_own_network(moved, notes):
    answer = serving(1, 7, 3)
    members = tuple(
        replace(m, peer_urls=(f"http://127.0.1.{m.id}:2380",)) if m.id in moved else m
        for m in answer.report.members
    )
    report = diagnose(replace(answer, report=replace(answer.report, members=members)))
    cures = [one.remedies[0].commands[0] for one in report.findings]
    assert (
        cures == ["etcdctl member update 3 --peer-urls=http://127.0.0.3:2380"] * notes
    )


def test_a_full_database_has_advice_about_a_missing_member():
    one, url = serving(1, 7, 3), "http://127.0.0.3:2379"
    full = replace(one.report, db_size=2**30, quota=2**30, alarms=("NOSPACE",))
    silent = MemberReport(endpoint="", reachable=False)
    down = EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    report = diagnose(replace(one, report=full), down)
    assert str(report.findings[0].advice).startswith("Bring back all members first")
    assert "If it cannot come back" in str(report.findings[0].advice)


@pytest.mark.parametrize("size", [2**20, 2**30])
def test_no_cure_for_space_disarms_a_corrupt_alarm(size):
    one, alarms = serving(1, 7, 1), ("NOSPACE", "CORRUPT")
    both = replace(one.report, db_size=size, quota=2**30, alarms=alarms, corrupt=(1,))
    found = {each.code: each for each in diagnose(replace(one, report=both)).findings}
    (remedy,) = found["no_space"].remedies
    assert str(remedy.text).startswith("Resolve the CORRUPT alarm first")
    assert not remedy.commands


def test_the_panel_and_diagnose_name_the_same_disconnected_member():
    answer, peers = serving(1, 7, 3), {"1": frozenset({2})}
    (finding,) = diagnose(answer, peers=peers).findings
    (note,) = summarize_external(observe(answer, peers=peers).health, ()).notes
    assert "m3 is down" in str(finding.text)
    assert str(note.what).endswith(f"unknown. m3: {finding.cause}")


@pytest.mark.parametrize(
    ("results", "found"),
    [
        ("same same same", []),
        ("same same silent", []),
        ("same same other", ["differs"]),
        ("same other other", ["differs"]),
        ("same other silent", ["differs"]),
    ],
)
def test_no_member_is_rebuilt_because_its_hash_is_outvoted(results, found):
    members = dict(zip(("m1", "m2", "m3"), results.split(), strict=True))
    answers = (serving(number, 7, 3) for number in (1, 2, 3))
    report = diagnose(*answers, comparison=Comparison(members=members))
    assert [finding.code for finding in report.findings] == found
    assert step_names(report) == [CONFLICT_STEPS] * len(found)
    has_gap = any(gap.code == "consistency" for gap in report.not_checked)
    assert has_gap == ("silent" in results)
    assert ("Data consistency" in map(str, report.passed)) != bool(found or has_gap)


def test_rebuilding_a_healthy_member_has_one_warning():
    report = diagnose(*(serving(n, 7, 3) for n in (1, 2, 3)), members=["m1"])
    assert sum("m1 is serving" in str(note) for note in report.repairs[0].notes) == 1


@pytest.fixture
def printed(monkeypatch):
    """Return a function that runs the command on a cluster whose m3 is down."""
    url, silent = "http://127.0.0.3:2379", MemberReport(endpoint="", reachable=False)
    down = EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    seen = observe(serving(1, 7, 3), serving(2, 7, 3), down)
    monkeypatch.setattr(collector, "observe_cluster", lambda *_, **__: seen)
    return lambda *arguments: run_command(*arguments)[1]


def test_text_leads_with_the_command_and_has_scripts_only_when_asked(printed):
    plain, asked = printed(), printed("--installer=debian")
    assert "--ssh m3=127.0.0.3" in plain
    assert "tar -czhf" not in plain
    assert asked.index("etcdpanel repair ") < asked.index("tar -czhf")
    assert "tar -czhf" in printed("--json")


def test_scripts_are_saved_under_the_numbers_of_their_steps(printed, tmp_path):
    text = printed("--installer=debian", f"--save-scripts={tmp_path}")
    (repair,) = json.loads(printed("--installer=debian", "--json"))["repairs"]
    expected = {
        f"{number:02}-{step['name']}-{script['member']}.sh": f"{script['text']}\n"
        for number, step in enumerate(repair["steps"], 1)
        for script in step["scripts"]
        if script["member"]
    }
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == expected
    assert "05-save-m3.sh" in expected
    assert all(name in text for name in expected)
    assert "tar -czhf" not in text
    assert ". ./03-setup-m3.sh" in text


def test_the_command_is_offered_if_all_members_are_down():
    silent, url = MemberReport(endpoint="", reachable=False), "http://127.0.0.3:2379"
    report = diagnose(
        EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    )
    (repair,) = report.repairs
    assert repair.command.endswith("--ssh 127.0.0.3")
    assert "Check the endpoints first" in str(report.notes[-1])


def test_one_command_has_the_serving_machine_if_members_have_left_the_list():
    assert (
        read_command(diagnose(serving(1, 7, 1), refused(2), refused(3))) == "m1=1 2 3"
    )


def test_one_command_has_only_the_machines_that_are_down_in_a_plain_outage():
    answers = (*(serving(n, 7, 5) for n in (1, 2, 3)), refused(4), refused(5))
    assert read_command(diagnose(*answers)) == "--cluster m4=4 m5=5"


def test_the_command_has_all_machines_if_members_have_restarted_empty():
    *listed, third = serving(1, 7, 3).report.members
    members = (*listed, replace(third, client_urls=()))
    pair = (changed(serving(n, 7, 3), members=members, revision=15) for n in (1, 2))
    report = diagnose(*pair, refused(3), peers={"1": {2}, "2": {1}})
    assert read_command(report).endswith("m1=1 m2=2 m3=3")


@pytest.mark.parametrize("members", [(), ("m3",)])
def test_a_member_that_is_cut_off_is_not_rebuilt(members):
    alone = changed(serving(3, 7, 3), linearizable=False, error=NO_LEADER)
    report = diagnose(serving(1, 7, 3), serving(2, 7, 3), alone, members=members)
    assert read_command(report) == "m3=3"
    assert report.findings[0].remedies[0].text == CHECK_PEERS


def test_a_serving_member_is_rebuilt_if_it_is_chosen():
    report = diagnose(*(serving(n, 7, 3) for n in (1, 2, 3)), members=["m1"])
    assert read_command(report) == "m1=1 m2=2 m3=3 --member=m1"


@pytest.mark.parametrize(("third", "found"), [(63, []), (57, ["differs"])])
def test_unequal_key_counts_are_found_and_equal_ones_prove_nothing(third, found):
    answers = (serving(number, 7, 3) for number in (1, 2, 3))
    report = diagnose(*answers, key_counts={"1": 63, "2": 63, "3": third})
    assert [finding.code for finding in report.findings] == found
    assert "Data consistency" not in map(str, report.passed)


@pytest.mark.parametrize(
    ("changes", "calls"),
    [
        ({}, ["count"] * 3 + ["hash"]),
        ({"db_size": 1 << 30}, ["count"] * 3),
        ({"version": "3.6.1"}, ["count"] * 3),
        ({"db_size": 4 << 30}, []),
        ({"alarms": ("CORRUPT",)}, []),
    ],
)
def test_only_cheap_comparisons_are_made_unasked(monkeypatch, changes, calls):
    made = []
    monkeypatch.setattr(comparison, "compare_members", lambda _: made.append("hash"))
    monkeypatch.setattr(
        comparison, "_count_keys", lambda *_: made.append("count") or {}
    )
    first, *others = (changed(serving(n, 7, 3), revision=9) for n in (1, 2, 3))
    comparison.with_quick_comparison(observe(changed(first, **changes), *others))
    assert sorted(made) == calls


def test_text_has_one_command_and_readable_names_for_endpoints(monkeypatch, tmp_path):
    seen = observe(serving(1, 7, 1), refused(2), refused(3))
    monkeypatch.setattr(collector, "observe_cluster", lambda *_, **__: seen)
    assert run_command()[1].count("etcdpanel repair ") == 1
    assert run_command(f"--save-scripts={tmp_path}")[1].count("etcdpanel repair ") == 1
    assert (tmp_path / "02-look-127.0.0.2_2379.sh").exists()
