"""The panel's processes outlive an outage of Redis or PostgreSQL, and report it."""

from contextlib import contextmanager

import pytest
import redis

from tests.faults.panel.breakable_panel import TIMEOUT, breakable
from tests.faults.panel.conftest import HELD
from tests.faults.panel.private_servers import own_postgres, own_redis
from tests.ports import free_port
from tests.scenarios.panels import unique
from tests.up.panels import until


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with own_redis(tmp_path_factory.mktemp("redis")) as server:
        server.start()
        yield server


@pytest.fixture(scope="module")
def database():
    with own_postgres() as server:
        yield server


@pytest.fixture(scope="module")
def panel(tmp_path_factory, broker, database):
    folder = tmp_path_factory.mktemp("outages")
    with breakable(
        folder, f"{HELD}=hang", database=database.url, broker=broker.url
    ) as panel:
        yield panel


@contextmanager
def stopped(server):
    server.stop()
    try:
        yield
    finally:
        server.start()


@contextmanager
def read_only(broker):
    """Make Redis a replica, as a failover does. It then refuses every write."""
    with redis.Redis.from_url(broker.url) as client:
        client.replicaof("127.0.0.1", free_port())
        try:
            yield
        finally:
            client.replicaof("NO", "ONE")


def await_periodic_task(broker):
    """Wait until a new message of the scheduler has been taken by a worker."""
    with redis.Redis.from_url(broker.url, socket_timeout=TIMEOUT) as client:
        client.delete("sweep")
        with client.monitor() as monitor:
            commands = (each["command"] for each in monitor.listen())
            until(lambda: is_taken_sweep(next(commands)), TIMEOUT, max_interval=0.001)


def is_taken_sweep(command):
    return command.startswith("HSET unacked") and "clusters.tasks.sweep" in command


@contextmanager
def held_operation(panel, broker):
    """Yield a create that hangs in a task; it must succeed with the same processes."""
    await_periodic_task(broker)
    pids, name = panel.panel.pids(), unique("r")
    panel.break_at(HELD)
    operation = panel.begin(name)
    panel.hold_at(HELD, operation)
    yield operation
    panel.succeeded(operation)
    panel.assert_ran_once(operation, name, 1)
    await_periodic_task(broker)
    assert panel.panel.pids() == pids, "the launcher had to restart a process"
    panel.remove(name)


@pytest.mark.fault("F19")
def test_no_process_ends_when_redis_restarts_during_an_operation(panel, broker):
    with held_operation(panel, broker):
        with stopped(broker):
            pass
        await_periodic_task(broker)
        panel.let_go(HELD)


@pytest.mark.fault("F19")
@pytest.mark.parametrize("fault", [stopped, read_only])
def test_no_process_ends_when_an_operation_finishes_without_redis(panel, broker, fault):
    with held_operation(panel, broker) as operation, fault(broker):
        panel.let_go(HELD)
        panel.succeeded(operation)


@pytest.mark.fault("F22")
def test_no_process_ends_when_postgres_and_redis_restart_together(
    panel, broker, database
):
    with held_operation(panel, broker), stopped(database), stopped(broker):
        panel.let_go(HELD)
