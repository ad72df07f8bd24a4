"""What is wrong in one line, and what to do next."""

import pytest

from clusters.core.brief import build_health_brief
from clusters.core.concern import HealthIssue, IssueCode
from clusters.core.health import MemberStatus
from clusters.core.text import say
from clusters.core.verdict import MemberHealth, summarize_health
from tests.builders import members_now

STARTED, UNREACHABLE = MemberStatus.STARTED, MemberStatus.UNREACHABLE
STOPPED, LOST, LOOP = MemberStatus.UNSTARTED, MemberStatus.LOST, MemberStatus.CRASH_LOOP


def concern(code, **more):
    return HealthIssue(code=code, what=say("Something threatens it."), **more)


def told(members, *concerns, restarts=True):
    judged = summarize_health(members, concerns, restarts=restarts)
    short = build_health_brief(judged, members, concerns, restarts=restarts)
    return str(short.cause), str(short.act)


def words(statuses, serving, *concerns, restarts=True):
    return told(members_now(statuses, serving), *concerns, restarts=restarts)


def test_nothing_is_said_of_a_healthy_cluster():
    login = concern(IssueCode.AUTH_ON, is_threat=False)
    assert words([STARTED] * 3, 3, login) == ("", "")


@pytest.mark.parametrize(
    ("status", "cause", "act"),
    [
        (LOST, "etcd3 lost its data", "Replace etcd3"),
        (LOOP, "etcd3 keeps crashing", "Read the log of etcd3"),
        (STOPPED, "etcd3 stopped", "The panel tries to restart etcd3"),
        (UNREACHABLE, "etcd3 does not answer", "Check the host and the log of etcd3"),
        (STARTED, "etcd3 does not serve", "Read the log of etcd3"),
    ],
)
def test_a_member_that_is_down_is_named_with_what_helps(status, cause, act):
    assert words([STARTED, STARTED, status], 2) == (cause, act)


def test_what_the_panel_does_not_restart_is_for_a_person_to_start():
    assert words([STARTED, STOPPED, STOPPED], 1, restarts=False) == (
        "etcd2, etcd3 stopped",
        "Start etcd2, etcd3",
    )


def test_the_worst_comes_first_and_decides_what_to_do():
    assert words([STARTED, STOPPED, LOST], 1) == (
        "etcd3 lost its data; etcd2 stopped",
        "Replace etcd3",
    )


def test_a_member_that_only_lacks_the_others_is_not_blamed():
    assert words([STARTED, STOPPED, STOPPED], 0)[0] == "etcd2, etcd3 stopped"


def test_many_members_are_counted():
    assert words([UNREACHABLE] * 5, 0) == (
        "5 members do not answer",
        "Check the host and the log of 5 members",
    )


def test_a_threat_comes_before_a_member_that_is_down():
    assert words([STARTED, STARTED, STOPPED], 2, concern(IssueCode.NO_SPACE)) == (
        "No writes: the database is full; etcd3 stopped",
        "Compact and defragment, then disarm the alarm",
    )


def test_without_a_quorum_its_members_come_first():
    cause, _ = words([STARTED, STOPPED, STOPPED], 1, concern(IssueCode.NO_SPACE))
    assert cause == "etcd2, etcd3 stopped"


def test_a_stranger_at_a_port_is_told_once():
    taken = MemberHealth(name="etcd1", status=UNREACHABLE, is_port_taken=True)
    assert told([taken], concern(IssueCode.FOREIGN_PROCESS)) == (
        "Another program answers at a member's port",
        "Stop that program",
    )


@pytest.mark.parametrize(
    "code", set(IssueCode) - {IssueCode.AUTH_ON, IssueCode.LOGGED_IN}
)
def test_every_threat_has_short_words(code):
    cause, act = words([STARTED] * 3, 3, concern(code))
    assert cause != "Something threatens it."
    assert 0 < len(act) < 45
