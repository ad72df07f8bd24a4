"""`recover_cluster`: reports which members move and the result."""

import pytest

from clusters.engine import sweep
from clusters.models import Host
from tests.drivers.world import World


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


def test_recovery_moves_to_another_host_once_accepted(away, manage):
    refused = manage("recover_cluster", "a", "--confirm", "a", "--wait")
    assert refused.code == 2
    assert "world is unreachable: etcd1 moves to other." in refused.out
    assert "Recovery would use the newest snapshot" in refused.err
    accept = ("--accept", "from_snapshot")
    done = manage("recover_cluster", "a", "--confirm", "a", "--wait", *accept)
    assert (done.code, done.err) == (0, "")
    assert "a is serving again." in done.out
    assert "The snapshot of " in done.out
    assert (
        "world is unreachable. Its old members will be stopped when it returns."
        in done.out
    )


def test_unknown_host_is_rejected(away, manage):
    done = manage("recover_cluster", "a", "--confirm", "a", "--hosts", "nowhere")
    assert done.code == 2
    assert "hosts: There is no host named nowhere." in done.err
