"""A containerized panel joins the networks of its clusters, and rejoins them."""

import pytest

from clusters import actions, queries
from clusters.core.errors import Unavailable
from clusters.engine import sweep, wiring
from clusters.engine.auth.members import connect_to_serving_member
from clusters.engine.health import full_check
from clusters.engine.monitor.worker_networks import join_missing_networks
from clusters.engine.tls import delivery
from clusters.models import Cluster, Host, Member, TlsDelivery
from tests.engine.conftest import ACTOR
from tests.engine.operations.test_crashes import advance_with_failpoint

LABELS = {"io.etcdpanel.installation": "another", "io.etcdpanel.cluster": "a"}


@pytest.fixture
def cluster(arrange, create, finish, world):
    def make():
        world.put_panel_inside()
        assert finish(create()).state == "succeeded"

    arrange("formed by a panel in a container", make)
    full_check.observe_cluster(Cluster.objects.get())


def health_state():
    return queries.cluster_page("a").verdict.state


def count_joins(world):
    return world.counts().get(("join_network", "a-net"), 0)


def test_recreated_panel_rejoins_the_network(cluster, world):
    world.put_panel_inside()
    sweep.check_clusters()
    assert health_state() == "healthy"
    assert count_joins(world) == 2


def test_worker_in_a_new_container_rejoins_before_probing(create, finish, world):
    world.put_panel_inside()
    operation = create()
    advance_with_failpoint(operation, "join_network.after_record", "kill")
    world.put_panel_inside()
    assert finish(operation).state == "succeeded"
    assert count_joins(world) == 2


def test_a_panel_on_the_network_does_not_join_twice(cluster, world):
    sweep.check_clusters()
    assert count_joins(world) == 1


def test_foreign_network_is_not_joined(cluster, world):
    world.put_panel_inside()
    world.remove("a-net")
    world.add_network("a-net", LABELS)
    sweep.check_clusters()
    assert count_joins(world) == 1


def test_missing_network_is_not_joined(cluster, world):
    world.put_panel_inside()
    world.remove("a-net")
    sweep.check_clusters()
    assert count_joins(world) == 1


def test_another_worker_joins_before_its_first_step(cluster, finish, world):
    sweep.check_clusters()
    world.put_panel_inside()
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    assert count_joins(world) == 2


def test_a_resumed_delete_does_not_join_after_leaving(cluster, finish, world):
    operation = actions.delete_cluster(ACTOR, "a", confirm="a")
    advance_with_failpoint(operation, "leave_network.after_record", "kill")
    assert finish(operation).state == "succeeded"
    assert count_joins(world) == 1


def test_the_periodic_job_joins_once(cluster, world):
    world.put_panel_inside()
    join_missing_networks()
    join_missing_networks()
    assert count_joins(world) == 2


def test_the_periodic_job_stays_out_during_a_delete(cluster, world):
    actions.delete_cluster(ACTOR, "a", confirm="a")
    world.put_panel_inside()
    join_missing_networks()
    assert count_joins(world) == 1


def test_a_request_about_users_joins_if_no_member_answers(cluster, world):
    spec = Cluster.objects.get().to_spec()
    driver = wiring.driver_for(Host.objects.get(name="world"))
    for member in spec.members:
        driver.stop_instance(driver.find_instance(spec.instance(member)).id)
    world.put_panel_inside()
    with pytest.raises(Unavailable):
        connect_to_serving_member(spec)
    assert count_joins(world) == 2


def test_a_certificate_delivery_joins(form, world):
    form(tls=True)
    world.put_panel_inside()
    TlsDelivery.mark_pending(Member.objects.values_list("pk", flat=True))
    delivery.deliver_due()
    assert count_joins(world) == 1
