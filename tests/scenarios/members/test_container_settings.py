"""Limits, labels and image of real Docker members change during writes."""

import pytest

from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.panels import (
    engine_client,
    remove_containers,
    unique,
)
from tests.support import dependencies
from tests.support.environment.offline import REPOSITORY
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until

OLD, NEW = (dependencies.etcd_dir(line).name for line in ("3.6", "3.7"))
MIRROR = "127.0.0.1:1/mirror/etcd"
MIB = 1024**2


@pytest.fixture
def driven(embedded):
    return embedded


@pytest.fixture
def engine():
    client = engine_client()
    yield client
    client.close()


@pytest.fixture
def mirrored(engine):
    """Tag the official images under other names; `stable` hides a newer version."""
    names = {f"{MIRROR}:v{OLD}": OLD, f"{MIRROR}:stable": NEW}
    for name, version in names.items():
        engine.images.get(f"{REPOSITORY}:v{version}").tag(name)
    yield
    for name in names:
        engine.images.remove(name)


@pytest.fixture
def name(driven, mirrored):
    chosen = unique("limited")
    driven.succeeded(driven.create(chosen, "docker", version=OLD))
    yield chosen
    submit_and_wait(
        driven, "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    remove_containers(chosen)


def containers(engine, name):
    found = engine.containers.list(all=True, filters={"name": f"{name}-"})
    return [each.attrs for each in found]


def test_limits_labels_and_images_change_while_the_cluster_serves(driven, engine, name):
    address = f"/clusters/{name}/"
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        change_request = {
            "memory": "256m",
            "cpus": "0.5",
            "labels": {"team": "payments"},
        }
        submit_and_wait(
            driven, "PATCH", address, {**change_request, "image": f"{MIRROR}:v{OLD}"}
        )
        made = containers(engine, name)
        body = {"image": f"{MIRROR}:stable", "accept": ["image_release_untold"]}
        status, answer = driven.ask("PATCH", address, body)
        assert status == 202, answer
        done = driven.ended(answer["operation"])
        driven.started(name)
    assert [each["HostConfig"]["Memory"] for each in made] == [256 * MIB] * 3
    assert [each["HostConfig"]["NanoCpus"] for each in made] == [500_000_000] * 3
    assert [each["Config"]["Labels"]["team"] for each in made] == ["payments"] * 3
    assert (done["state"], done["code"]) == ("failed", "image_version_differs")
    until(lambda: not driven.get(address)["drift"])  # cleared by the next health check
    page, rows = driven.get(address), driven.members(name)
    assert {name: page[name] for name in change_request} == change_request
    assert page["image"] == f"{MIRROR}:v{OLD}"
    assert {row["version"] for row in rows} == {OLD}
    assert not writes.missing(endpoints(driven, name)[0])
