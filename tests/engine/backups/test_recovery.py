"""Recovery of a cluster that lost its quorum with its hosts, and hosts that return."""

import pytest

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.core.health.superseded import MAY_SERVE
from clusters.core.request import ClusterRequest
from clusters.drivers.memory import MemoryDriver
from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.models import Cluster, Host, Operation, PortLease, Snapshot
from tests.drivers.world import World
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR


@pytest.fixture(autouse=True)
def snapshot_dir(settings, tmp_path):
    settings.PANEL_HOME = tmp_path


@pytest.fixture(scope="module")
def other_world(tmp_path_factory):
    with World(tmp_path_factory.mktemp("w") / "world") as world:
        yield world


@pytest.fixture
def other(other_world, transactional_db):
    """Return a second host with a separate fake engine."""
    other_world.reset_world()
    host = Host.objects.create(name="other", kind="memory", address=other_world.socket)
    full_check.observe_host(host)
    return host


def make_unreachable(world):
    """Make the host unreachable for the panel while its members keep running."""
    world.stop_engine()
    sweep.check_hosts()
    sweep.check_clusters()


def make_reachable(world):
    world.start_engine()
    sweep.check_hosts()
    sweep.check_clusters()


@pytest.fixture
def away(cluster, world, other, finish):
    """Snapshot a single-host cluster, then make its host unreachable."""
    write_keys(world, "a", 5)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    write_keys(world, "a", 3)
    sweep.check_clusters()
    make_unreachable(world)
    return world


def recover(finish, accept=("from_snapshot",), **how):
    accept = (*accept, MAY_SERVE)
    operation = actions.recover_cluster(ACTOR, "a", confirm="a", accept=accept, **how)
    done = finish(operation)
    assert done.state == "succeeded", done
    return done


def test_cluster_on_a_lost_host_is_recovered_on_another(away, finish):
    before = Cluster.objects.get()
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.next_act.offer) == ("unreachable", "hosts")
    found = queries.preview_recovery("a")
    assert {member.goes_to for member in found.members} == {"other"}
    assert found.lost.startswith("3 writes are missing")
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ACTOR, "a", confirm="a")
    codes = [problem.code for problem in refusal.value.problems]
    assert codes == ["from_snapshot", MAY_SERVE]
    recover(finish)
    assert get_revision("a") == Snapshot.objects.get().revision
    assert queries.cluster_page("a").verdict.state == "healthy"
    now = Cluster.objects.get()
    assert {member.host.name for member in now.members.all()} == {"other"}
    assert now.etcd_id != before.etcd_id
    allocated = PortLease.objects.values_list("host__name", flat=True)
    assert sorted(allocated) == ["other"] * 6
    report = queries.recovery_report("a")
    assert report.away == ("world",)
    assert len(report.left) == 3
    assert "keys: 5, revision 6" in report.saved


def test_stale_members_are_removed_when_their_host_returns(away, finish):
    recover(finish)
    assert len(away.things()["instances"]) == 3
    make_reachable(away)
    assert away.things()["instances"] == []
    assert len(away.things()["volumes"]) == 3, "their data is kept"
    assert queries.recovery_report("a").away == ()
    assert queries.cluster_page("a").verdict.state == "healthy"


def test_stale_members_are_kept_while_repair_is_paused(away, finish):
    recover(finish)
    Cluster.objects.update(hands_off=True)
    make_reachable(away)
    assert len(away.things()["instances"]) == 3
    assert queries.recovery_report("a").hands_off


def test_two_hosts_with_the_same_engine_lose_no_member(away, other_world, finish):
    """The old host's address was edited and now points to the new host's engine."""
    recover(finish)
    Host.objects.filter(name="world").update(address=other_world.socket)
    before = other_world.things()
    sweep.check_hosts()
    assert other_world.things() == before


def test_expired_old_data_is_removed_once_its_host_returns(away, finish, saving_works):
    recover(finish)
    old = Cluster.objects.get().old_data
    long_ago = [row | {"since": "2020-01-01T00:00:00+00:00"} for row in old]
    Cluster.objects.update(old_data=long_ago)
    sweep.check_clusters()
    assert not Operation.objects.filter(kind="clean_up").exists()
    make_reachable(away)
    assert finish(Operation.objects.get(kind="clean_up")).state == "succeeded"
    assert not any(away.things().values())


def test_failed_recovery_leaves_nothing_on_the_new_host(away, other_world, finish):
    before = other_world.things()
    for name in ("a-etcd2", "a-etcd3"):
        other_world.die_on_start(name, ["panic: no"], times=1)
    operation = actions.recover_cluster(
        ACTOR, "a", confirm="a", accept=("from_snapshot", MAY_SERVE)
    )
    assert finish(operation).state == "failed"
    assert other_world.things()["instances"] == before["instances"]
    assert other_world.things()["volumes"] == before["volumes"]
    assert other_world.things()["networks"] == before["networks"]
    cluster = Cluster.objects.get()
    assert {member.host.name for member in cluster.members.all()} == {"world"}
    assert set(PortLease.objects.values_list("host__name", flat=True)) == {"world"}
    make_reachable(away)
    assert queries.cluster_page("a").verdict.state == "healthy"


def test_delete_does_not_wait_for_a_lost_host(away, finish, delete, monkeypatch):
    monkeypatch.setattr("clusters.engine.steps.lost_hosts.HOST_WAIT_SECONDS", 0.0)
    recover(finish)
    assert finish(delete()).state == "succeeded"


def test_removed_host_does_not_block_clean_up_or_delete(away, finish, delete):
    recover(finish)
    Host.objects.get(name="world").delete()
    old = Cluster.objects.get().old_data
    long_ago = [row | {"since": "2020-01-01T00:00:00+00:00"} for row in old[:1]]
    Cluster.objects.update(old_data=[*long_ago, *old[1:]])
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="clean_up")).state == "succeeded"
    assert len(Cluster.objects.get().old_data) == 2
    assert finish(delete()).state == "succeeded"


def test_ports_taken_on_the_new_host_are_replaced(away, other_world, finish):
    driver = MemoryDriver(other_world.socket)
    port = Cluster.objects.get().members.first().client_port
    other_world.take_port(port)
    assert driver.busy_ports("127.0.0.1", [port])
    recover(finish)
    assert port not in PortLease.objects.values_list("port", flat=True)
    assert queries.cluster_page("a").verdict.state == "healthy"


def test_hosts_are_rejected_if_no_member_moves(cluster, world, other):
    for name in ("etcd1", "etcd2"):
        world.remove(f"a-{name}")
        world.remove(f"a-{name}-data")
    sweep.check_clusters()
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(
            ACTOR, "a", confirm="a", hosts=("other",), accept=[MAY_SERVE]
        )
    (problem,) = refusal.value.problems
    assert (problem.field, problem.code) == ("hosts", "nobody_moves")


HOSTS = ("one", "two", "three")


@pytest.fixture
def spread(world, tmp_path, transactional_db, finish):
    """Create three members on three hosts, each a symlink to the same fake engine.

    Losing a host removes its symlink and its member.
    """
    for name in (*HOSTS, "four"):
        socket_link = tmp_path / name
        socket_link.symlink_to(world.socket)
        host = Host.objects.create(name=name, kind="memory", address=str(socket_link))
        full_check.observe_host(host)
    world.add_network("overlay")
    request = ClusterRequest(name="a", hosts=HOSTS, network="overlay")
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    write_keys(world, "a", 5)
    sweep.check_clusters()
    return tmp_path


def lose_machines(world, socket_folder, *names):
    for name in names:
        member = f"a-etcd{HOSTS.index(name) + 1}"
        world.remove(member)
        world.remove(f"{member}-data")
        (socket_folder / name).unlink()
    sweep.check_hosts()
    sweep.check_clusters()


def test_one_surviving_host_of_three_is_enough(spread, world, finish):
    before = get_revision("a")
    lose_machines(world, spread, "two", "three")
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.next_act.offer) == ("no_quorum", "hosts")
    found = queries.preview_recovery("a")
    assert [member.goes_to for member in found.members] == ["", "one", "one"]
    assert found.away == ("two", "three")
    assert found.lone_host == "one"
    assert found.lost.startswith("Includes all writes up to")
    recover(finish, accept=())
    assert get_revision("a") == before
    assert queries.cluster_page("a").verdict.state == "healthy"
    (saved,) = Snapshot.objects.filter(deleted_at=None)
    assert saved.manifest["member"] == "etcd1"
    assert list(PortLease.objects.values_list("host__name", flat=True)) == ["one"] * 6
    report = queries.recovery_report("a")
    assert report.moved == (("etcd2", "two", "one"), ("etcd3", "three", "one"))


def test_user_can_choose_the_new_hosts(spread, world, finish):
    lose_machines(world, spread, "two", "three")
    found = queries.preview_recovery("a", ("four", "one"))
    assert [member.goes_to for member in found.members] == ["", "four", "one"]
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ACTOR, "a", confirm="a", hosts=("two", "nowhere"))
    codes = [problem.code for problem in refusal.value.problems]
    assert codes == ["engine_unreachable", "host_unknown", MAY_SERVE]
    recover(finish, accept=(), hosts=("four",))
    hosts = Cluster.objects.get().members.values_list("host__name", flat=True)
    assert list(hosts) == ["one", "four", "four"]


def test_host_without_the_member_network_is_rejected(spread, world, other, finish):
    lose_machines(world, spread, "two", "three")
    before = world.things()
    operation = actions.recover_cluster(
        ACTOR, "a", confirm="a", hosts=("other",), accept=[MAY_SERVE]
    )
    done = finish(operation)
    assert (done.state, done.code) == ("rejected", "network_absent")
    assert world.things() == before
    assert not Snapshot.objects.exists()
    assert PortLease.objects.filter(host__name="other").count() == 0
