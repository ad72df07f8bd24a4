"""Manual changes are reported as drift and not reverted."""

from clusters import queries
from clusters.engine import sweep, wiring


def test_untouched_cluster_has_no_drift(create, finish):
    finish(create())
    sweep.check_clusters()
    assert queries.cluster_page("a").drift == ()


def test_disconnected_container_is_reported(create, finish, host, world):
    finish(create())
    driver = wiring.driver_for(host)
    (network,) = world.things()["networks"]
    driver.disconnect_instance(network, driver.find_instance("a-etcd1").id)
    sweep.check_clusters()
    (line,) = queries.cluster_page("a").drift
    assert line.startswith("connect etcd1: it is not on the network a-net")
