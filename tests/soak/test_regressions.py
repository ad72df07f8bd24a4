"""Regression tests for bugs that soak runs found."""

import signal
import subprocess
import sys

from clusters.drivers.process import ProcessDriver
from clusters.engine.health import full_check
from clusters.models import Cluster
from tests.engine.conftest import create, delete, finish, host, shared_world, world
from tests.engine.invariants import check_idle_invariants

__all__ = ["create", "delete", "finish", "host", "shared_world", "world"]

LABELS = {"io.etcdpanel.installation": "x", "io.etcdpanel.cluster": "c1"}
# Kills itself at the first removal.
KILLED_REMOVER = """
import os, shutil, signal, sys
from pathlib import Path
from clusters.drivers.process import ProcessDriver
shutil.rmtree = lambda path, **_: os.kill(os.getpid(), signal.SIGKILL) \
    if "gone" in str(path) and os.path.exists(path) else None
ProcessDriver(Path(sys.argv[1])).remove_volume("c1-etcd1-data")
"""


def test_half_removed_volume_is_deleted_by_the_next_lookup(tmp_path):
    """The repeated step used to find no volume, and left 64 MB behind."""
    driver = ProcessDriver(tmp_path)
    driver.create_volume("c1-etcd1-data", LABELS)
    died = subprocess.run(
        [sys.executable, "-c", KILLED_REMOVER, str(tmp_path)], check=False
    )
    assert died.returncode == -signal.SIGKILL
    volumes = tmp_path / "volumes"
    assert [path.name for path in volumes.iterdir()] == [".gone-c1-etcd1-data"]
    assert driver.find_volume("c1-etcd1-data") is None
    assert list(volumes.iterdir()) == []


def test_a_delete_at_the_last_moment_of_a_create_is_not_lost(
    world, create, finish, delete, monkeypatch
):
    """The delete used to be accepted as a cancel while the create still succeeded."""
    operation = create()
    original_observe = full_check.observe_cluster

    def asked_meanwhile(cluster, reports):
        assert delete().pk == operation.pk
        return original_observe(cluster, reports)

    monkeypatch.setattr(full_check, "observe_cluster", asked_meanwhile)
    assert finish(operation).state == "cancelled"
    assert not Cluster.objects.exists()
    assert not world.things()["volumes"]
    check_idle_invariants(world)
