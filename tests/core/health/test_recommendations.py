"""The recommended action for each cluster state."""

import pytest

from clusters.core.errors import Problem
from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import MemberStatus
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    GuardResult,
    HostTrouble,
    ObservedVoter,
)
from clusters.core.recommendations.cluster import recommend_action
from clusters.core.recommendations.requests import describe_action
from clusters.core.spec import HostKind
from clusters.core.text import say
from tests.support import builders

pytestmark = pytest.mark.quick

STARTED, UNSTARTED = MemberStatus.STARTED, MemberStatus.UNSTARTED
UNREACHABLE, CRASH_LOOP = MemberStatus.UNREACHABLE, MemberStatus.CRASH_LOOP
LOST = MemberStatus.LOST
SPACE = "Compact and defragment the database"


def cluster(*statuses, processes=False, **given):
    """Build a three-voter situation; started voters without a cause serve."""
    candidate = builders.process_host() if processes else builders.host_candidate()
    spec = builders.spec(candidate)
    assert spec.in_containers == (candidate.kind != HostKind.PROCESS)
    causes = given.pop("causes", {})
    usable = given.pop("usable", True)
    trouble, seconds = given.pop("trouble", HostTrouble()), given.pop("seconds", 0)
    voters = tuple(
        ObservedVoter(
            spec=member,
            status=status,
            serves=status == STARTED and member.name not in causes,
            cause=causes.get(member.name, ""),
            is_host_usable=usable,
            host_trouble=trouble,
            seconds=seconds,
        )
        for member, status in zip(spec.members, statuses, strict=True)
    )
    return ClusterSituation(
        **{"spec": spec, "state": "degraded", "voters": voters, **given}
    )


def recommend(*statuses, refused=(), **given):
    def guard(kind, _action):
        problem = Problem(field="name", code="no", text=say("It is refused."))
        return GuardResult(problems=(problem,) if kind in refused else ())

    return recommend_action(cluster(*statuses, **given), guard)


@pytest.mark.parametrize("state", ["healthy", "unknown"])
def test_healthy_or_unknown_cluster_needs_no_action(state):
    assert recommend(STARTED, STARTED, STARTED, state=state) is None


@pytest.mark.parametrize("kind", ["create", "delete", "repair"])
def test_running_operation_is_watched(kind):
    found = recommend(STARTED, STARTED, UNSTARTED, running=kind)
    assert (found.offer, str(found.words)) == (ActionKind.WATCH, f"Watch the {kind}")


def test_a_stopped_member_is_started_by_the_panel():
    found = recommend(STARTED, STARTED, UNSTARTED)
    assert found.offer == ActionKind.NOTHING
    assert str(found.words) == "Wait: the panel starts etcd3 again"


def test_paused_repair_recommends_resuming():
    found = recommend(UNSTARTED, STARTED, UNSTARTED, is_paused=True, state="no_quorum")
    assert (found.offer, str(found.words)) == (
        ActionKind.RESUME,
        "Resume automatic repair",
    )
    assert str(found.does) == "The panel then starts etcd1, etcd3 again."


def test_no_restart_is_promised_after_the_repair_limit():
    found = recommend(STARTED, STARTED, UNSTARTED, repairs=3)
    assert (found.offer, found.member) == (ActionKind.MEMBER, "etcd3")
    assert str(found.words) == "Find out why etcd3 stops"
    assert "tried 3 times in ten minutes" in str(found.does)
    found = recommend(STARTED, STARTED, UNSTARTED, repairs=3, unfinished="repair")
    assert (found.offer, str(found.words)) == (ActionKind.RETRY, "Retry the repair")
    assert "tried 3 times in ten minutes" in str(found.does)
    found = recommend(STARTED, STARTED, UNSTARTED, repairs=4, unfinished="repair")
    assert found.offer == ActionKind.MEMBER, "a retry did not help either"


def test_a_lost_member_is_replaced_while_the_others_have_a_quorum():
    found = recommend(STARTED, STARTED, LOST, is_paused=True)
    assert (found.offer, found.member) == (ActionKind.REPLACE, "etcd3")
    assert str(found.words) == "Replace etcd3"


def test_a_cluster_that_lost_most_of_its_data_is_recovered():
    found = recommend(STARTED, LOST, LOST, state="no_quorum")
    assert found.offer == ActionKind.RECOVER
    assert str(found.words) == "Recover the cluster from etcd1"
    found = recommend(LOST, LOST, LOST, state="no_quorum")
    assert (found.offer, str(found.words)) == (
        ActionKind.RECOVER,
        "Recover the cluster",
    )


def test_damaged_data_is_treated_as_lost():
    found = recommend(STARTED, STARTED, CRASH_LOOP, causes={"etcd3": "data_damaged"})
    assert str(found.words) == "Replace etcd3"


@pytest.mark.parametrize(
    ("cause", "processes", "words", "commands"),
    [
        ("disk_full", False, "Free disk space on docker", ("docker system df",)),
        ("disk_full", True, "Free disk space on local", ("df -h",)),
        (
            "port_in_use",
            True,
            "Find out what uses ports 23793, 23803",
            ("sudo ss -ltnp 'sport = :23793'", "sudo ss -ltnp 'sport = :23803'"),
        ),
    ],
)
def test_known_cause_has_its_own_command(cause, processes, words, commands):
    found = recommend(
        STARTED, STARTED, UNREACHABLE, causes={"etcd3": cause}, processes=processes
    )
    assert (found.offer, str(found.words)) == (ActionKind.TYPE, words)
    assert found.commands == commands
    assert found.host in str(found.does)
    assert found.fallback_request.command == "etcdpanel member restart a etcd3"


def test_hung_members_are_restarted_together_if_there_is_no_quorum():
    causes = {"etcd1": "frozen", "etcd2": "frozen", "etcd3": ""}
    found = recommend(UNREACHABLE, UNREACHABLE, STARTED, causes=causes)
    assert str(found.words) == "Restart etcd1, etcd2"
    assert (found.request.method, found.request.path) == (
        "POST",
        "/clusters/a/restart/",
    )
    assert str(describe_action(found)) == (
        "Restart etcd1, etcd2 (etcdpanel cluster restart a)."
    )


def test_a_silent_member_is_restarted_once_it_can_no_longer_be_starting():
    assert recommend(STARTED, STARTED, UNREACHABLE, seconds=5).offer == "member"
    found = recommend(STARTED, STARTED, UNREACHABLE, seconds=90)
    assert found.request.path == "/clusters/a/members/etcd3/restart/"


@pytest.mark.parametrize("status", [STARTED, UNREACHABLE])
def test_no_restart_is_advised_for_a_member_that_only_lacks_a_quorum(status):
    causes = {"etcd1": "", "etcd2": "", "etcd3": ""}
    found = recommend(status, status, status, causes=causes, seconds=900)
    assert (found.offer, found.request, found.fallback) == ("member", None, None)


def test_a_refused_action_gives_way_to_the_next_candidate():
    found = recommend(STARTED, STARTED, LOST, refused={"replace"})
    assert (found.offer, found.request.method) == ("remove", "DELETE")


def test_the_panel_says_so_if_nothing_helps():
    found = recommend(LOST, LOST, LOST, refused={"recover"}, state="no_quorum")
    assert (found.offer, found.request) == ("no_way_out", None)
    assert str(found.does).startswith("It is refused. If you have a snapshot file")


def test_a_refused_fallback_is_not_offered_but_explained():
    found = recommend(*[UNREACHABLE] * 3, usable=False, refused={"recover"})
    assert (found.offer, found.fallback, str(found.does)) == (
        "hosts",
        None,
        "It is refused.",
    )


def test_a_reinstalled_host_is_accepted_with_the_key_that_it_presents():
    trouble = HostTrouble(code="host_key_changed", new_key="SHA256:new")
    found = recommend(*[UNREACHABLE] * 3, usable=False, trouble=trouble)
    assert (found.request.path, found.request.body) == (
        "/hosts/docker/",
        {"host_key": "SHA256:new"},
    )


def test_unreachable_host_is_checked_before_its_members():
    unreachable = [UNREACHABLE] * 3
    found = recommend(*unreachable, usable=False, state="unreachable")
    assert (found.offer, str(found.words)) == (
        ActionKind.HOSTS,
        "Check the host docker",
    )
    found = recommend(*unreachable, state="unreachable")
    assert str(found.words) == "Find out why etcd1 does not serve"


def test_a_cluster_that_never_formed_is_created_again():
    found = recommend(
        STARTED, STARTED, UNSTARTED, has_formed=False, unfinished="create"
    )
    assert (found.offer, str(found.words)) == (ActionKind.RETRY, "Retry the create")
    found = recommend(STARTED, STARTED, UNSTARTED, has_formed=False)
    assert found.offer == ActionKind.DELETE


def test_unfinished_delete_is_retried_first():
    found = recommend(LOST, STARTED, STARTED, unfinished="delete")
    assert (found.offer, str(found.words)) == (ActionKind.RETRY, "Retry the delete")


# Health issues


@pytest.mark.parametrize(
    ("code", "words"),
    [
        (IssueCode.OTHER_ID, "Accept the new cluster ID"),
        (IssueCode.DATA_RESET, "Restore a backup, or accept the data"),
    ],
)
def test_possibly_intended_changes_can_be_accepted(code, words):
    found = recommend(STARTED, STARTED, STARTED, code=code, can_accept=True)
    assert (found.offer, str(found.words)) == (ActionKind.ACCEPT, words)
    assert recommend(STARTED, STARTED, STARTED, code=code) is None, "accepted just now"


@pytest.mark.parametrize(
    ("code", "named", "expected_action", "words"),
    [
        (IssueCode.CORRUPT, "", "type", "Compare the data of the members"),
        (IssueCode.CORRUPT, "former-id", "clear_alarms", "Clear the alarm"),
        (IssueCode.NO_SPACE, "", "type", SPACE),
    ],
)
def test_repair_commands_become_the_action(code, named, expected_action, words):
    seen = {"code": code, "commands": ("any disarm",), "corrupt_member": named}
    found = recommend(STARTED, STARTED, STARTED, **seen)
    assert (found.offer, str(found.words)) == (expected_action, words)
    assert found.commands == seen["commands"]


def test_user_runs_the_commands_if_the_panel_has_no_access():
    lines = ("compact", "disarm")
    seen = {"code": IssueCode.NO_SPACE, "commands": lines, "lacks_credentials": True}
    found = recommend(STARTED, STARTED, STARTED, **seen)
    assert (found.offer, found.commands) == (ActionKind.TYPE, lines)


def test_foreign_process_is_looked_up_by_port():
    found = recommend(
        STARTED,
        UNREACHABLE,
        STARTED,
        code=IssueCode.FOREIGN_PROCESS,
        causes={"etcd2": IssueCode.FOREIGN_PROCESS},
    )
    assert str(found.words) == "Find out what uses port 23792"
    assert found.commands == ("sudo ss -ltnp 'sport = :23792'",)


def test_snapshot_is_recommended_if_data_files_were_removed():
    found = recommend(
        STARTED,
        STARTED,
        STARTED,
        code=IssueCode.DATA_REMOVED,
        causes={"etcd2": "data_removed"},
        wants_login=True,
    )
    assert str(found.words) == "Save a snapshot of etcd2"
    assert found.commands == (
        "etcdctl --endpoints=127.0.0.1:23792 --user=root snapshot save backup.db",
    )


def test_members_return_before_space_is_freed():
    seen = {"code": IssueCode.NO_SPACE, "commands": ("compact", "disarm")}
    found = recommend(STARTED, STARTED, UNREACHABLE, causes={"etcd3": "frozen"}, **seen)
    assert found.offer == ActionKind.RESTART


def test_every_threat_has_an_action():
    causes = {"etcd1": IssueCode.FOREIGN_PROCESS, "etcd2": "data_removed"}
    for code in set(IssueCode) - {IssueCode.AUTH_ON, IssueCode.LOGGED_IN}:
        found = recommend(
            STARTED,
            STARTED,
            STARTED,
            code=code,
            commands=("etcdctl",),
            can_accept=True,
            causes={} if code in SPACE_CODES else causes,
        )
        assert found is not None, code
        mends = {
            ActionKind.TYPE,
            ActionKind.ACCEPT,
            ActionKind.FREE_SPACE,
            ActionKind.CLEAR_ALARMS,
        }
        mends |= {ActionKind.RECOVER} if code == IssueCode.SPLIT else set()
        if code == IssueCode.FEWER_VOTERS:
            mends = {ActionKind.REPAIR_COMMANDS}
        assert found.offer in {*mends, ActionKind.ADOPT}
