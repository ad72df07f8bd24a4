from dataclasses import replace

import pytest

from clusters.core.health import MemberStatus, check_formation, member_status
from clusters.core.observed import MemberReport, RunState
from clusters.core.outcome import Done, Failed, NotYet
from tests.builders import instance, report, reports, silence, spec

SPEC = spec(cluster_token="etcd-cluster")
STARTED = MemberStatus.STARTED


# Has it formed?


def test_a_cluster_has_formed_when_every_member_serves_and_lists_the_others():
    outcome = check_formation(SPEC, reports(SPEC))
    assert isinstance(outcome, Done)
    assert str(outcome.message) == "3 of 3 members healthy; survives 1 more failure."


@pytest.mark.parametrize(
    "less",
    [
        silence(SPEC, "etcd2"),
        report(SPEC, "etcd2", linearizable=False),
        report(SPEC, "etcd2", members=()),
        report(SPEC, "etcd2", members=report(SPEC, "etcd1").members[:2]),
    ],
    ids=["silent", "without a leader", "lists nobody", "lists too few"],
)
def test_a_cluster_waits_for_the_member_that_is_not_ready(less):
    outcome = check_formation(SPEC, reports(SPEC, etcd2=less))
    assert isinstance(outcome, NotYet)
    assert str(outcome.why) == "2 of 3 serving; waiting for etcd2"
    assert outcome.progress == {"current": 2, "total": 3}
    assert 0 < outcome.retry_in < 0.1


def test_who_lacks_only_names_is_asked_again_sooner_than_who_does_not_serve():
    unlisted = reports(SPEC, etcd2=report(SPEC, "etcd2", members=()))
    leaderless = reports(SPEC, etcd2=report(SPEC, "etcd2", linearizable=False))
    assert (
        check_formation(SPEC, unlisted).retry_in
        < check_formation(SPEC, leaderless).retry_in
    )


def test_a_member_that_does_not_know_its_own_name_yet_is_waited_for():
    listed = report(SPEC, "etcd1").members
    unnamed = (listed[0], listed[1], replace(listed[2], name=""))
    outcome = check_formation(
        SPEC, reports(SPEC, etcd1=report(SPEC, "etcd1", members=unnamed))
    )
    assert isinstance(outcome, NotYet)


def test_a_cluster_with_a_stranger_in_its_list_is_waited_for():
    stranger = replace(report(SPEC, "etcd1").members[0], id=7, name="stranger")
    more = report(SPEC, "etcd1", members=(*report(SPEC, "etcd1").members, stranger))
    assert isinstance(check_formation(SPEC, reports(SPEC, etcd1=more)), NotYet)


def test_nothing_said_yet_is_no_failure():
    outcome = check_formation(SPEC, {})
    assert isinstance(outcome, NotYet)
    assert str(outcome.why) == "0 of 3 serving; waiting for etcd1, etcd2, etcd3"


def test_another_member_id_than_predicted_is_a_failure_with_evidence():
    stranger = report(SPEC, "etcd2", member_id=0xABC, linearizable=False)
    outcome = check_formation(SPEC, reports(SPEC, etcd2=stranger))
    assert isinstance(outcome, Failed)
    assert outcome.code == "identity_mismatch"
    assert str(outcome.why) == (
        "etcd2 has the ID abc, but its peer URL and token predict d282ac2ce600c1ce"
    )
    assert "Another etcd answers on these ports" in str(outcome.advice)
    assert outcome.evidence == (outcome.why,)


def test_another_cluster_id_than_predicted_is_a_failure_too():
    all_alien = {m.name: report(SPEC, m.name, cluster_id=1) for m in SPEC.members}
    outcome = check_formation(SPEC, all_alien)
    assert isinstance(outcome, Failed)
    assert str(outcome.why).startswith("a has the ID 1, but its peer URL")
    assert len(outcome.evidence) == 3


def test_a_member_that_does_not_say_who_it_is_is_waited_for():
    silent = report(SPEC, "etcd2", member_id=0, cluster_id=0, linearizable=False)
    assert isinstance(check_formation(SPEC, reports(SPEC, etcd2=silent)), NotYet)


# One member in one word


@pytest.mark.parametrize(
    ("seen", "has_data", "status"),
    [
        (None, True, "unstarted"),
        (None, False, "lost"),
        (instance(state=RunState.RUNNING), True, "unreachable"),
        (instance(state=RunState.CREATED), True, "unstarted"),
        (instance(state=RunState.EXITED), True, "unstarted"),
        (instance(state=RunState.RESTARTING), True, "crash_loop"),
        (instance(state=RunState.RUNNING, restarts=3), True, "crash_loop"),
        (instance(state=RunState.RUNNING, restarts=2), True, "unreachable"),
        (instance(state=RunState.EXITED, restarts=9), True, "crash_loop"),
    ],
)
def test_a_silent_member_is_what_its_host_says(seen, has_data, status):
    for said in (None, silence(SPEC, "etcd1")):
        assert member_status(seen, has_data=has_data, report=said) == status


@pytest.mark.parametrize("seen", [None, instance(), instance(restarts=9)])
def test_a_member_that_answers_is_started_whatever_its_host_says(seen):
    said = report(SPEC, "etcd1", linearizable=False)
    assert member_status(seen, has_data=False, report=said) == STARTED


def test_a_member_serves_when_it_answers_a_linearizable_read():
    said = MemberReport(endpoint="x", reachable=True, linearizable=True)
    assert said.serves
    assert not replace(said, linearizable=False).serves
    assert not replace(said, reachable=False).serves
