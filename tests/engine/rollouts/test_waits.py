"""What a waiting rollout says, what others say of it, and older releases in one."""

from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.actions.rollouts import requests, runner
from clusters.core.errors import SpecError
from clusters.models import Cluster, Event, Observation, Operation, Rollout, RolloutTurn
from clusters.queries import ChangeRequest
from clusters.queries.advisory import collect_advisory
from clusters.queries.provisioning.hand_over import preview_hand_over
from clusters.queries.rollouts.views import rollout_view
from tests.engine.conftest import ACTOR
from tests.engine.rollouts import test_rollouts as rollouts
from tests.engine.rollouts.conftest import file_of
from tests.engine.rollouts.test_rollouts import upgrade

fleet = rollouts.fleet
STOPS = "rollout_stops"


@pytest.fixture
def observing(fleet, run):
    """Return the plan of a rollout that observes `a`, and has yet to upgrade `b`."""
    fleet("ab")
    plan = upgrade("ab", version="3.6", observe_seconds=300)
    assert "a must stay healthy" in run(plan).message
    return plan


def test_the_message_of_a_wait_ends_with_it_also_without_a_worker(
    observing, monkeypatch
):
    later = timezone.now() + timedelta(seconds=301)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert rollout_view(observing.rollout).message == ""


def test_the_message_is_gone_before_the_next_cluster_is_checked(observing, monkeypatch):
    Rollout.objects.update(observe_seconds=1)
    RolloutTurn.objects.filter(cluster_name="a").update(
        healthy_since=timezone.now() - timedelta(seconds=2)
    )
    Observation.objects.update(since=timezone.now() - timedelta(hours=1))
    seen = []
    monkeypatch.setattr(
        runner,
        "refresh_observation",
        lambda name: seen.append((name, rollout_view(observing.rollout).message)),
    )
    runner.advance_rollouts()
    assert seen == [("b", "")]


def test_a_resume_does_not_bring_back_the_message_from_before_the_pause(observing):
    for command in ("pause", "resume"):
        requests.control_rollout(ACTOR, observing.rollout, command)
    assert rollout_view(observing.rollout).message == ""


def test_changes_that_stop_a_waiting_rollout_say_so(observing, run):
    def is_noted(name, kind, **wanted):
        found = queries.member_change(name, ChangeRequest(kind=kind, **wanted))
        return STOPS in [problem.code for problem in found.problems]

    for name in "ab":
        (note,) = preview_delete_problems(ACTOR, name)
        assert (note.code, note.is_advisory) == (STOPS, True)
        assert note.text in preview_hand_over(name).notes
        assert is_noted(name, "stop_cluster")
    assert is_noted("b", "resize", size=5)
    assert is_noted("b", "configure", options={"snapshot_count": 500})
    assert not is_noted("b", "defragment")
    assert not is_noted("a", "resize", size=5)  # nothing is left to change there
    with collect_advisory() as notes:
        actions.change_schedule(ACTOR, "b", {"daily": 30})
    assert [note.code for note in notes] == [STOPS]
    # Its own operations have no such note.
    assert not Event.objects.filter(code=STOPS).exists()
    requests.control_rollout(ACTOR, observing.rollout, "cancel")
    assert preview_delete_problems(ACTOR, "b") == []


@pytest.mark.parametrize("kind", ["apply", "upgrade"])
def test_a_rollout_goes_to_an_older_patch_once_that_is_accepted(
    fleet, run, world, kind
):
    def start(*accept):
        if kind == "apply":
            content = file_of({"name": "a", "version": "3.5.30"})
            return requests.apply_file(ACTOR, content, accept)
        request = requests.UpgradeRequest(
            clusters=["a"], version="3.5.30", observe_seconds=0
        )
        return requests.upgrade_clusters(ACTOR, request, accept)

    fleet("a")
    world.offer_image("quay.io/coreos/etcd:v3.5.30")
    with pytest.raises(SpecError, match=r"3\.5\.30 is older than 3\.5\.36") as refused:
        start()
    assert [problem.code for problem in refused.value.problems] == ["older_patch"]
    done = run(start("older_patch"))
    assert [one.title for one in done.clusters[0].changes] == ["Downgrade to 3.5.30"]
    assert (done.state, Cluster.objects.get().version) == ("succeeded", "3.5.30")
    assert Operation.objects.filter(kind="downgrade").count() == 1
