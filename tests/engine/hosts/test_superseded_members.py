"""Members that return after their cluster was recovered or deleted without them."""

from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.alerts.evaluation import evaluate_alerts
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import SpecError
from clusters.core.observed import RunState
from clusters.core.text import Text
from clusters.engine import sweep, wiring
from clusters.engine.health import full_check, superseded_data
from clusters.engine.operations import dispatch
from clusters.engine.steps.members import CreateMember
from clusters.models import (
    Alert,
    Cluster,
    Installation,
    Operation,
    Snapshot,
    SupersededMember,
)
from clusters.queries.advisory import collect_advisory
from clusters.queries.hosts.usage import preview_host_removal
from tests.engine.backups.test_recovery import (  # noqa: F401 (fixtures)
    away,
    make_reachable,
    make_unreachable,
    other,
    other_world,
    recover,
)
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR
from tests.up.panels import until


@pytest.fixture
def recovered(cluster, world, other, finish):  # noqa: F811
    """Recover every write, and return a function that writes to the old members."""
    endpoints = queries.cluster_page("a").endpoints
    write_keys(world, "a", 5)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    sweep.check_clusters()
    make_unreachable(world)
    recover(finish, accept=("from_snapshot", "superseded_may_serve"))
    return lambda: [world.write(endpoint) for endpoint in endpoints]


def cluster_codes():
    return [warning.code for warning in queries.cluster_page("a").warnings]


def host_codes():
    return [warning.code for warning in queries.host_page("world").warnings]


def expire_old_data():
    old = Cluster.objects.get().old_data
    long_ago = [row | {"since": "2020-01-01T00:00:00+00:00"} for row in old]
    Cluster.objects.update(old_data=long_ago)


def assert_volumes_kept(finish, operation, world):
    """Finish the operation, which must keep the three old volumes and say so."""
    assert finish(operation).state == "succeeded"
    volumes = [f"a-etcd{number}-data" for number in (1, 2, 3)]
    assert sorted(world.things()["volumes"]) == volumes
    assert world.things()["instances"] == []
    for volume in volumes:
        step = operation.steps.get(kind="remove_old_data", target=volume)
        assert f"{volume} is kept on world" in str(Text.from_json(step.message))


def test_members_without_new_writes_leave_no_warning(recovered, world):
    assert cluster_codes() == host_codes() == ["superseded_unreachable"] * 3
    assert "“docker stop a-etcd1” on world" in queries.cluster_page("a").warnings[0].do
    make_reachable(world)
    assert world.things()["instances"] == []
    assert cluster_codes() == host_codes() == []


def firing_alerts():
    evaluate_alerts()
    return list(Alert.objects.filter(state="firing").values_list("key", flat=True))


def test_an_alert_fires_until_the_old_host_is_removed(recovered):
    sweep.check_clusters()
    assert firing_alerts() == [f"{Cluster.objects.get().pk}/superseded_unreachable"]
    advice = queries.cluster_page("a").warnings[0].do
    assert advice.endswith("etcdpanel host remove world --accept host_has_data")
    actions.remove_host(ACTOR, "world", accept=["host_has_data"])
    assert cluster_codes() == []


def test_a_recovery_warns_of_the_old_quorum(away):  # noqa: F811
    with pytest.raises(SpecError) as refused:
        actions.recover_cluster(ACTOR, "a", confirm="a", accept=["from_snapshot"])
    assert [one.code for one in refused.value.problems] == ["superseded_may_serve"]


def test_a_revocation_names_the_old_members(form, world, finish, request):
    form(tls=True)
    request.getfixturevalue("other")  # `form` replaces all hosts
    issued = issue_certificate(ACTOR, "a", name="app")
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    make_unreachable(world)
    recover(finish, accept=["from_snapshot", "empties_cluster"])
    with collect_advisory() as warnings:
        revoke_certificate(ACTOR, "a", issued.serial)
    assert "etcd1 (world), etcd2 (world), etcd3 (world)" in str(warnings[0].text)


@pytest.fixture
def _abandoned(cluster, world, finish, monkeypatch):
    """Delete the cluster while its host is unreachable."""
    monkeypatch.setattr("clusters.engine.steps.lost_hosts.HOST_WAIT_SECONDS", 0.0)
    make_unreachable(world)
    operation = actions.delete_cluster(
        ACTOR, "a", confirm="a", snapshot=False, skip_unreachable=True
    )
    assert finish(operation).state == "succeeded"


@pytest.mark.usefixtures("_abandoned")
def test_removing_a_host_warns_of_the_members_of_a_deleted_cluster():
    assert preview_host_removal("world").code == "host_has_data"
    with pytest.raises(SpecError, match="a-etcd1-data, a-etcd2-data, a-etcd3-data"):
        actions.remove_host(ACTOR, "world")
    actions.remove_host(ACTOR, "world", accept=["host_has_data"])


@pytest.mark.usefixtures("_abandoned")
def test_members_of_a_deleted_cluster_are_reported_until_they_are_disabled(world):
    assert host_codes() == ["superseded_unreachable"] * 3
    assert len(firing_alerts()) == 3
    make_reachable(world)
    assert (host_codes(), world.things()["instances"]) == ([], [])
    assert preview_host_removal("world") is None


def test_writes_are_reported_and_kept_until_the_volumes_are_removed(recovered, world):
    recovered()
    recovered()
    expire_old_data()
    make_reachable(world)
    assert world.things()["instances"] == []
    assert set(cluster_codes()) == set(host_codes()) == {"superseded_writes"}
    warning = queries.cluster_page("a").warnings[0]
    assert "has 2 writes that the recovered cluster a lacks" in warning.what
    assert "docker volume rm a-etcd1-data" in warning.do
    cleaned = [
        op.request["volumes"] for op in Operation.objects.filter(kind="clean_up")
    ]
    assert not any("a-etcd1-data" in volumes for volumes in cleaned)
    for volume in world.things()["volumes"]:
        world.remove(volume)
    sweep.check_hosts()
    assert cluster_codes() == host_codes() == []


def test_writes_that_the_recovery_lost_are_reported_and_saved(
    away,  # noqa: F811
    finish,
    saving_works,
):
    recover(finish)
    make_reachable(away)
    warning = queries.cluster_page("a").warnings[0]
    assert "has 3 writes that the recovered cluster a lacks" in warning.what

    expire_old_data()
    sweep.check_clusters()
    cleanup = Operation.objects.get(kind="clean_up")
    assert finish(cleanup).state == "succeeded"

    assert "--as NAME --tls" in warning.do
    assert "--cluster a --prefix ''" in warning.do
    saved = Snapshot.objects.filter(cluster_name="a-superseded", deleted_at=None)
    assert len(saved) == 3
    assert str(saved[0].pk) in str(cleanup.events.get(code="clean_up_needed").text)


def test_lost_writes_that_were_not_saved_do_not_expire(away, finish):  # noqa: F811
    recover(finish)
    make_reachable(away)
    expire_old_data()
    sweep.check_clusters()
    assert not Operation.objects.filter(kind="clean_up").exists()
    assert "No snapshot of it was saved" in queries.cluster_page("a").warnings[0].do


def test_a_cleanup_keeps_volumes_whose_snapshots_were_deleted_meanwhile(
    away,  # noqa: F811
    finish,
    saving_works,
):
    recover(finish)
    make_reachable(away)
    expire_old_data()
    sweep.check_clusters()
    Snapshot.objects.update(deleted_at=timezone.now())
    assert_volumes_kept(finish, Operation.objects.get(kind="clean_up"), away)
    assert set(cluster_codes()) == {"superseded_writes"}


@pytest.fixture
def states_on_return(away, host, monkeypatch):  # noqa: F811
    """Bring the old host back during the recovery, and list its members' states."""
    create, states = CreateMember.apply, []

    def return_and_create(handler, job, observed):
        if job.member.name == "etcd1" and not states:
            away.start_engine()
            full_check.observe_host(host)
            found = wiring.driver_for(host).find_all(Installation.get_id())
            states.extend(instance.state for instance in found)
        create(handler, job, observed)

    monkeypatch.setattr(CreateMember, "apply", return_and_create)
    return states


def test_members_that_return_during_the_recovery_are_stopped(
    states_on_return, world, finish
):
    recover(finish)
    assert states_on_return == [RunState.EXITED] * 3
    make_reachable(world)
    assert world.things()["instances"] == []
    assert set(cluster_codes()) == {"superseded_writes"}


def test_the_rollback_of_a_recovery_starts_the_stopped_members(
    states_on_return,
    world,
    other_world,  # noqa: F811
    finish,
):
    for name in ("a-etcd2", "a-etcd3"):
        other_world.die_on_start(name, ["panic: no"], times=1)
    accept = ["from_snapshot"]
    done = finish(
        actions.recover_cluster(
            ACTOR, "a", confirm="a", accept=[*accept, "superseded_may_serve"]
        )
    )
    assert (done.state, states_on_return) == ("failed", [RunState.EXITED] * 3)
    make_reachable(world)
    assert get_revision("a") == 9


def test_data_that_cannot_be_read_is_kept_and_read_later(recovered, world):
    expire_old_data()
    world.refuse("rescue", times=3)
    make_reachable(world)
    assert cluster_codes() == ["superseded_unread"] * 3
    assert not Operation.objects.filter(kind="clean_up").exists()
    SupersededMember.objects.update(read_after=timezone.now() - timedelta(minutes=1))
    make_reachable(world)
    assert cluster_codes() == []
    assert Operation.objects.filter(kind="clean_up").exists()


def test_members_that_stay_while_repair_is_paused_are_reported(recovered, world):
    Cluster.objects.update(hands_off=True)
    make_reachable(world)
    assert cluster_codes() == ["superseded_running"] * 3
    Cluster.objects.update(hands_off=False)
    sweep.check_hosts()
    assert (cluster_codes(), world.things()["instances"]) == ([], [])


def test_members_of_a_deleted_cluster_are_removed_and_reported_on_the_host(
    recovered, world, finish, delete, monkeypatch
):
    monkeypatch.setattr("clusters.engine.steps.lost_hosts.HOST_WAIT_SECONDS", 0.0)
    assert finish(delete()).state == "succeeded"
    recovered()
    make_reachable(world)
    assert world.things()["instances"] == []
    assert len(world.things()["volumes"]) == 3
    assert set(host_codes()) == {"superseded_writes"}


@pytest.mark.usefixtures("saving_works", "short_slices")
@pytest.mark.parametrize("is_recorded", [True, False])
def test_a_delete_waits_until_the_old_data_has_been_saved(
    recovered, world, host, finish, delete, is_recorded
):
    recovered()
    world.start_engine()
    full_check.observe_host(host)
    if not is_recorded:
        SupersededMember.objects.all().delete()
    operation = delete()
    removals = operation.steps.filter(kind="remove_old_data", attempts__gt=0)

    def has_tried_all():
        dispatch.advance_operation(operation.pk)
        return removals.count() == 3

    until(has_tried_all)
    assert len(world.things()["volumes"]) == 3
    superseded_data.read_superseded_data(host)
    assert set(host_codes()) == {"superseded_writes"}
    assert finish(operation).state == "succeeded"
    assert world.things()["volumes"] == []
    assert Snapshot.objects.filter(cluster_name="a-superseded").count() == 3


@pytest.mark.parametrize(
    ("failure", "code"),
    [("read", "superseded_unread"), ("save", "superseded_writes")],
)
def test_a_delete_keeps_volumes_whose_writes_could_not_be_saved(
    recovered, world, finish, delete, failure, code
):
    recovered()
    if failure == "read":
        world.refuse("rescue", times=3)
    make_reachable(world)
    assert_volumes_kept(finish, delete(), world)
    sweep.check_hosts()
    assert set(host_codes()) == {code}


@pytest.mark.usefixtures("saving_works")
@pytest.mark.parametrize("is_repair_paused", [True, False])
def test_a_delete_keeps_volumes_that_were_not_read_in_time(
    recovered, world, finish, delete, monkeypatch, is_repair_paused
):
    monkeypatch.setattr("clusters.engine.steps.volumes.READ_WAIT_SECONDS", 0.0)
    recovered()
    world.start_engine()
    if is_repair_paused:  # the members are recorded, but still run
        Cluster.objects.update(hands_off=True)
        sweep.check_hosts()
    assert_volumes_kept(finish, delete(), world)
    sweep.check_hosts()
    assert set(host_codes()) == {"superseded_writes"}
    assert Snapshot.objects.filter(cluster_name="a-superseded").count() == 3


def test_members_of_a_cluster_that_is_only_missing_are_left_alone(cluster, world):
    Cluster.objects.all().delete()
    sweep.check_hosts()
    assert len(world.things()["instances"]) == 3
