"""Interrupted image pulls, and registries that reject them."""

import os
import signal

import pytest

from tests.drivers.docker.registries import (
    failing_registry,
    publish_image,
    real_registry,
)
from tests.drivers.docker_world import docker_world
from tests.faults.outside.docker_resources import engine, resources_of
from tests.scenarios.panels import ports
from tests.scenarios.throttled_proxy import run_throttled_proxy
from tests.up.panels import until

VERSION = "3.6.17"
MEGABYTES = 8
RATE = 2_000_000  # so that the layer takes four seconds
ERROR_CODES = {"denied": "pull_denied", "limited": "pull_rate_limited"}


@pytest.fixture
def line(tmp_path):
    """A throttled connection to a real registry, the only source of the image."""
    with docker_world("old") as world, real_registry(tmp_path) as registry:
        publish_image(world, registry, MEGABYTES)
        with run_throttled_proxy(registry, RATE) as line:
            world.images.add(f"{line.repository}:v{VERSION}")
            yield line


def create(driven, name, image):
    wanted = {"version": VERSION, "image": image, "size": 1, **ports(1)}
    return driven.create(name, "docker", **wanted)


def pulled(driven, operation):
    """Return the bytes that the pull step has downloaded so far."""
    steps = driven.operation(operation)["steps"]
    return sum(s["progress"].get("current", 0) for s in steps if s["kind"] == PULL)


PULL = "pull_image"


@pytest.mark.fault("F2")
def test_pull_resumes_after_its_worker_is_killed(outside, name, line, record_property):
    reference = f"{line.repository}:v{VERSION}"
    operation = create(outside, name, reference)
    until(lambda: pulled(outside, operation) > 0)
    os.killpg(outside.panel.pids()["worker"], signal.SIGKILL)
    progress = outside.succeeded(operation)
    with engine() as client:
        (image,) = client.images.list(line.repository)
        (digest,) = image.attrs["RepoDigests"]
        (member,) = client.containers.list(filters={"name": f"{name}-etcd1"})
        assert member.attrs["Config"]["Image"] == digest
    assert image.tags == [reference]
    assert [s["kind"] for s in progress["steps"]].count(PULL) == 1
    numbers = [event["number"] for event in outside.events(operation)]
    assert numbers == list(range(1, progress["last_event"] + 1))
    outside.succeeded(outside.delete(name))


@pytest.mark.fault("F33")
@pytest.mark.parametrize("mode", ERROR_CODES)
def test_registry_error_fails_the_create_and_leaves_nothing(outside, name, mode):
    with failing_registry(mode) as registry:
        progress = outside.ended(create(outside, name, registry.reference))
        reference, request_count = registry.reference, len(registry.asked)
    assert (progress["state"], progress["code"]) == ("failed", ERROR_CODES[mode])
    assert reference in progress["explanation"]
    assert progress["advice"]
    assert request_count < 10, "it is not asked again and again"
    assert resources_of(name) == {}
    assert outside.ask("GET", f"/clusters/{name}/")[0] == 404
