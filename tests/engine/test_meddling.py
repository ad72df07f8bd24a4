"""What others do to a cluster while its members get another release in turn."""

import pytest

from clusters import actions, queries
from clusters.engine import wiring
from clusters.models import Cluster, Host, Operation
from tests.engine.changing import is_well
from tests.engine.conftest import ASKER
from tests.engine.test_pausing import NEW, OLD, begin, look, pause_at, releases, rest

__all__ = ["begin", "pause_at"]


@pytest.fixture
def halfway(arrange, begin, pause_at):
    """etcd2 has the new release, etcd3 and the leader etcd1 have not."""

    def make():
        pause_at("stop_member etcd2")
        assert rest(begin()).paused_at

    arrange("halfway", make)
    assert releases() == [OLD, NEW, OLD]
    return Operation.objects.get(kind="upgrade")


def goes_on(operation):
    actions.resume_operation(ASKER, operation.pk)
    return rest(operation).state


def test_the_leader_has_changed(halfway):
    rows = {member.name: member for member in queries.cluster_page("a").members}
    spec = Cluster.objects.get().to_spec()
    calls = wiring.build_backends(spec).etcd(spec).membership("etcd1")
    calls.move_leader(int(rows["etcd3"].id, 16))
    look()
    assert queries.cluster_page("a").members[2].is_leader
    assert goes_on(halfway) == "succeeded"
    assert releases() == [NEW] * 3
    is_well(3)


def test_an_alarm_was_raised(halfway, world):
    world.raise_alarm("a-etcd1", 1)
    assert goes_on(halfway) == "succeeded"
    assert releases() == [NEW] * 3


def test_somebody_has_restarted_a_member(halfway, world):
    world.crash("a-etcd2")
    driver = wiring.driver_for(Host.objects.get())
    driver.start_instance(driver.find_instance("a-etcd2").id)
    assert goes_on(halfway) == "succeeded"
    is_well(3)


@pytest.mark.parametrize("then", [NEW, OLD])
def test_members_of_two_releases_are_led_on_or_back(halfway, change, then):
    """Whatever became of who has led them there."""
    rows = Operation.objects.filter(pk=halfway.pk)
    rows.update(state="errored", paused_at=None)
    look()
    assert change("upgrade", version=then).state == "succeeded"
    assert releases() == [then] * 3
    assert Cluster.objects.get().version == then
    is_well(3)
