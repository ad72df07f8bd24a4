"""All members get another release of etcd, one after the other."""

import pytest

from clusters import actions, queries
from clusters.engine import watch
from clusters.engine.steps import releases
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from tests.engine.changing import is_well, refused
from tests.engine.conftest import ASKER

pytestmark = pytest.mark.siblings(one_in=2)

OLD, NEW, NEWEST = "3.5.36", "3.6.17", "3.7.4"


@pytest.fixture
def begin(form, world):
    """A cluster of some release; the engine can get all others."""

    def ask(version=OLD, **wanted):
        for release in ("3.4.45", "3.5.30", "3.6.10", OLD, NEW, NEWEST):
            world.offer_image(f"quay.io/coreos/etcd:v{release}")
        return form(version=version, **wanted)

    return ask


def runs():
    page = queries.cluster_page("a")
    return page.version, {member.version for member in page.members}


def created(world, before):
    calls = world.calls()[before:]
    return [c["target"] for c in calls if c["verb"] == "create_instance"]


def test_up_and_down_one_minor_release_at_a_time(begin, change, world):
    begin()
    change("lead", "etcd1")
    before, volumes = len(world.calls()), world.things()["volumes"]
    revision = world.write(queries.cluster_page("a").endpoints[0])
    for release in (NEW, NEWEST):
        assert change("upgrade", version=release).state == "succeeded"
        assert runs() == (release, {release})
    assert created(world, before)[:3] == ["a-etcd2", "a-etcd3", "a-etcd1"]
    for release in (NEW, OLD):
        assert change("downgrade", version=release).state == "succeeded"
        assert runs() == (release, {release})
    is_well(3)
    assert world.things()["volumes"] == volumes
    assert world.write(queries.cluster_page("a").endpoints[0]) == revision + 1


def test_without_a_release_it_is_the_next_one_on_the_way(begin, change):
    begin("3.5.30")
    for release in (OLD, NEW, NEWEST):
        assert change("upgrade").state == "succeeded"
        assert runs() == (release, {release})
    assert refused("upgrade") == ["version_unchanged"]
    assert change("downgrade").state == "succeeded"
    assert runs() == (NEW, {NEW})


def test_who_began_to_look_before_its_end_sees_no_difference(begin, change):
    cluster = begin()
    assert change("upgrade", version=NEW).state == "succeeded"
    watch.observe_cluster(cluster)  # still with the old release
    assert queries.cluster_page("a").drift == ()


def test_one_that_does_not_come_back_takes_all_back(begin, change, world):
    begin()
    world.die_on_start("a-etcd3", ["it died"])
    done = change("upgrade", version=NEW)
    assert (done.state, done.code) == ("failed", "member_exited")
    assert runs() == (OLD, {OLD})
    is_well(3)


def test_a_downgrade_that_fails_leaves_the_newer_release(begin, change, world):
    begin(NEW)
    world.die_on_start("a-etcd3", ["it died"])
    assert change("downgrade", version=OLD).state == "failed"
    assert runs() == (NEW, {NEW})
    is_well(3)
    assert change("upgrade", version=NEWEST).state == "succeeded"


def test_nothing_goes_back_once_all_members_work_as_the_new_release(
    begin, finish, monkeypatch
):
    """The last one serves, and only then does somebody cancel."""
    begin()
    wish = ChangeRequest(kind="upgrade", version=NEW)
    operation = actions.change_members(ASKER, "a", wish)
    judge = releases.CommitVersion.evaluate

    def cancelled_first(self, job, seen):
        row = Operation.objects.get(pk=operation.pk)
        if row.cancel_requested_at is None:
            actions.cancel_operation(ASKER, operation.pk)
            return releases._not_yet(releases.say("not yet"))
        return judge(self, job, seen)

    monkeypatch.setattr(releases.CommitVersion, "evaluate", cancelled_first)
    done = finish(operation)
    watch.observe_cluster(Cluster.objects.get())
    assert done.state == "cancelled"
    assert "they cannot be rolled back" in done.advice
    assert runs() == (NEW, {NEW})
    is_well(3)


def test_an_image_that_one_cannot_get_changes_nothing(begin, change, world):
    begin()
    before = len(world.calls())
    done = change("upgrade", version="3.6.16")
    assert (done.state, done.code) == ("rejected", "image_not_found")
    assert created(world, before) == []
    assert runs() == (OLD, {OLD})


@pytest.mark.parametrize(
    ("now", "asked", "code", "words"),
    [
        ("3.4.45", f"upgrade {NEW}", "minor_skipped", "3.5.36, 3.6.17"),
        (OLD, f"upgrade {NEWEST}", "minor_skipped", "3.6.17, 3.7.4"),
        ("3.5.30", f"upgrade {NEW}", "patch_first", "3.5.36, 3.6.17"),
        ("3.6.10", f"upgrade {NEWEST}", "patch_first", "3.6.17, 3.7.4"),
        (OLD, f"upgrade {OLD}", "version_unchanged", OLD),
        (NEW, f"upgrade {OLD}", "version_older", "downgrade"),
        (OLD, "upgrade 3.9.1", "version_unknown", "not a supported version"),
        (OLD, "upgrade latest", "version_unknown", "latest"),
        (OLD, "downgrade 3.4.45", "no_way_back", "3.4"),
        (NEWEST, f"downgrade {OLD}", "minor_skipped", "3.6.17, 3.5.36"),
        (OLD, f"downgrade {NEW}", "version_newer", "upgrade"),
    ],
)
def test_what_is_refused(begin, now, asked, code, words):
    kind, goal = asked.split()
    begin(now)
    assert refused(kind, version=goal) == [code]
    found = queries.member_change("a", ChangeRequest(kind=kind, version=goal))
    assert words in str(found.problems[0].text)


def test_whoever_is_down_must_serve_first(begin, change):
    begin()
    change("stop", "etcd2")
    assert refused("upgrade", version=NEW) == ["other_member_down"]


def test_a_cluster_of_one_is_told_that_nobody_serves_meanwhile(begin, change):
    begin(size=1)
    assert refused("upgrade", version=NEW) == ["breaks_quorum"]
    done = change("upgrade", version=NEW, accept=["breaks_quorum"], confirm="a")
    assert done.state == "succeeded"
    assert runs() == (NEW, {NEW})


def test_an_option_that_the_release_does_not_know_is_named(begin, change):
    begin(NEW, options={"max_learners": 2})
    assert refused("downgrade", version=OLD) == ["option_invalid"]
