"""A containerized panel joins the networks of its clusters, and rejoins them."""

import pytest

from clusters import queries
from clusters.engine import sweep
from tests.engine.operations.test_crashes import advance_with_failpoint

LABELS = {"io.etcdpanel.installation": "another", "io.etcdpanel.cluster": "a"}


@pytest.fixture
def cluster(create, finish, world):
    world.put_panel_inside()
    finish(create())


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
