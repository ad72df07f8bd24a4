"""`recover_cluster`: reports which members move and the result."""

import pytest

from clusters.engine import sweep
from clusters.etcd.fake_client import call_fake
from clusters.models import Host, Member, Operation, Snapshot
from tests.drivers.world import World
from tests.engine.backups.test_restore import lose_members, write_keys


@pytest.fixture
def away(create, worker, manage, world, settings, tmp_path):
    """Make the cluster's only host unreachable and add a second host."""
    settings.PANEL_HOME = tmp_path / "home"
    assert create("--wait").code == 0
    assert manage("snapshot_cluster", "a", "--wait").code == 0
    with World(tmp_path / "w") as other:
        Host.objects.create(name="other", kind="memory", address=other.socket)
        world.stop_engine()
        sweep.check_hosts()
        sweep.check_clusters()
        yield


WARNINGS = {
    "superseded_may_serve": (
        "Unless the members on world are off, clients can write to two clusters. The "
        "panel warns of them until it has disabled them, or you remove their hosts."
    ),
    "empties_cluster": "This data has no keys, so a would be empty.",
}


def test_recovery_moves_to_another_host_once_accepted(away, manage):
    refused = manage("recover_cluster", "a", "--confirm", "a", "--wait")
    assert refused.code == 2
    assert "world is unreachable: etcd1 moves to other." in refused.out
    assert "Recovery would use the newest snapshot" in refused.err
    accept = ("--accept", "from_snapshot")
    warned = manage("recover_cluster", "a", "--confirm", "a", "--wait", *accept)
    assert warned.code == 2
    for code, text in WARNINGS.items():
        assert text in warned.err
        accept += ("--accept", code)
    done = manage("recover_cluster", "a", "--confirm", "a", "--wait", *accept)
    assert (done.code, done.err) == (0, "")
    assert "a is serving again." in done.out
    assert "All members now serve the snapshot of " in done.out
    assert (
        "world is unreachable. Its old members will be stopped when it returns."
        in done.out
    )


def test_dry_run_prints_the_plan_and_changes_nothing(away, manage):
    shown = manage("recover_cluster", "a", "--dry-run")
    assert (shown.code, shown.err) == (0, "")
    for code, text in WARNINGS.items():
        assert f"{code}: {text}\n  To accept this, add: --accept {code}" in shown.out
    assert "world is unreachable: etcd1 moves to other." in shown.out
    assert shown.out.startswith("The current number of keys is unknown; 0 afterwards.")
    assert "The old members on world may still form a quorum" in shown.out
    assert "from_snapshot: " in shown.out
    assert str(Snapshot.objects.get().pk)[:8] in shown.out
    assert "Old data is kept for 7 days." in shown.out
    refused = manage("recover_cluster", "a", "--dry-run", "--json", "--hosts", "no")
    assert refused.code == 2
    errors = [one for one in refused.json()["problems"] if not one["can_accept"]]
    assert [error["code"] for error in errors] == ["host_unknown"]
    assert not Operation.objects.filter(kind="recover").exists()


def test_unknown_host_is_rejected(away, manage):
    done = manage("recover_cluster", "a", "--confirm", "a", "--hosts", "nowhere")
    assert done.code == 2
    assert "hosts: There is no host named nowhere." in done.err


@pytest.mark.parametrize("state", ["stopped", "down"])
def test_preview_says_since_when_the_survivor_missed_writes(
    create, worker, manage, world, state
):
    assert create("--wait").code == 0
    if state == "stopped":
        assert manage("stop_member", "a", "etcd3", "--wait").code == 0
    else:
        assert manage("change_cluster", "a", "--repair", "off").code == 0
        instance = Member.objects.get(name="etcd3").observation.facts["instance"]
        call_fake(world.socket, "stop_instance", instance)
    write_keys(world, "a", 5)
    sweep.check_clusters()
    lose_members(world, "etcd1", "etcd2")
    survivor = Member.objects.get(name="etcd3")
    since = survivor.stopped_at or survivor.observation.since
    refused = manage("recover_cluster", "a", "--confirm", "b")
    assert refused.code == 2
    assert f"etcd3 has been {state} since {since:%Y-%m-%d %H:%M:%S} UTC" in refused.out
    assert "All later writes will be lost" in refused.out


def test_healthy_cluster_needs_no_recovery(create, worker, manage):
    assert create("--wait").code == 0
    refused = manage("recover_cluster", "a", "--confirm", "a")
    assert (refused.code, refused.out) == (2, "")
    assert refused.err == "name: a has a quorum, so it needs no recovery.\n"
