"""Rolling upgrades and downgrades of etcd."""

from contextlib import suppress

import pytest

from clusters import actions, queries
from clusters.core.observed import HostFacts
from clusters.core.plan import StepKind
from clusters.core.reconfiguration import upgrades
from clusters.core.request import HostCandidate
from clusters.engine import failpoints, sweep, wiring
from clusters.engine.health import full_check
from clusters.engine.operations import executor, transitions
from clusters.engine.steps import snapshots, versions, wal_replay
from clusters.etcd.fake_connection import FakeSnapshots
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from clusters.queries.members.upgrades import release_path
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.conftest import ACTOR
from tests.support.etcd_files.written_directories import write_database
from tests.web.conftest import Visitor

OLD, NEW, NEWEST = "3.5.36", "3.6.17", "3.7.4"


@pytest.fixture
def begin(form, world):
    """Return a function that forms a cluster of a version; all others are pullable."""

    def ask(version=OLD, **wanted):
        for release in ("3.4.45", "3.5.30", "3.6.10", OLD, NEW, NEWEST):
            world.offer_image(f"quay.io/coreos/etcd:v{release}")
        return form(version=version, **wanted)

    return ask


def current_versions():
    page = queries.cluster_page("a")
    return page.version, {member.version for member in page.members}


def created(world, before):
    calls = world.calls()[before:]
    return [c["target"] for c in calls if c["verb"] == "create_instance"]


def test_upgrade_and_downgrade_one_minor_version_at_a_time(begin, change, world):
    begin()
    change("lead", "etcd1")
    before, volumes = len(world.calls()), world.things()["volumes"]
    revision = world.write(queries.cluster_page("a").endpoints[0])
    for release in (NEW, NEWEST):
        assert change("upgrade", version=release).state == "succeeded"
        assert current_versions() == (release, {release})
    assert created(world, before)[:3] == ["a-etcd2", "a-etcd3", "a-etcd1"]
    for release in (NEW, OLD):
        assert change("downgrade", version=release).state == "succeeded"
        assert current_versions() == (release, {release})
    assert_healthy(3)
    assert world.things()["volumes"] == volumes
    assert world.write(queries.cluster_page("a").endpoints[0]) == revision + 1


def test_default_target_is_the_next_version_on_the_path(begin, change):
    begin("3.5.30")
    for release in (OLD, NEW, NEWEST):
        assert change("upgrade").state == "succeeded"
        assert current_versions() == (release, {release})
    assert get_rejection_codes("upgrade") == ["version_unchanged"]
    assert change("downgrade").state == "succeeded"
    assert current_versions() == (NEW, {NEW})


def test_check_with_a_stale_cluster_row_reports_no_drift(begin, change):
    cluster = begin()
    assert change("upgrade", version=NEW).state == "succeeded"
    full_check.observe_cluster(cluster)  # row has the old version
    assert queries.cluster_page("a").drift == ()


def test_failed_member_rolls_back_the_upgrade(begin, change, world):
    begin()
    world.die_on_start("a-etcd3", ["it died"])
    done = change("upgrade", version=NEW)
    assert (done.state, done.code) == ("failed", "member_exited")
    assert current_versions() == (OLD, {OLD})
    assert_healthy(3)


def test_a_rollback_replaces_the_check_made_during_the_upgrade(
    begin, finish, world, monkeypatch
):
    cluster = begin()
    world.die_on_start("a-etcd3", ["it died"])
    plan_rollback = transitions._plan_rollback
    drift = []

    def check_first(*arguments):
        full_check.observe_cluster(cluster)
        drift.extend(queries.cluster_page("a").drift)
        return plan_rollback(*arguments)

    monkeypatch.setattr(transitions, "_plan_rollback", check_first)
    request = ChangeRequest(kind="upgrade", version=NEW)
    assert finish(actions.change_members(ACTOR, "a", request)).state == "failed"
    assert drift
    assert_healthy(3)


def test_a_downgrade_that_fails_leaves_the_newer_release(begin, change, world):
    begin(NEW)
    world.die_on_start("a-etcd3", ["it died"])
    assert change("downgrade", version=OLD).state == "failed"
    assert current_versions() == (NEW, {NEW})
    assert_healthy(3)
    assert change("upgrade", version=NEWEST).state == "succeeded"


def test_no_rollback_once_the_cluster_version_has_changed(begin, finish, monkeypatch):
    """The cancel arrives after the last member serves."""
    begin()
    change_request = ChangeRequest(kind="upgrade", version=NEW)
    operation = actions.change_members(ACTOR, "a", change_request)
    judge = versions.CommitVersion.evaluate

    def cancelled_first(self, job, seen):
        row = Operation.objects.get(pk=operation.pk)
        if row.cancel_requested_at is None:
            actions.cancel_operation(ACTOR, operation.pk)
            return versions._not_yet(versions.say("not yet"))
        return judge(self, job, seen)

    monkeypatch.setattr(versions.CommitVersion, "evaluate", cancelled_first)
    done = finish(operation)
    full_check.observe_cluster(Cluster.objects.get())
    assert done.state == "cancelled"
    assert "they cannot be rolled back" in done.advice
    assert current_versions() == (NEW, {NEW})
    assert_healthy(3)


def test_missing_image_changes_nothing(begin, change, world):
    begin()
    before = len(world.calls())
    done = change("upgrade", version="3.6.16")
    assert (done.state, done.code) == ("rejected", "image_not_found")
    assert created(world, before) == []
    assert current_versions() == (OLD, {OLD})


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
def test_invalid_version_changes_are_rejected(begin, now, asked, code, words):
    kind, goal = asked.split()
    begin(now)
    assert get_rejection_codes(kind, version=goal) == [code]
    found = queries.member_change("a", ChangeRequest(kind=kind, version=goal))
    assert words in str(found.problems[0].text)


def test_upgrade_is_rejected_while_a_member_is_down(begin, change):
    begin()
    change("stop", "etcd2")
    assert get_rejection_codes("upgrade", version=NEW) == ["other_member_down"]


def test_single_member_upgrade_warns_of_downtime(begin, change):
    begin(size=1)
    assert get_rejection_codes("upgrade", version=NEW) == ["breaks_quorum"]
    done = change("upgrade", version=NEW, accept=["breaks_quorum"], confirm="a")
    assert done.state == "succeeded"
    assert current_versions() == (NEW, {NEW})


def test_option_unknown_to_the_target_version_is_rejected(begin, change):
    begin(NEW, options={"max_learners": 2})
    assert get_rejection_codes("downgrade", version=OLD) == ["option_invalid"]


def planned_kinds(version):
    change = queries.member_change("a", ChangeRequest(kind="upgrade", version=version))
    return [step.kind for step in change.steps]


def test_members_that_ran_3_4_first_restart_on_their_release(begin, change, world):
    begin("3.4.45")
    for release in (OLD, NEW):
        assert "check_member_lists" not in planned_kinds(release)
        before = len(world.calls())
        assert change("upgrade", version=release).state == "succeeded"
        names = created(world, before)
        assert (names[::2], len(names)) == (names[1::2], 6)
        assert_healthy(3)
    assert "create_for_raft_snapshot" not in planned_kinds(NEWEST)
    assert Cluster.objects.get().options == {}


def test_members_that_began_on_3_5_restart_once(begin):
    begin()
    assert not {"create_for_raft_snapshot", "check_member_lists"} & {
        *planned_kinds(NEW)
    }


def test_failed_first_restart_is_rolled_back(begin, change, world):
    begin("3.4.45")
    world.die_on_start("a-etcd3", ["it died"])
    assert change("upgrade", version=OLD).state == "failed"
    assert current_versions() == ("3.4.45", {"3.4.45"})
    assert_healthy(3)
    assert queries.cluster_page("a").drift == ()


@pytest.fixture
def upgraded_by_earlier_release(begin, change):
    begin("3.4.45")
    change("upgrade", version=OLD)
    earlier = Operation.objects.get(kind="upgrade")
    del earlier.request["saves_raft_snapshot"]
    earlier.save(update_fields=["request"])


def test_unreadable_member_list_blocks_3_6(
    upgraded_by_earlier_release, change, monkeypatch, tmp_path
):
    path = write_database(tmp_path / "db", members_removed={b"no id": b"removed"})

    def copy(_client, _stop):
        yield path.read_bytes()

    monkeypatch.setattr(FakeSnapshots, "copy", copy)
    done = change("upgrade", version=NEW, no_snapshot=True)
    assert (done.state, done.code) == ("rejected", "data_damaged")
    assert "member replace a etcd1" in done.advice


def test_marked_member_blocks_3_6_until_it_is_replaced(
    upgraded_by_earlier_release, change, finish, world, monkeypatch
):
    marks = [queries.cluster_page("a").members[1].id]
    for module in (snapshots, wal_replay):
        monkeypatch.setattr(module, "read_marked_removed", lambda _file: marks)
    before = len(world.calls())
    done = change("upgrade", version=NEW)
    assert (done.state, done.code) == ("rejected", "members_marked_removed")
    assert "member replace a etcd2" in done.advice
    assert created(world, before) == []
    assert get_rejection_codes("upgrade", version=NEW) == ["members_marked_removed"]
    replacement = actions.replace_member(
        ACTOR, "a", "etcd2", accept=["member_not_lost"]
    )
    assert finish(replacement).state == "succeeded"
    assert change("upgrade", version=NEW).state == "succeeded"


def test_upgrade_without_credentials_is_refused_before_any_restart(
    begin, change, world
):
    begin()
    world.set_users("a-etcd1", {"root": "secret"})
    before = len(world.calls())
    done = change("upgrade", version=NEW, no_snapshot=True)
    assert (done.state, done.code) == ("rejected", "login_needed")
    assert created(world, before) == []


@pytest.mark.parametrize("how", ["error", "cancel"])
def test_no_member_keeps_the_options_of_its_first_restart(
    begin, finish, world, monkeypatch, how
):
    cluster = begin("3.4.45")
    request = ChangeRequest(kind="upgrade", version=OLD)
    operation = actions.change_members(ACTOR, "a", request)
    wait = executor.HANDLERS[StepKind.AWAIT_MEMBER]
    observe = wait.observe

    def interrupt(job):
        monkeypatch.setattr(wait, "observe", observe)
        if how == "error":
            raise failpoints.InjectedError
        actions.cancel_operation(ACTOR, operation.pk)
        return observe(job)

    monkeypatch.setattr(wait, "observe", interrupt)
    with suppress(failpoints.InjectedError):
        finish(operation)
    full_check.observe_cluster(cluster)
    if how == "error":
        assert "an unfinished change left it" in str(queries.cluster_page("a").drift)
        sweep.check_clusters()
        assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    assert_healthy(3)
    assert queries.cluster_page("a").drift == ()
    driver = wiring.build_backends(cluster.to_spec()).drivers["world"]
    for name in ("a-etcd1", "a-etcd2", "a-etcd3"):
        config = driver.instance_config(driver.find_instance(name).id)
        assert "snapshot-count" not in str(config)


def test_the_pages_lead_from_marked_members_to_the_upgrade(
    upgraded_by_earlier_release, change, finish, monkeypatch, django_user_model
):
    marks = [member.id for member in queries.cluster_page("a").members[:2]]
    monkeypatch.setattr(wal_replay, "read_marked_removed", lambda _file: marks)
    admin = Visitor(django_user_model.objects.create_superuser("sam"))
    done = change("upgrade", version=NEW)
    for name in ("etcd1", "etcd2"):
        result = admin.get(f"/operations/{done.id}/")
        assert f"Replace {name} before the upgrade" in result.text
        page = admin.get(f"/clusters/a/members/{name}/replace/")
        assert f"{name} must be replaced before an upgrade" in page.text
        done = finish(
            actions.replace_member(ACTOR, "a", name, accept=["member_not_lost"])
        )
    result = admin.get(f"/operations/{done.id}/")
    assert result.root.all("a", href="/clusters/a/upgrade/")


@pytest.mark.parametrize(
    ("current", "kind", "versions", "goal"),
    [
        ("3.4.23", "upgrade", ("3.5.36", "3.4.23"), "3.5.36"),
        ("3.4.23", "upgrade", ("3.5.36", "3.4.30", "3.4.23"), "3.4.30"),
        ("3.5.30", "upgrade", ("3.6.17", "3.5.30"), "3.5.36"),
        ("3.6.17", "downgrade", ("3.6.17", "3.5.33"), "3.5.33"),
    ],
)
def test_the_default_is_a_release_that_the_hosts_have(current, kind, versions, goal):
    facts = HostFacts(usable=True, versions=versions)
    hosts = [HostCandidate(name=n, kind="ssh", facts=facts) for n in ("vm1", "vm2")]
    default = getattr(upgrades, f"default_{kind}_target")(current)

    assert upgrades.choose_available_target(current, default, hosts) == goal
    assert release_path(current, goal, hosts)[0].version == goal
    (problem,) = upgrades.host_release_problems(hosts, "3.7.4")
    assert "vm1, vm2 do not have etcd 3.7.4" in str(problem.text)
    assert "ETCDPANEL_ETCD_DIRS" in str(problem.text)


def test_an_upgrade_to_an_older_patch_is_called_a_downgrade(begin, change, request):
    begin()
    ann = request.getfixturevalue("ann")  # `begin` replaces all rows
    assert get_rejection_codes("upgrade", version="3.5.30") == ["older_patch"]
    for query in ({}, {"part": "live"}):
        page = Visitor(ann).get("/clusters/a/upgrade/", version="3.5.30", **query)
        assert page.root.one("h1").text == "Downgrade a"
        assert "etcd 3.5.30 is older than 3.5.36" in page.text
        assert "Upgrade to" not in page.text
    done = change("upgrade", version="3.5.30", accept=["older_patch"])
    assert (done.state, done.title) == ("succeeded", "Downgrade a")
    assert current_versions() == ("3.5.30", {"3.5.30"})
