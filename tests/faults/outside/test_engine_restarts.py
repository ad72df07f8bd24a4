"""A Docker engine that restarts or freezes under clusters and running creates."""

import signal
import time
from unittest import mock

import pytest

from clusters.core.errors import Unavailable
from clusters.drivers.docker import DockerDriver
from clusters.drivers.docker.connection import _BACKOFF_SECONDS, Connection
from tests.faults.outside.hold_points import HoldPoints
from tests.faults.outside.private_engine import NAME, private_engine
from tests.scenarios.conftest import environment
from tests.scenarios.panels import (
    PanelClient,
    engine_client,
    find_containers,
    find_member_processes,
    home_of,
    ports,
    remove_containers,
    unique,
)
from tests.support import dependencies
from tests.support.environment.offline import REPOSITORY
from tests.support.ports import free_port
from tests.up.panels import Panel, until

VERSION = "3.6.17"
IMAGE = f"{REPOSITORY}:v{VERSION}"
# Clusters are checked every 5 s and hosts every 10 s.
CHECK_TIMEOUT = 90.0
# A stopped engine removes its socket; a killed one leaves it.
UNREACHABLE_CODES = ("docker_socket_absent", "docker_not_answering")
SLOW = "responds too slowly"
LOCAL = dependencies.etcd_dir("3.7").name
# A call is given 10 s; the rest is for a busy machine.
ANSWER_SECONDS = 30.0
UNREACHABLE_MESSAGES = ("The Docker socket", "No Docker engine is listening at")
# Per failpoint: the cluster size, and the signal that stops the engine.
HELD = {
    "start_member.before_call": (3, signal.SIGKILL),
    "set_restart_policy.before_call": (1, signal.SIGTERM),
}


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    """The private engine, registered so tests/support/dependencies.py finds it."""
    with (
        pytest.MonkeyPatch.context() as patch,
        private_engine(tmp_path_factory.mktemp("engine")) as engine,
    ):
        patch.setenv(f"ETCDPANEL_TEST_ENGINE_{NAME.upper()}", engine.url)
        patch.setenv(f"ETCDPANEL_TEST_ENGINE_{NAME.upper()}_NETNS", engine.network)
        engine.load(IMAGE)
        yield engine


@pytest.fixture(scope="module")
def own_hold_points(tmp_path_factory):
    folder = tmp_path_factory.mktemp("borders")
    return HoldPoints(folder, *HELD)


@pytest.fixture(scope="module")
def driven(engine, own_hold_points, tmp_path_factory):
    """A panel in the engine's network namespace, which this thread also enters."""
    wanted = environment() | own_hold_points.environment | {"DOCKER_HOST": engine.url}
    home = home_of(tmp_path_factory.mktemp("panel"))
    with dependencies.network_of(NAME):
        panel = Panel(home, free_port(), **wanted)
        try:
            yield PanelClient(panel.start())
        finally:
            panel.end()


@pytest.fixture
def name(engine, driven):
    chosen = unique("e")
    until(lambda: host_of(driven)["usable"], CHECK_TIMEOUT)
    yield chosen
    if engine.process.poll() is not None:
        engine.start()
    status, answer = driven.ask(
        "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    if status == 202:
        driven.ended(answer["operation"])
    remove_containers(chosen, NAME)


@pytest.fixture
def healthy(driven, name):
    """Three members that have formed."""
    driven.succeeded(create(driven, name, 3))
    return name


def create(driven, name, size):
    return driven.create(name, "docker", version=VERSION, size=size, **ports(size))


def container_starts(name):
    """Return each container's ID and start time."""
    client = engine_client(NAME)
    found = find_containers(client, name)
    lives = {c.name: (c.id, c.attrs["State"]["StartedAt"]) for c in found}
    client.close()
    return lives


def info():
    """Return the engine's `docker info`."""
    client = engine_client(NAME)
    details = client.info()
    client.close()
    return details


def statuses(driven, name):
    return [member["status"] for member in driven.members(name)]


def is_fully_healthy(driven, name):
    state = driven.get(f"/clusters/{name}/")["verdict"]["state"]
    return state == "healthy" and set(statuses(driven, name)) == {"started"}


def host_of(driven):
    hosts = driven.get("/hosts/")["results"]
    return next(host for host in hosts if host["name"] == "docker")


def is_host_unreachable(driven):
    return (
        host_of(driven)["usable"] is False
        and host_of(driven)["code"] in UNREACHABLE_CODES
    )


def container_ids(name):
    return {container: pk for container, (pk, _) in container_starts(name).items()}


def has_step_message(driven, operation, words):
    """Return whether a step of the unfinished operation has one of the messages."""
    progress = driven.operation(operation)
    assert not progress["finished_at"], progress
    messages = [step["message"] for step in progress["steps"]]
    return any(word in one for word in words for one in messages)


def is_over(driven, operation):
    return driven.operation(operation)["finished_at"]


def seconds_until(condition):
    """Return the seconds until the condition holds."""
    began = time.monotonic()
    until(condition)
    return round(time.monotonic() - began, 1)


def is_repaired(driven, name):
    kinds = [one["kind"] for one in driven.get(f"/clusters/{name}/")["operations"]]
    return kinds == ["repair", "create"] and is_fully_healthy(driven, name)


@pytest.mark.fault("F28")
def test_members_return_with_their_engine_without_recreation(
    engine, driven, healthy, record_property
):
    before, ids = container_starts(healthy), [m["id"] for m in driven.members(healthy)]
    engine.stop()
    until(lambda: is_host_unreachable(driven), CHECK_TIMEOUT)
    until(lambda: statuses(driven, healthy) == ["unreachable"] * 3, CHECK_TIMEOUT)
    engine.start()
    began = time.monotonic()
    until(lambda: is_fully_healthy(driven, healthy), CHECK_TIMEOUT)
    record_property("whole_after", round(time.monotonic() - began, 1))
    done = driven.get(f"/clusters/{healthy}/")["operations"]
    record_property("repairs", [one["state"] for one in done[:-1]])
    assert container_ids(healthy) == {name: pk for name, (pk, _) in before.items()}
    assert [m["id"] for m in driven.members(healthy)] == ids
    until(lambda: host_of(driven)["usable"], CHECK_TIMEOUT)
    assert driven.get(f"/clusters/{healthy}/")["drift"] == []


@pytest.mark.fault("F28")
@pytest.mark.parametrize("hold_point", HELD)
def test_create_resumes_when_its_engine_returns(
    engine, driven, own_hold_points, name, hold_point, record_property
):
    size, how = HELD[hold_point]
    with own_hold_points.held(hold_point) as held:
        operation = create(driven, name, size)
        held.await_worker()
        # The first member may start while the others are still being created.
        until(lambda: len(container_ids(name)) == size)
        before = container_ids(name)
        engine.stop(how)
        held.let_go()
    until(lambda: has_step_message(driven, operation, UNREACHABLE_MESSAGES))
    engine.start()
    began = time.monotonic()
    progress = driven.succeeded(operation)
    until(lambda: is_fully_healthy(driven, name), CHECK_TIMEOUT)
    record_property("whole_after", round(time.monotonic() - began, 1))
    assert len(before) == size
    assert container_ids(name) == before
    numbers = [event["number"] for event in driven.events(operation)]
    assert numbers == list(range(1, progress["last_event"] + 1))


@pytest.mark.fault("F29")
def test_members_keep_serving_with_live_restore(engine, driven, name):
    with engine.restoring_live():
        until(lambda: host_of(driven)["usable"], CHECK_TIMEOUT)
        driven.succeeded(create(driven, name, 1))
        before = container_starts(name)
        engine.stop()
        until(lambda: is_host_unreachable(driven), CHECK_TIMEOUT)
        driven.await_check(name)
        until(lambda: is_fully_healthy(driven, name), CHECK_TIMEOUT)
        engine.start()
        until(lambda: host_of(driven)["usable"], CHECK_TIMEOUT)
        until(lambda: is_fully_healthy(driven, name), CHECK_TIMEOUT)
        assert container_starts(name) == before
        (only,) = driven.get(f"/clusters/{name}/")["operations"]
        assert only["kind"] == "create"
        driven.succeeded(driven.delete(name))


@pytest.fixture
def neighbour(driven):
    """A cluster of processes beside those of the engine."""
    chosen = unique("n")
    yield chosen
    driven.ended(driven.delete(chosen))


@pytest.mark.fault("F30")
def test_frozen_engine_does_not_block_other_hosts(
    engine, driven, own_hold_points, healthy, neighbour, time_limits
):
    late, before = f"{healthy}-b", container_starts(healthy)
    with own_hold_points.held("start_member.before_call") as held:
        operation = create(driven, late, 1)
        held.await_worker()
        with engine.frozen():
            held.let_go()
            with time_limits.measure("said_after", limit=ANSWER_SECONDS):
                until(lambda: has_step_message(driven, operation, [SLOW]))
            began = time.monotonic()
            driven.succeeded(driven.create(neighbour, "local", version=LOCAL))
            time_limits.record("local_created_in", time.monotonic() - began)
            find_member_processes(driven.panel)[0].kill()
            took = seconds_until(lambda: is_repaired(driven, neighbour))
            time_limits.record("local_repaired_in", took)
            until(lambda: is_host_unreachable(driven), CHECK_TIMEOUT)
            assert engine.url in host_of(driven)["reason"]
            assert SLOW in host_of(driven)["reason"]
            until(lambda: is_fully_healthy(driven, healthy), CHECK_TIMEOUT)
    time_limits.record(
        "went_on_after", seconds_until(lambda: is_over(driven, operation))
    )
    driven.succeeded(operation)
    until(lambda: is_fully_healthy(driven, late), CHECK_TIMEOUT)
    assert container_starts(healthy).items() >= before.items()
    assert len(container_ids(late)) == 1
    driven.succeeded(driven.delete(late))


@pytest.mark.fault("F30")
def test_calls_to_a_frozen_engine_fail_fast_after_a_timeout(engine, record_property):
    driver = DockerDriver(engine.url, answer_seconds=4.0, repository=REPOSITORY)
    try:
        driver.subnets()
        with engine.frozen():
            first = refused_after(driver)
            began = time.monotonic()
            second = refused_after(driver)
            connect = Connection._current_or_diagnose
            with mock.patch.object(
                Connection, connect.__name__, autospec=True, side_effect=connect
            ) as attempts:
                more = [refused_after(driver) for _ in range(20)]
            backoffs = (time.monotonic() - began) / _BACKOFF_SECONDS
        record_property("waited", [first, second, round(sum(more), 1)])
        assert first >= 4.0
        assert min(second, *more) >= 0, "every call fails"
        assert attempts.call_count <= backoffs, "for a while it is not asked at all"
        record_property(
            "asked_again_after", seconds_until(lambda: refused_after(driver) < 0)
        )
    finally:
        driver.close()


def refused_after(driver):
    """Return the seconds until the call failed, or -1 if it succeeded."""
    began = time.monotonic()
    try:
        driver.subnets()
    except Unavailable:
        return round(time.monotonic() - began, 2)
    return -1.0


@pytest.mark.fault("F40")
def test_different_engine_at_the_same_address_is_left_alone(engine, driven, name):
    driven.succeeded(create(driven, name, 1))
    before, known = container_starts(name), info()["ID"]
    with engine.replaced():
        assert info()["ID"] != known
        until(lambda: host_of(driven)["code"] == "engine_changed", CHECK_TIMEOUT)
        assert host_of(driven)["usable"] is False
        assert host_of(driven)["reason"]
        assert host_of(driven)["cure"]
        driven.await_check(name)
        assert statuses(driven, name) == ["unreachable"], "it is not lost"
        body = {"name": f"{name}-b", "size": 1, "hosts": ["docker"], **ports(1)}
        status, error = driven.ask("POST", "/clusters/", body)
        assert (status, error["code"]) == (400, "engine_changed")
        assert info()["Containers"] == 0
        (only,) = driven.get(f"/clusters/{name}/")["operations"]
        assert only["kind"] == "create"
    until(lambda: is_fully_healthy(driven, name), CHECK_TIMEOUT)
    assert container_ids(name) == {
        container: pk for container, (pk, _) in before.items()
    }
