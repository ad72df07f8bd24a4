"""Which repair steps `diagnose` offers."""

import json
from dataclasses import replace

import pytest

from clusters.core.diagnose.judgment import judge_cluster
from clusters.core.diagnose.observation import Comparison, Observation, build_facts
from clusters.core.diagnose.repairs import RepairOptions, with_repairs
from clusters.core.external.endpoint_errors import refused_error
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.summary import summarize_external
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.observed import ListedMember, MemberReport
from clusters.engine.diagnose import collector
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
