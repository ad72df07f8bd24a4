"""One cluster in words: each verdict is written out."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.concern import HealthIssue, IssueCode
from clusters.core.health import ClusterState, MemberStatus
from clusters.core.text import say
from clusters.core.verdict import MemberHealth, summarize_health
from tests.builders import members_now

STARTED, UNREACHABLE = MemberStatus.STARTED, MemberStatus.UNREACHABLE
UNSTARTED, LOST = MemberStatus.UNSTARTED, MemberStatus.LOST
FULL = HealthIssue(
    code=IssueCode.NO_SPACE,
    what=say("No writes: the database is full."),
    do=say("Make room."),
    commands=("etcdctl defrag",),
)
STRANGER = HealthIssue(
    code=IssueCode.FOREIGN_PROCESS, what=say("Port 1 is taken."), do=say("Stop it.")
)
RESTARTS = (
    "The panel restarts stopped members whose data is intact, at most three times in "
    "ten minutes."
)
LOGIN = HealthIssue(
    code=IssueCode.AUTH_ON, what=say("There is a login."), is_threat=False
)


def words(statuses, serving, *concerns, restarts=True):
    judged = summarize_health(
        members_now(statuses, serving), concerns, restarts=restarts
    )
    return judged.state, str(judged.what), str(judged.why), str(judged.do)


def test_a_whole_cluster_is_healthy_and_says_what_it_survives():
    assert words([STARTED] * 3, 3) == (
        "healthy",
        "3 of 3 members healthy; survives 1 more failure.",
        "",
        "",
    )


@pytest.mark.parametrize(
    ("size", "serving", "left"), [(2, 2, 0), (4, 4, 1), (5, 4, 1), (7, 7, 3)]
)
def test_the_failures_left_are_counted_from_what_serves_now(size, serving, left):
    _, what, _, _ = words([STARTED] * size, serving)
    assert f"{serving} of {size} members healthy; survives {left} more" in what


def test_one_stopped_member_degrades_and_says_what_the_panel_does():
    assert words([STARTED, STARTED, UNSTARTED], 2) == (
        "degraded",
        "2 of 3 members healthy; survives 0 more failures.",
        "1 member is not serving: etcd3 (stopped).",
        RESTARTS,
    )


def test_nothing_is_promised_that_the_panel_will_not_do():
    *_, do = words([STARTED, STARTED, UNSTARTED], 2, restarts=False)
    assert do == "Automatic repair is paused: start the stopped members yourself."
    *_, do = words([STARTED, STARTED, MemberStatus.CRASH_LOOP], 2)
    assert do == "Check the member's last log lines."
    *_, do = words([STARTED, STARTED, LOST], 2)
    assert do == "Replace etcd3: a new member copies the data from the others."


def test_what_the_last_lines_of_a_member_ask_for_is_said_of_the_cluster():
    serving = members_now([STARTED, STARTED], 2)
    damaged = MemberHealth(
        name="etcd3", status=MemberStatus.CRASH_LOOP, advice=say("Restore it.")
    )
    assert str(summarize_health([*serving, damaged]).do) == "Restore it."


def test_without_a_quorum_each_member_is_told_apart():
    members = [
        MemberHealth(name="etcd1", status=UNSTARTED),
        MemberHealth(name="etcd2", status=UNSTARTED),
        MemberHealth(name="etcd3", status=STARTED, error="no leader"),
    ]
    judged = summarize_health(members)
    assert judged.state == "no_quorum"
    assert str(judged.what) == "No quorum: 0 of 3 members serving, 2 needed."
    assert str(judged.why) == (
        "3 members are not serving: etcd1 (stopped), etcd2 (stopped), etcd3 (no "
        "leader)."
    )
    assert str(judged.do) == (
        f"Writes are blocked until 2 members serve again. {RESTARTS}"
    )


def test_a_quorum_that_is_lost_with_its_data_has_a_way_out_too():
    *_, do = words([STARTED, LOST, LOST], 0)
    assert do == (
        "Writes are blocked until 2 members serve again. Recover the cluster: too few "
        "members have their data to form a quorum. If the data is only unmounted or "
        "moved, put it back instead."
    )


def test_a_cluster_of_one_is_spoken_of_as_one():
    assert words([STARTED], 1)[:2] == (
        "healthy",
        "The only member is healthy; the cluster tolerates no failure.",
    )
    assert words([UNSTARTED], 0) == (
        "no_quorum",
        "No quorum: the only member is not serving.",
        "1 member is not serving: etcd1 (stopped).",
        f"Writes are blocked until it serves again. {RESTARTS}",
    )
    assert words([UNREACHABLE], 0)[:2] == (
        "unreachable",
        "The only member does not answer the panel.",
    )


def test_a_cluster_of_which_nobody_answers_is_unreachable_not_without_quorum():
    state, what, why, do = words([UNREACHABLE] * 3, 0)
    assert (state, what) == ("unreachable", "None of the 3 members answers the panel.")
    assert why.startswith("3 members are not serving: etcd1 (does not answer), etcd2 (")
    assert do == "Check the hosts first, then the members' last log lines."


@pytest.mark.parametrize("statuses", [[], [MemberStatus.UNKNOWN] * 3])
def test_what_was_not_looked_at_is_not_judged(statuses):
    assert words(statuses, 0)[:2] == ("unknown", "Not checked yet.")


# What threatens it beside


def test_a_threat_comes_first_and_makes_a_whole_cluster_ill():
    judged = summarize_health(members_now([STARTED] * 3, 3), (FULL, LOGIN))
    assert (judged.state, judged.code) == ("degraded", "no_space")
    assert str(judged.what) == "No writes: the database is full."
    assert str(judged.why) == "3 of 3 members healthy; survives 1 more failure."
    assert str(judged.do) == "Make room."
    assert judged.commands == ("etcdctl defrag",)
    assert judged.notes == (LOGIN,)


def test_a_threat_and_a_member_that_is_down_are_both_told():
    _, what, why, do = words([STARTED, STARTED, LOST], 2, FULL)
    assert what == "No writes: the database is full."
    assert why == (
        "2 of 3 members healthy; survives 0 more failures. 1 member is not serving: "
        "etcd3 (its data is gone)."
    )
    assert do == (
        "Make room. Replace etcd3: a new member copies the data from the others."
    )


def test_a_lost_quorum_comes_before_everything_but_says_who_has_a_port():
    taken = [MemberHealth(name="etcd1", status=UNREACHABLE, is_port_taken=True)]
    judged = summarize_health(taken, (STRANGER,))
    assert (judged.state, judged.code) == ("no_quorum", "stranger")
    assert str(judged.what) == (
        "No quorum: the only member is not serving. Port 1 is taken."
    )
    assert str(judged.why) == "1 member is not serving: etcd1 (its port is in use)."
    assert str(judged.do) == "Stop it."
    judged = summarize_health(members_now([UNSTARTED] * 3, 0), (FULL,))
    assert (judged.state, judged.code, judged.notes) == (
        "no_quorum",
        "no_space",
        (FULL,),
    )


def test_a_login_is_no_illness():
    judged = summarize_health(members_now([STARTED] * 3, 3), (LOGIN,))
    assert (judged.state, judged.code, judged.notes) == ("healthy", "auth_on", (LOGIN,))


@given(size=st.integers(min_value=1, max_value=7), data=st.data())
def test_a_cluster_serves_exactly_as_long_as_its_majority_does(size, data):
    serving = data.draw(st.integers(min_value=0, max_value=size))
    down = size - serving
    judged = summarize_health(members_now([STARTED] * serving + [LOST] * down, serving))
    serves = judged.state in {ClusterState.HEALTHY, ClusterState.DEGRADED}
    assert serves == (serving > size / 2)
    assert (judged.state == ClusterState.HEALTHY) == (down == 0)
    assert bool(judged.do) == bool(judged.why) == (down > 0)
