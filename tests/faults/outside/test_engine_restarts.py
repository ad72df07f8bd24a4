"""A Docker engine that is restarted, or stands still, under clusters and creates."""

import signal
import time

import pytest

from clusters.core.errors import Unavailable
from clusters.drivers.docker import DockerDriver
from tests import parts
from tests.faults.outside.borders import Borders
from tests.faults.outside.own_engine import NAME, own_engine
from tests.offline import REPOSITORY
from tests.ports import free_port
from tests.scenarios.conftest import environment
from tests.scenarios.panels import (
    Driven,
    containers_of,
    engine_client,
    etcds_of,
    home_of,
    ports,
    remove_containers,
    unique,
)
from tests.up.panels import Panel, until

VERSION = "3.6.17"
IMAGE = f"{REPOSITORY}:v{VERSION}"
# A look at clusters comes every 5 s, and one at hosts every 10 s.
SEEN_SECONDS = 90.0
# A stopped engine takes its socket away, a killed one leaves it.
AWAY = ("docker_socket_absent", "docker_not_answering")
SLOW = "responds too slowly"
LOCAL = parts.etcd_dir("3.7").name
# A call is given 10 s; the rest is for a busy machine.
ANSWER_SECONDS = 30.0
AWAY_WORDS = ("The Docker socket", "No Docker engine is listening at")
# Where a create of how many members is when its engine goes, and how it goes.
HELD = {
    "start_member.before_call": (3, signal.SIGKILL),
    "set_restart_policy.before_call": (1, signal.SIGTERM),
}
pytestmark = pytest.mark.siblings(one_in=6)


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    """The engine, which tests/parts.py finds as any other."""
    with (
        pytest.MonkeyPatch.context() as patch,
        own_engine(tmp_path_factory.mktemp("engine")) as engine,
    ):
        patch.setenv(f"ETCDPANEL_TEST_ENGINE_{NAME.upper()}", engine.url)
        patch.setenv(f"ETCDPANEL_TEST_ENGINE_{NAME.upper()}_NETNS", engine.network)
        engine.load(IMAGE)
        yield engine


@pytest.fixture(scope="module")
def own_borders(tmp_path_factory):
    folder = tmp_path_factory.mktemp("borders")
    return Borders(folder, *HELD)


@pytest.fixture(scope="module")
def driven(engine, own_borders, tmp_path_factory):
    """A panel in the engine's network; so is this thread, and all that it asks."""
    wanted = environment() | own_borders.environment | {"DOCKER_HOST": engine.url}
    home = home_of(tmp_path_factory.mktemp("panel"))
    with parts.network_of(NAME):
        panel = Panel(home, free_port(), **wanted)
        try:
            yield Driven(panel.start())
        finally:
            panel.end()


@pytest.fixture
def name(engine, driven):
    chosen = unique("e")
    until(lambda: host_of(driven)["usable"], SEEN_SECONDS)
    yield chosen
    if engine.process.poll() is not None:
        engine.start()
    status, answer = driven.ask("DELETE", f"/clusters/{chosen}/?confirm={chosen}")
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


def lives(name):
    """What each container is, and since when it runs."""
    client = engine_client(NAME)
    found = containers_of(client, name)
    lives = {c.name: (c.id, c.attrs["State"]["StartedAt"]) for c in found}
    client.close()
    return lives


def info():
    """What the engine says of itself."""
    client = engine_client(NAME)
    said = client.info()
    client.close()
    return said


def statuses(driven, name):
    return [member["status"] for member in driven.members(name)]


def is_whole(driven, name):
    state = driven.get(f"/clusters/{name}/")["verdict"]["state"]
    return state == "healthy" and set(statuses(driven, name)) == {"started"}


def host_of(driven):
    hosts = driven.get("/hosts/")["results"]
    return next(host for host in hosts if host["name"] == "docker")


def looked_at(driven, name):
    return driven.get(f"/clusters/{name}/")["seen_at"]


def is_away(driven):
    return host_of(driven)["usable"] is False and host_of(driven)["code"] in AWAY


def made(name):
    return {container: pk for container, (pk, _) in lives(name).items()}


def says(driven, operation, words):
    """Whether a step that waits says one of these things."""
    progress = driven.operation(operation)
    assert not progress["finished_at"], progress
    told = [step["message"] for step in progress["steps"]]
    return any(word in one for word in words for one in told)


def is_over(driven, operation):
    return driven.operation(operation)["finished_at"]


def seconds(asks):
    """How long it took until the answer was true."""
    began = time.monotonic()
    until(asks)
    return round(time.monotonic() - began, 1)


def is_repaired(driven, name):
    kinds = [one["kind"] for one in driven.get(f"/clusters/{name}/")["operations"]]
    return kinds == ["repair", "create"] and is_whole(driven, name)


@pytest.mark.fault("F28")
def test_members_come_back_with_their_engine_and_none_is_made_anew(
    engine, driven, healthy, record_property
):
    before, ids = lives(healthy), [m["id"] for m in driven.members(healthy)]
    engine.stop()
    until(lambda: is_away(driven), SEEN_SECONDS)
    until(lambda: statuses(driven, healthy) == ["unreachable"] * 3, SEEN_SECONDS)
    engine.start()
    began = time.monotonic()
    until(lambda: is_whole(driven, healthy), SEEN_SECONDS)
    record_property("whole_after", round(time.monotonic() - began, 1))
    done = driven.get(f"/clusters/{healthy}/")["operations"]
    record_property("repairs", [one["state"] for one in done[:-1]])
    assert made(healthy) == {name: pk for name, (pk, _) in before.items()}
    assert [m["id"] for m in driven.members(healthy)] == ids
    until(lambda: host_of(driven)["usable"], SEEN_SECONDS)
    assert driven.get(f"/clusters/{healthy}/")["drift"] == []


@pytest.mark.fault("F28")
@pytest.mark.parametrize("place", HELD)
def test_a_create_goes_on_when_its_engine_comes_back(
    engine, driven, own_borders, name, place, record_property
):
    size, how = HELD[place]
    with own_borders.held(place) as held:
        operation = create(driven, name, size)
        held.await_worker()
        # The first may start while others are still made.
        until(lambda: len(made(name)) == size)
        before = made(name)
        engine.stop(how)
        held.let_go()
    until(lambda: says(driven, operation, AWAY_WORDS))
    engine.start()
    began = time.monotonic()
    progress = driven.succeeded(operation)
    until(lambda: is_whole(driven, name), SEEN_SECONDS)
    record_property("whole_after", round(time.monotonic() - began, 1))
    assert len(before) == size
    assert made(name) == before
    numbers = [event["number"] for event in driven.events(operation)]
    assert numbers == list(range(1, progress["last_event"] + 1))


@pytest.mark.fault("F29")
def test_members_serve_on_while_an_engine_with_live_restore_is_away(
    engine, driven, name
):
    with engine.restoring_live():
        until(lambda: host_of(driven)["usable"], SEEN_SECONDS)
        driven.succeeded(create(driven, name, 1))
        before = lives(name)
        engine.stop()
        until(lambda: is_away(driven), SEEN_SECONDS)
        seen_at = looked_at(driven, name)
        until(lambda: looked_at(driven, name) > seen_at, SEEN_SECONDS)
        until(lambda: is_whole(driven, name), SEEN_SECONDS)
        engine.start()
        until(lambda: host_of(driven)["usable"], SEEN_SECONDS)
        until(lambda: is_whole(driven, name), SEEN_SECONDS)
        assert lives(name) == before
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
def test_an_engine_that_never_answers_holds_up_nobody_else(
    engine, driven, own_borders, healthy, neighbour, record_property
):
    late, before = f"{healthy}-b", lives(healthy)
    with own_borders.held("start_member.before_call") as held:
        operation = create(driven, late, 1)
        held.await_worker()
        with engine.frozen():
            held.let_go()
            said = seconds(lambda: says(driven, operation, [SLOW]))
            record_property("said_after", said)
            assert said < ANSWER_SECONDS
            began = time.monotonic()
            driven.succeeded(driven.create(neighbour, "local", version=LOCAL))
            record_property("local_created_in", round(time.monotonic() - began, 1))
            etcds_of(driven.panel)[0].kill()
            took = seconds(lambda: is_repaired(driven, neighbour))
            record_property("local_repaired_in", took)
            until(lambda: is_away(driven), SEEN_SECONDS)
            assert engine.url in host_of(driven)["reason"]
            assert SLOW in host_of(driven)["reason"]
            until(lambda: is_whole(driven, healthy), SEEN_SECONDS)
    record_property("went_on_after", seconds(lambda: is_over(driven, operation)))
    driven.succeeded(operation)
    until(lambda: is_whole(driven, late), SEEN_SECONDS)
    assert lives(healthy).items() >= before.items()
    assert len(made(late)) == 1
    driven.succeeded(driven.delete(late))


@pytest.mark.fault("F30")
def test_a_silent_engine_makes_nobody_wait_again_and_again(engine, record_property):
    driver = DockerDriver(engine.url, answer_seconds=4.0, repository=REPOSITORY)
    try:
        driver.subnets()
        with engine.frozen():
            first, second = refused_after(driver), refused_after(driver)
            more = sum(refused_after(driver) for _ in range(20))
        record_property("waited", [first, second, round(more, 1)])
        assert first >= 4.0
        assert more < second, "for a while it is not asked at all"
        record_property("asked_again_after", seconds(lambda: refused_after(driver) < 0))
    finally:
        driver.close()


def refused_after(driver):
    """Seconds until the error; below 0 when there was none."""
    began = time.monotonic()
    try:
        driver.subnets()
    except Unavailable:
        return round(time.monotonic() - began, 2)
    return -1.0


@pytest.mark.fault("F40")
def test_on_another_engine_at_the_same_address_nothing_is_done(engine, driven, name):
    driven.succeeded(create(driven, name, 1))
    before, known = lives(name), info()["ID"]
    with engine.replaced():
        assert info()["ID"] != known
        until(lambda: host_of(driven)["code"] == "engine_changed", SEEN_SECONDS)
        assert host_of(driven)["usable"] is False
        assert host_of(driven)["reason"]
        assert host_of(driven)["cure"]
        seen_at = looked_at(driven, name)
        until(lambda: looked_at(driven, name) > seen_at, SEEN_SECONDS)
        assert statuses(driven, name) == ["unreachable"], "it is not lost"
        body = {"name": f"{name}-b", "size": 1, "hosts": ["docker"], **ports(1)}
        status, refusal = driven.ask("POST", "/clusters/", body)
        assert (status, refusal["code"]) == (400, "engine_changed")
        assert info()["Containers"] == 0
        (only,) = driven.get(f"/clusters/{name}/")["operations"]
        assert only["kind"] == "create"
    until(lambda: is_whole(driven, name), SEEN_SECONDS)
    assert made(name) == {container: pk for container, (pk, _) in before.items()}
