"""A removed member is not mistaken for the later one that has its peer URL."""

import pytest

from clusters import actions
from clusters.engine import sweep, wiring
from clusters.engine.health.outdated_definition import DefinitionGuard
from clusters.models import Cluster, Observation, Operation
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import CODE, back_up, observe_page
from tests.engine.members.test_across_machines import assert_settled

pytestmark = pytest.mark.guarantee


@pytest.fixture
def instances(form_on_machines, change):
    """Restore the database from before etcd4 took over the peer URL of etcd1.

    Return the driver and the ID of each instance.
    """
    form_on_machines(3, 3)
    sweep.check_hosts()
    url = observe_page().members[0].peer_urls
    backup = back_up()
    assert change("remove", "etcd1", accept=["size_even"]).state == "succeeded"
    assert change("add", hosts=("m1",), confirm="a").state == "succeeded"
    added = observe_page().members[2]
    assert (added.name, added.peer_urls) == ("etcd4", url)
    rows = Cluster.objects.get().members.all()
    drivers = {row.name: wiring.driver_for(row.host) for row in rows}
    backup.put_back()
    return [(d, d.find_instance(f"a-{name}").id) for name, d in drivers.items()]


def adopt_while_down(instances):
    for driver, instance in instances:
        driver.stop_instance(instance)
    differences = observe_page().outdated.differences
    actions.adopt_members(ACTOR, "a")
    return differences


def start(instances):
    for driver, instance in instances:
        driver.start_instance(instance)


def assert_only_real_members():
    assert_settled()
    assert [m.name for m in observe_page().members] == ["etcd2", "etcd3", "etcd4"]


def test_the_removed_member_is_adopted_away(instances):
    assert "etcd1 is no longer a member." in observe_page().outdated.differences
    actions.adopt_members(ACTOR, "a")
    assert_only_real_members()


def test_an_adoption_without_a_member_list_is_completed_later(instances, finish):
    assert "so it keeps etcd1." in " ".join(adopt_while_down(instances))
    observe_page()
    assert sweep.check_clusters() == 1
    assert finish(Operation.objects.get(kind="repair")).code == CODE

    page = observe_page()
    assert (page.verdict.code, page.members[0].label) == (CODE, "removed")
    actions.adopt_members(ACTOR, "a")
    assert_only_real_members()


def test_removing_the_removed_member_evicts_no_other(instances, change, monkeypatch):
    adopt_while_down(instances)
    start(instances)
    observe_page()
    monkeypatch.setattr(Observation, "outdated", lambda _cluster: None)
    monkeypatch.setattr(DefinitionGuard, "check", lambda *_: None)
    assert change("remove", "etcd1").state == "succeeded"
    assert_only_real_members()
