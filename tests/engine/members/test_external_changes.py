"""External changes to a cluster during a rolling upgrade."""

import pytest

from clusters import actions, queries
from clusters.engine import wiring
from clusters.models import Cluster, Host, Operation
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.operations.test_pause import (
    NEW,
    OLD,
    begin,
    member_versions,
    observe_cluster,
    pause_at,
    run_until_paused,
)

__all__ = ["begin", "pause_at"]


@pytest.fixture
def halfway(arrange, begin, pause_at):
    """Return an upgrade paused after etcd2; etcd3 and the leader etcd1 are still
    old.
    """

    def make():
        pause_at("stop_member etcd2")
        assert run_until_paused(begin()).paused_at

    arrange("halfway", make)
    assert member_versions() == [OLD, NEW, OLD]
    return Operation.objects.get(kind="upgrade")


def resume(operation):
    actions.resume_operation(ACTOR, operation.pk)
    return run_until_paused(operation).state


def test_upgrade_continues_after_a_leader_change(halfway):
    rows = {member.name: member for member in queries.cluster_page("a").members}
    spec = Cluster.objects.get().to_spec()
    calls = wiring.build_backends(spec).etcd(spec).membership("etcd1")
    calls.move_leader(int(rows["etcd3"].id, 16))
    observe_cluster()
    assert queries.cluster_page("a").members[2].is_leader
    assert resume(halfway) == "succeeded"
    assert member_versions() == [NEW] * 3
    assert_healthy(3)


def test_upgrade_continues_after_an_alarm(halfway, world):
    world.raise_alarm("a-etcd1", 1)
    assert resume(halfway) == "succeeded"
    assert member_versions() == [NEW] * 3


def test_upgrade_continues_after_a_member_restart(halfway, world):
    world.crash("a-etcd2")
    driver = wiring.driver_for(Host.objects.get())
    driver.start_instance(driver.find_instance("a-etcd2").id)
    assert resume(halfway) == "succeeded"
    assert_healthy(3)


@pytest.mark.parametrize("then", [NEW, OLD])
def test_mixed_versions_can_be_upgraded_or_reverted(halfway, change, then):
    """This works regardless of how the operation that mixed the versions ended."""
    rows = Operation.objects.filter(pk=halfway.pk)
    rows.update(state="errored", paused_at=None)
    observe_cluster()
    assert change("upgrade", version=then).state == "succeeded"
    assert member_versions() == [then] * 3
    assert Cluster.objects.get().version == then
    assert_healthy(3)
