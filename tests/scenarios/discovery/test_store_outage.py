"""A store dies during discovery: the create times out, and a retry succeeds.

The members report no error, so only the panel's deadline ends the wait. The retry uses
a new token.
"""

import os

import pytest

from tests.discovery_services.stores import v2_store, v3_store
from tests.scenarios.discovery_setup import (
    SLOW,
    build_delayed_etcd,
    count_waiting,
    start_discovery_panel,
    version,
)
from tests.scenarios.panels import find_member_processes, unique
from tests.up.panels import until

LINES = ("3.6", "3.7")
# Bootstrap timeout: long enough for two members to register, and later for three to
# form.
DEADLINE = 30
MODES = {"discovery_v2": ("3.6", v2_store), "discovery_v3": ("3.7", v3_store)}


@pytest.fixture(scope="module")
def late(tmp_path_factory):
    """Return the file whose presence delays the start of members named SLOW."""
    return tmp_path_factory.mktemp("late") / "late"


@pytest.fixture(scope="module")
def discovery_panel(tmp_path_factory, late):
    folders = [
        build_delayed_etcd(tmp_path_factory.mktemp(line), line, late) for line in LINES
    ]
    with start_discovery_panel(
        tmp_path_factory.mktemp("lost"),
        ETCDPANEL_ETCD_DIRS=os.pathsep.join(folders),
        ETCDPANEL_BOOTSTRAP_SECONDS=f"{DEADLINE}",
    ) as started_panel:
        yield started_panel


@pytest.fixture(params=MODES)
def mode(request):
    return request.param


@pytest.fixture
def store(mode):
    with MODES[mode][1]() as store:
        yield store


@pytest.fixture
def registered_store(discovery_panel, mode, store):
    """Register the store with the panel as an external one and return its name."""
    name = unique("place")
    external = {"name": name, "protocol": mode[-2:], "member_url": store.url}
    status, answer = discovery_panel.driven.ask("POST", "/discovery/stores/", external)
    assert status == 201, answer
    return name


def test_create_is_rolled_back_and_a_retry_uses_a_new_token(
    discovery_panel, mode, late, store, registered_store
):
    name = unique("lost")
    late.touch()
    wanted = {
        "discovery": {"store": registered_store},
        "version": version(MODES[mode][0]),
        "member_names": ["etcd1", "etcd2", SLOW],
    }
    body = discovery_panel.body(mode, "local", name, **wanted)
    _, response = discovery_panel.driven.ask("POST", "/clusters/", body)
    assert "operation" in response, response
    first = response["operation"]
    message = until(lambda: _registered(discovery_panel, first, 2))["message"]
    assert message.startswith("2 of 3 registered: etcd")
    assert message.endswith(f"waiting for {SLOW}")
    until(lambda: count_waiting(_logs(discovery_panel, name)) == 2)
    store.kill()
    ended = discovery_panel.driven.ended(first)
    assert (ended["state"], ended["code"]) == ("failed", "discovery_timeout")
    assert find_member_processes(discovery_panel.driven.panel) == []
    assert discovery_panel.driven.ask("GET", f"/clusters/{name}/")[0] == 404
    store.start()
    late.unlink()
    _, again = discovery_panel.driven.ask("POST", f"/operations/{first}/retry/")
    discovery_panel.driven.succeeded(again["operation"])
    until(
        lambda: (
            _states_of_tokens(discovery_panel, registered_store) == ["burnt", "used"]
        )
    )
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def _registered(discovery_panel, operation, count):
    """Return the await_registration step once `count` members have registered."""
    steps = discovery_panel.driven.operation(operation)["steps"]
    return next(
        (
            step
            for step in steps
            if step["kind"] == "await_registration"
            and step["progress"].get("current") == count
        ),
        None,
    )


def _logs(discovery_panel, name):
    files = discovery_panel.driven.panel.home.path.rglob(f"{name}-*/etcd.log")
    return [file.read_text() for file in files]


def _states_of_tokens(discovery_panel, registered_store):
    tokens = discovery_panel.driven.get(f"/discovery/tokens/?store={registered_store}")[
        "results"
    ]
    return sorted(token["state"] for token in tokens)
