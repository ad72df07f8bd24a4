"""Operations continue and requests return promptly when the broker fails.

The broker dies, with or without its data, or never starts.
"""

import shutil
import time

import psutil
import pytest
import redis

from tests.faults.panel.breakable_panel import TIMEOUT, breakable
from tests.faults.panel.conftest import HELD
from tests.faults.panel.injection import frozen, frozen_without_locks, kill_group_of
from tests.faults.panel.private_servers import own_redis
from tests.scenarios.panels import unique
from tests.up.panels import alive, until

# An idle machine responds in 0.1 s, and a request waits at most 0.3 s for the broker.
MAX_RESPONSE_SECONDS = 5.0
MANY = 8


@pytest.fixture(scope="module")
def redis_server(tmp_path_factory):
    with own_redis(tmp_path_factory.mktemp("redis")) as server:
        yield server


@pytest.fixture(scope="module")
def without_broker(tmp_path_factory, redis_server):
    """A panel started while its broker is down."""
    folder = tmp_path_factory.mktemp("without")
    with breakable(folder, f"{HELD}=hang", broker=redis_server.url) as panel:
        yield panel


@pytest.fixture
def panel(without_broker, redis_server):
    yield without_broker
    without_broker.heal()


def occupy_pool(panel):
    """Block both pool processes in a create; return {name: operation ID}."""
    held = {}
    with frozen_without_locks(panel, *panel.substitutes()):  # from an earlier test
        for number in range(2):
            name = unique(f"r{number}")
            panel.break_at(HELD)
            held[name] = panel.begin(name)
            panel.hold_at(HELD, held[name])
    return held


def check_all_done(panel, operations):
    for name, operation in operations.items():
        panel.succeeded(operation)
        panel.assert_ran_once(operation, name, 1)
    for name in operations:
        panel.remove(name)


def kill_broker(panel, *, with_its_file):
    broker = panel.panel.pids()["broker"]
    kill_group_of(broker)
    until(lambda: not alive(broker))
    if with_its_file:
        shutil.rmtree(panel.panel.home.broker / "appendonlydir")


@pytest.mark.fault("F19")
@pytest.mark.parametrize("with_its_file", [False, True])
def test_a_killed_broker_loses_no_operation(embedded, with_its_file, time_limits):
    panel = embedded
    running = occupy_pool(panel)
    queued = {name: panel.begin(name) for name in (unique("q1"), unique("q2"))}
    with frozen(panel.panel.process.pid):  # the launcher would restart it
        kill_broker(panel, with_its_file=with_its_file)
        late = unique("q3")
        queued[late], seconds = panel.begin_timed(late)
    time_limits.record("asked_without", seconds, limit=MAX_RESPONSE_SECONDS)
    assert_all_continue(panel, running, queued)


def assert_all_continue(panel, running, queued):
    panel.let_go(HELD)
    check_all_done(panel, running | queued)
    for operation in running.values():
        panel.assert_not_taken_over(operation, HELD)


@pytest.mark.fault("F20")
def test_operations_complete_without_a_broker(panel, record_property, time_limits):
    web = psutil.Process(panel.panel.pids()["web"])
    threads, times, operations = web.num_threads(), [], {}
    for number in range(MANY):
        name = unique(f"n{number}")
        operations[name], seconds = panel.begin_timed(name)
        times.append(seconds)
    submitted_at = time.monotonic()
    time_limits.record("slowest_answer", max(times), limit=MAX_RESPONSE_SECONDS)
    for operation in operations.values():
        panel.succeeded(operation)
    record_property(f"{MANY}_done_after", round(time.monotonic() - submitted_at, 1))
    record_property("threads_more", web.num_threads() - threads)
    until(lambda: web.num_threads() - threads < MANY)
    check_all_done(panel, operations)


@pytest.mark.fault("F20")
def test_late_broker_is_used_and_nothing_runs_twice(
    panel, redis_server, record_property
):
    names = [unique(f"o{number}") for number in range(4)]
    operations = {name: panel.begin(name) for name in names[:2]}
    redis_server.start()
    began = time.monotonic()
    operations |= {name: panel.begin(name) for name in names[2:]}
    for operation in operations.values():
        panel.succeeded(operation)
    record_property("done_after", round(time.monotonic() - began, 1))
    check_all_done(panel, operations)
    until(lambda: is_listened_to(redis_server), TIMEOUT)
    record_property("listened_to_after", round(time.monotonic() - began, 1))


def is_listened_to(server):
    """Return whether a worker is waiting there for messages."""
    with redis.Redis.from_url(server.url) as connection:
        return any(client["cmd"] == "brpop" for client in connection.client_list())


@pytest.mark.fault("F19", "F20")
def test_temporary_broker_outage_loses_no_operation(
    panel, redis_server, record_property, time_limits
):
    redis_server.start()
    until(lambda: is_listened_to(redis_server), TIMEOUT)
    running = occupy_pool(panel)
    queued = {name: panel.begin(name) for name in (unique("w1"), unique("w2"))}
    redis_server.kill()
    late = unique("w3")
    queued[late], seconds = panel.begin_timed(late)
    time_limits.record("asked_without", seconds, limit=MAX_RESPONSE_SECONDS)
    # Both pool processes hang, and no task can be enqueued.
    done = time.monotonic()
    for operation in queued.values():
        panel.succeeded(operation)
    record_property("done_without_after", round(time.monotonic() - done, 1))
    redis_server.start()
    assert_all_continue(panel, running, queued)


@pytest.mark.fault("F21")
def test_operation_runs_if_its_message_dies_with_a_worker(either, time_limits):
    panel = either
    name, operation, worker = lose_task_message(panel)
    until(lambda: panel.is_worker_ready(but=worker), TIMEOUT)
    with time_limits.measure("started_after", limit=20):
        until(lambda: panel.rows.operation(operation)["started_at"], TIMEOUT)
    panel.succeeded(operation)
    panel.assert_ran_once(operation, name, 1)
    panel.remove(name)


def lose_task_message(panel):
    """Kill a frozen worker after it has received a create's task message.

    Return the cluster name, the operation ID and the worker's PID.
    """
    for _ in range(20):
        name, pids = unique("e"), panel.panel.pids()
        worker = pids["worker"]
        # Keep others from enqueuing or resuming the operation.
        still = (worker, *panel.substitutes())
        with frozen_without_locks(panel, *still), broker_of(panel) as broker:
            before = pushed(broker)
            operation = panel.begin(name)
            until(lambda before=before, broker=broker: pushed(broker) > before)
            if not is_queued(broker, operation):
                assert not panel.rows.operation(operation)["started_at"]
                kill_group_of(worker)
                return name, operation, worker
        panel.succeeded(operation)  # it was not listening
        panel.remove(name)
    pytest.fail("no message was taken by a frozen worker")


def broker_of(panel):
    home, given = panel.panel.home, panel.panel.environment
    url = given.get("ETCDPANEL_REDIS_URL") or home.broker_url.read_text().strip()
    return redis.Redis.from_url(url)


def pushed(broker):
    """Return how many messages were ever enqueued."""
    return broker.info("commandstats").get("cmdstat_lpush", {}).get("calls", 0)


def is_queued(broker, operation):
    return any(operation.encode() in one for one in broker.lrange("ops", 0, -1))
