"""The list, the banner, the member table and the command line give the same advice."""

import pytest
from django.core.management import load_command_class

from clusters import actions, queries
from clusters.engine.health import full_check
from clusters.management.next_step import COMMANDS, next_step_lines
from clusters.models import Snapshot
from clusters.queries.health.recommended_actions import RecommendedActionView
from clusters.web.timeline import build_timeline
from tests.engine.conftest import ACTOR


def lose(world, cluster, *members):
    for member in members:
        world.remove(f"a-{member}")
        world.remove(f"a-{member}-data")
    full_check.observe_cluster(cluster)
    return queries.cluster_page("a")


@pytest.mark.parametrize(
    ("lost", "words", "command", "remedy"),
    [
        (["etcd2"], "Replace etcd2", "replace-member a etcd2", "replace"),
        (["etcd2", "etcd3"], "Recover the cluster", "recover-cluster a", ""),
        (["etcd1", "etcd2", "etcd3"], "Recover the cluster", "recover-cluster a", ""),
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
    assert "    etcdpanel free-space a" in next_step_lines(lose(world, cluster))


@pytest.mark.parametrize("action_code", COMMANDS)
def test_each_advised_command_parses(action_code):
    act = RecommendedActionView(
        offer=action_code, words="", member="etcd1", operation="0" * 32, quota=1
    )
    name, *arguments = COMMANDS[action_code].format(name="a", act=act).split()
    command = load_command_class("clusters", name.replace("-", "_"))
    assert command.create_parser("etcdpanel", name).parse_known_args(arguments)[1] == []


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
    done = finish(actions.restore_in_place(ACTOR, snapshot, confirm="a"))
    titles = [phase.title for phase in build_timeline(done).phases]
    assert "Members" in titles
    assert titles[-1] == "Final steps"


def test_fault_tolerance_names_a_shared_host(cluster):
    why = queries.cluster_page("a").verdict.why
    assert why.startswith("3 of 3 members run on the host world.")
