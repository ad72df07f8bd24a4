"""The list, the banner, the member table and the command line give the same advice."""

import uuid

import pytest
from django.urls import resolve

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.core.recommendations.action import (
    ClusterSituation,
    GuardResult,
    RecommendedAction,
)
from clusters.core.recommendations.requests import PANEL_ACTIONS, build_request
from clusters.core.text import NOTHING
from clusters.engine.health import full_check
from clusters.management.next_step import next_step_lines
from clusters.models import Observation, Snapshot
from clusters.queries import ChangeRequest
from clusters.web.timeline import build_timeline
from tests.engine.change_helpers import get_rejection_codes
from tests.engine.conftest import ACTOR
from tests.support.commands.printed_commands import find_faults


def lose(world, cluster, *members):
    for member in members:
        world.remove(f"a-{member}")
        world.remove(f"a-{member}-data")
    full_check.observe_cluster(cluster)
    return queries.cluster_page("a")


@pytest.mark.parametrize(
    ("lost", "words", "command", "remedy"),
    [
        (["etcd2"], "Replace etcd2", "member replace a etcd2", "replace"),
        (["etcd2", "etcd3"], "Recover the cluster", "cluster recover a", ""),
    ],
)
def test_lost_data_has_one_next_step(cluster, world, lost, words, command, remedy):
    page = lose(world, cluster, *lost)
    assert page.next_act.words.startswith(words)
    assert queries.overview().rows[0].act == page.next_act.words
    assert words in page.verdict.do
    assert page.members[1].advice.startswith(words)
    assert page.members[1].remedy == remedy
    assert f"    etcdpanel {command}" in next_step_lines(page)


def test_stopped_member_is_started_before_a_lost_one_is_replaced(
    cluster, world, change
):
    change("stop", "etcd3")
    page = lose(world, cluster, "etcd2")
    assert page.next_act.words == queries.overview().rows[0].act == "Start etcd3"
    assert page.members[1].advice in page.verdict.do
    assert page.members[1].remedy == ""


def test_full_database_advises_free_space(cluster, world):
    world.fill("a-etcd1", 2 * 1024**3)
    assert "    etcdpanel cluster fix-space a " in "".join(
        next_step_lines(lose(world, cluster))
    )


@pytest.mark.parametrize("kind", sorted(PANEL_ACTIONS - {"free_space", "raise_quota"}))
def test_each_advised_request_has_a_route_and_its_command_parses(cluster, kind):
    action = RecommendedAction(offer=kind, words=NOTHING, member="etcd1", quota=1)
    situation = ClusterSituation(
        spec=cluster.to_spec(), state="degraded", operation=str(uuid.uuid4())
    )
    request = build_request(kind, action, situation, GuardResult())
    view = resolve(f"/api/v1{request.path.partition('?')[0]}").func.view_class
    assert view.__name__ != "NotFoundView"
    assert hasattr(view, request.method.lower())
    assert request.command.startswith("etcdpanel ")
    assert list(find_faults(request.command)) == []


def test_a_cluster_without_data_or_snapshot_is_not_told_to_recover(cluster, world):
    page = lose(world, cluster, "etcd1", "etcd2", "etcd3")
    assert page.next_act.offer == "no_way_out"
    assert page.next_act.does.startswith("No member of a has any data left.")
    assert page.verdict.do == "The panel cannot recover this cluster."
    assert {member.advice for member in page.members} == {page.verdict.do}


def test_a_refusal_names_the_next_step(cluster, world):
    world.freeze("a-etcd1")
    world.freeze("a-etcd2")
    page = lose(world, cluster)
    assert [member.label for member in page.members] == ["hung", "hung", "not_serving"]
    for kind, member in (("start", "etcd1"), ("defragment", "")):
        with pytest.raises(SpecError, match=r"Next step: .*cluster restart a\)"):
            actions.change_members(ACTOR, "a", ChangeRequest(kind=kind, member=member))


def test_one_of_several_hung_members_restarts_without_waiting(cluster, world, change):
    for number in "123":
        world.freeze(f"a-etcd{number}")
    lose(world, cluster)
    first = change("restart", "etcd1")
    assert (first.state, first.explanation) == (
        "succeeded",
        "etcd1 is running, but cannot serve: too many other members are down.",
    )
    assert change("restart", "etcd2").explanation == "etcd2 is serving again."


def test_restarting_a_hung_member_does_not_raise_the_tolerance_early(cluster, world):
    world.freeze("a-etcd1")
    lose(world, cluster)
    plan = queries.member_change("a", ChangeRequest(kind="restart", member="etcd1"))
    assert [moment.survives for moment in plan.ledger.moments] == [0, 0, 1]


def test_a_lost_quorum_stays_lost_during_the_restart(cluster, world):
    for number in "23":
        world.freeze(f"a-etcd{number}")
    lose(world, cluster)
    plan = queries.member_change("a", ChangeRequest(kind="restart"))
    assert [moment.has_quorum for moment in plan.ledger.moments] == [False, False, True]


def test_restarting_the_last_member_needs_acceptance(cluster, world, change):
    def warnings():
        plan = queries.member_change("a", ChangeRequest(kind="restart", member="etcd1"))
        return [one.code for one in plan.problems if one.code == "stops_answering"]

    lose(world, cluster)
    assert warnings() == []
    lose(world, cluster, "etcd2", "etcd3")
    assert warnings() == ["stops_answering"]
    with pytest.raises(SpecError):
        change("restart", "etcd1")
    done = change("restart", "etcd1", accept=["stops_answering"])
    assert done.state == "succeeded"


def test_a_dead_member_is_restarted_but_never_empty(cluster, world, change):
    world.remove("a-etcd1")
    lose(world, cluster, "etcd2")
    assert get_rejection_codes("restart", "etcd2") == ["member_lost"]
    assert change("restart", "etcd1").explanation == "etcd1 is serving again."


def test_a_member_that_runs_on_deleted_files_is_not_restarted(cluster, world):
    lose(world, cluster, "etcd1", "etcd2")
    row = Observation.objects.get(member__name="etcd3")
    row.facts["cause"] = "data_removed"
    row.save()
    assert get_rejection_codes("restart", "etcd3") == ["member_lost"]


def test_durations_restart_with_the_condition(cluster, world, change):
    first, second, _ = queries.cluster_members("a")
    change("restart", "etcd2")
    same, restarted, _ = queries.cluster_members("a")
    assert same.since == first.since
    assert restarted.since > second.since

    alone = lose(world, cluster, "etcd2", "etcd3").members[0]
    assert alone.condition == "not_serving"
    assert alone.since > restarted.since


def test_final_steps_are_listed_last(cluster, finish):
    finish(actions.take_snapshot(ACTOR, "a"))
    snapshot = Snapshot.objects.get().pk
    done = finish(
        actions.restore_in_place(
            ACTOR, snapshot, confirm="a", accept=["empties_cluster"]
        )
    )
    titles = [phase.title for phase in build_timeline(done).phases]
    assert "Members" in titles
    assert titles[-1] == "Final steps"


def test_fault_tolerance_names_a_shared_host(cluster):
    why = queries.cluster_page("a").verdict.why
    assert why.startswith("3 of 3 members run on the host world.")
