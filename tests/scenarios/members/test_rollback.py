"""A change is rolled back when a member does not start with it."""

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import MAX_MEMORY
from tests.scenarios.panels import (
    engine_client,
    remove_containers,
    unique,
)
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until

OLD, NEW = (dependencies.etcd_dir(line).name for line in ("3.6", "3.7"))
# At startup, etcd reserves as much memory as its quota.
WRONG_QUOTA = 2 * MAX_MEMORY


@pytest.fixture
def driven(discovery_panel):
    return discovery_panel.driven


@pytest.fixture
def begin(driven):
    """Return a function that creates a three-member cluster and returns its name."""
    name = unique("back")

    def create(host):
        driven.succeeded(driven.create(name, host, version=OLD))
        return name

    yield create
    submit_and_wait(
        driven, "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=false"
    )
    remove_containers(name)


@pytest.fixture
def no_etcd():
    """Yield an image that is tagged as etcd but does not contain it."""
    client, name = engine_client(), "127.0.0.1:1/wrong/etcd"
    others = [i for i in client.images.list() if i.tags and "etcd" not in i.tags[0]]
    others[0].tag(name, f"v{NEW}")
    yield f"{name}:v{NEW}"
    client.images.remove(f"{name}:v{NEW}")
    client.close()


def assert_rolled_back(driven, name, path, body):
    before = driven.get(f"/clusters/{name}/")
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        status, answer = driven.ask("POST", f"/clusters/{name}/{path}/", body)
        assert status == 202, answer
        done = driven.ended(answer["operation"])
        rows = driven.started(name)
    assert done["state"] == "failed", done
    assert {row["version"] for row in rows} == {OLD}
    after = driven.get(f"/clusters/{name}/")
    for field in ("version", "image", "options", "drift"):
        assert after[field] == before[field]
    assert not writes.missing(endpoints(driven, name)[0])
    return done


def test_option_that_prevents_the_start_is_rolled_back(driven, begin):
    name = begin("local")
    body = {"options": {"quota_backend_bytes": WRONG_QUOTA}}
    assert_rolled_back(driven, name, "options", body)


def test_upgrade_to_an_image_without_etcd_is_rolled_back(driven, begin, no_etcd):
    name = begin("docker")
    assert_rolled_back(driven, name, "upgrade", {"version": NEW, "image": no_etcd})


def test_failed_member_is_rolled_back_alone_while_paused(driven, begin):
    name = begin("local")
    body = {"options": {"quota_backend_bytes": WRONG_QUOTA}, "pause_on_failure": True}
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        status, answer = driven.ask("POST", f"/clusters/{name}/options/", body)
        assert status == 202, answer
        path = f"/operations/{answer['operation']}/"

        def held():
            return until(lambda: (now := driven.get(path))["paused_at"] and now)

        stuck = held()
        assert stuck["latest_member"] in stuck["explanation"]
        assert driven.ask("POST", f"{path}take-back/")[0] == 202
        assert (
            held()["advice"]
            == f"{stuck['latest_member']} was rolled back to its previous state."
        )
        driven.started(name)
        assert driven.ask("POST", f"{path}cancel/")[0] == 202
        assert driven.ended(answer["operation"])["state"] == "cancelled"
    assert driven.get(f"/clusters/{name}/")["options"] == COMPACTION | NARROW_CORS
    assert not writes.missing(endpoints(driven, name)[0])
