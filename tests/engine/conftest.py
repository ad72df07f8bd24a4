"""A pretended world, its host, and a worker that is this very process."""

import shutil
import tempfile
from datetime import timedelta
from pathlib import Path

import pytest

from clusters import actions, queries
from clusters.actions import Actor
from clusters.core.request import ClusterRequest, StoreRequest
from clusters.engine import run, sweep, watch, watch_stores, wiring
from clusters.models import Cluster, Host, Operation, Store
from clusters.models.operation import Via
from clusters.queries import ChangeRequest
from tests.drivers.world import World
from tests.engine.arranged import StateCache

ACTOR = Actor(user=None, via=Via.COMMAND)


@pytest.fixture(scope="session")
def shared_world():
    """Its process is started once; no test sees what another has made."""
    folder = tempfile.mkdtemp(prefix="ep-")  # a socket's path must be short
    with World(Path(folder) / "world") as world:
        yield world
    shutil.rmtree(folder)


@pytest.fixture(autouse=True)
def _own_home(settings, tmp_path):
    """No test finds the snapshots of another."""
    settings.PANEL_HOME = tmp_path


@pytest.fixture
def world(shared_world, settings, monkeypatch):
    shared_world.begin_anew()
    settings.PANEL_MEMORY_SOCKET = shared_world.socket
    settings.PANEL_BOOTSTRAP_SECONDS = 120  # who waits for a deadline sets another
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(0))
    wiring._driver.cache_clear()
    yield shared_world
    wiring._driver.cache_clear()


@pytest.fixture
def host(world, transactional_db):
    host = Host.objects.create(name="world", kind="memory")
    watch.observe_host(host)
    return host


@pytest.fixture
def create(host):
    """Ask for a cluster of three (or as the test says); the operation waits."""

    def ask(name="a", **wanted):
        request = ClusterRequest(name=name, hosts=("world",), **wanted)
        return actions.create_cluster(ACTOR, request)

    return ask


@pytest.fixture
def create_store(host, finish):
    """A managed store for v2 discovery that serves already."""

    def ask(name="meet", protocol="v2"):
        version = "3.5.36" if protocol == "v2" else ""
        request = StoreRequest(
            name=name, protocol=protocol, host="world", version=version
        )
        done = finish(actions.create_managed_store(ACTOR, request))
        assert done.state == "succeeded", done
        return Store.objects.get(name=name)

    return ask


@pytest.fixture
def store(arrange, create_store):
    """The store `meet` for v2 discovery."""
    arrange("store", create_store)
    watch_stores.observe_stores()
    return Store.objects.get()


@pytest.fixture
def finish():
    """Be the worker until the operation is over."""

    def go_on(operation):
        for _ in range(200):
            if not run.advance_operation(operation.pk):
                Operation.objects.filter(pk=operation.pk).update(
                    next_run_at=operation.created_at
                )
            operation.refresh_from_db()
            if operation.is_over:
                return queries.operation_progress(operation.pk)
        raise AssertionError(f"{operation} does not end")

    return go_on


@pytest.fixture
def delete():
    def ask(name="a"):
        return actions.delete_cluster(ACTOR, name, confirm=name)

    return ask


@pytest.fixture(scope="session")
def state_cache(shared_world):
    return StateCache(shared_world)


@pytest.fixture
def arrange(state_cache, host, settings):
    """Begin with what `make` makes, instead of all that there is."""

    def ask(name, make):
        state_cache.begin(name, make, Path(settings.PANEL_HOME) / "snapshots")
        host.pk = Host.objects.get().pk
        host.refresh_from_db()
        watch.observe_host(host)

    return ask


@pytest.fixture
def form(arrange, create, finish):
    """Begin with three members that serve, named `a`, or as the test says; the panel
    has just looked at them."""

    def ask(**wanted):
        def make():
            assert finish(create(**wanted)).state == "succeeded"

        arrange(f"formed {wanted}", make)
        cluster = Cluster.objects.get(name="a")
        watch.observe_cluster(cluster)
        return cluster

    return ask


@pytest.fixture
def cluster(form):
    """Three members that serve, named `a`."""
    return form()


@pytest.fixture
def change(finish):
    """Ask for a change and see it through; `done.state` says how it ended."""

    def ask(kind, member="", *, accept=(), confirm="", **change_request):
        operation = actions.change_members(
            ACTOR,
            "a",
            ChangeRequest(kind=kind, member=member, **change_request),
            accept=accept,
            confirm=confirm or member,
        )
        done = finish(operation)
        watch.observe_cluster(Cluster.objects.get(name="a"))
        return done

    return ask
