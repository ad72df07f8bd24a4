"""A host that hangs delays nothing on the other hosts."""

from threading import Thread

from clusters.engine import sweep
from clusters.engine.hosts.inventory import Inventory
from clusters.models import Observation
from tests.engine.backups.test_recovery import other, other_world  # noqa: F401
from tests.up.panels import until


def test_inventory_does_not_wait_for_a_host_without_members(
    cluster,
    other,  # noqa: F811
    other_world,  # noqa: F811
    monkeypatch,
):
    monkeypatch.setattr("clusters.engine.hosts.inventory.OTHER_HOST_SECONDS", 0.1)
    other_world.hang("find_all", 120)
    try:
        inventory = Inventory(cluster)
        until(other_world.hanging)
    finally:
        other_world.let_go()
    assert (list(inventory.hosts), len(inventory.instances)) == (["world"], 3)


def test_hosts_are_checked_while_another_hangs(host, other, other_world):  # noqa: F811
    Observation.objects.all().delete()
    other_world.hang("facts", 120)
    checks = Thread(target=sweep.check_hosts)
    checks.start()
    try:
        until(other_world.hanging)
        until(Observation.objects.filter(host=host).exists)
    finally:
        other_world.let_go()
        checks.join()
