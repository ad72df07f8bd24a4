"""Fixtures for engine tests: a fake world, its host and an in-process worker."""

import shutil
import tempfile
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from clusters import actions, log_notifications, queries
from clusters.actions import Actor
from clusters.core.plan.step_rules import STEPS
from clusters.core.request import ClusterRequest, StoreRequest
from clusters.engine import sweep, wiring
from clusters.engine.discovery import store_monitor
from clusters.engine.health import full_check, superseded_data
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Host, Operation, Store
from clusters.models.operation import Via
from clusters.queries import ChangeRequest
from tests.drivers.world import World
from tests.engine.frozen_workers import Worker
from tests.engine.machines import add_machines, create_on_machines, link_machine
from tests.engine.state_cache import get_recent_cache
from tests.support.etcd_files import samples

ACTOR = Actor(user=None, via=Via.COMMAND)


@pytest.fixture(scope="session")
def shared_world():
    """Start the fake world's process once; `world` resets it for each test."""
    folder = tempfile.mkdtemp(prefix="ep-")  # socket paths must be short
    with World(Path(folder) / "world") as world:
        yield world
    shutil.rmtree(folder)


@pytest.fixture(autouse=True)
def _own_home(settings, tmp_path):
    """Give each test its own home folder, so that snapshots are not shared."""
    settings.PANEL_HOME = tmp_path


@pytest.fixture(autouse=True)
def _no_log_notifications(monkeypatch):
    """Do not wake the publishing thread for each line; there is no broker to tell."""
    monkeypatch.setattr(log_notifications, "notify_new_lines", lambda _: None)


@pytest.fixture
def world(shared_world, settings, monkeypatch):
    shared_world.reset_world()
    settings.PANEL_MEMORY_SOCKET = shared_world.socket
    settings.PANEL_BOOTSTRAP_SECONDS = 120  # timeout tests override this
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(0))
    wiring._driver.cache_clear()
    yield shared_world
    wiring._driver.cache_clear()


@pytest.fixture
def host(world, transactional_db, request):
    host = Host.objects.create(name="world", kind="memory")
    if "arrange" not in request.fixturenames:  # a call of `arrange` checks it
        full_check.observe_host(host)
    return host


@pytest.fixture
def create(host):
    """Return a function that requests a cluster (three members by default).

    The operation is not run.
    """

    def ask(name="a", **wanted):
        request = ClusterRequest(name=name, hosts=("world",), **wanted)
        return actions.create_cluster(ACTOR, request)

    return ask


@pytest.fixture
def create_store(host, finish):
    """Return a function that creates a running managed store, v2 by default."""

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
    """Return a running v2 discovery store named `meet`."""
    arrange("store", create_store)
    store_monitor.observe_stores()
    return Store.objects.get()


@pytest.fixture
def finish():
    """Return a function that runs an operation to its end in this process."""

    def go_on(operation):
        for _ in range(200):
            if not dispatch.advance_operation(operation.pk):
                Operation.objects.filter(pk=operation.pk).update(
                    next_run_at=operation.created_at
                )
            operation.refresh_from_db()
            if operation.is_over:
                return queries.operation_progress(operation.pk)
        raise AssertionError(f"{operation} does not end")

    return go_on


@pytest.fixture
def saving_works(monkeypatch):
    """Let the data of superseded members be saved; the fake's own is refused."""
    copy = superseded_data._copy

    def copy_a_real_database(database, incoming):  # the fake's is not a bbolt file
        database.write_bytes(samples.database())
        copy(database, incoming)

    monkeypatch.setattr(superseded_data, "_copy", copy_a_real_database)


@pytest.fixture
def short_slices(monkeypatch):
    """Make a worker release an operation that waits, so that the test can go on."""
    monkeypatch.setattr("clusters.engine.operations.step_runner.MAX_SLICE_SECONDS", 0.5)


@pytest.fixture
def delete():
    def ask(name="a"):
        return actions.delete_cluster(ACTOR, name, confirm=name, snapshot=False)

    return ask


@pytest.fixture
def state_cache(shared_world):
    return get_recent_cache(shared_world)


@pytest.fixture
def arrange(state_cache, host, settings):
    """Return a function that replaces all state with the cached result of `make`."""

    def ask(name, make):
        def check_and_make():
            full_check.observe_host(host)
            make()

        state_cache.begin(name, check_and_make, Path(settings.PANEL_HOME) / "snapshots")
        host.pk = Host.objects.get(name=host.name).pk
        host.refresh_from_db()
        full_check.observe_host(host)

    return ask


@pytest.fixture
def form(arrange, create, finish):
    """Return a function that provides a running, just observed cluster.

    By default it is named `a` and has three members. `history` names the kinds of
    operation that it has been through.
    """

    def ask(*history, **wanted):
        def request():
            if not history:
                return create(**wanted)
            ask(*history[:-1], **wanted)
            if history[-1] == "snapshot":
                return actions.take_snapshot(ACTOR, "a")
            return actions.change_members(ACTOR, "a", ChangeRequest(kind=history[-1]))

        def make():
            assert finish(request()).state == "succeeded"

        arrange(f"formed {history} {wanted}", make)
        cluster = Cluster.objects.get(name="a")
        full_check.observe_cluster(cluster)
        return cluster

    return ask


@pytest.fixture
def cluster(form):
    """Return a running cluster `a` with three members."""
    return form()


@pytest.fixture
def form_on_machines(state_cache, world, transactional_db, finish, settings):
    """Return a function that replaces all state with machines and a cluster `a`.

    The cluster runs on the first `used` of `count` machines. The state is cached, so
    observe it before relying on its observations.
    """

    def ask(count, used, **wanted):
        def make():
            hosts = add_machines(world, ("",) * count)[:used]
            assert finish(create_on_machines("a", hosts, **wanted)).state == "succeeded"

        name = f"formed on {used} of {count} machines {wanted}"
        state_cache.begin(name, make, Path(settings.PANEL_HOME) / "snapshots")
        for number in range(1, count + 1):
            link_machine(world, f"m{number}")

    return ask


@pytest.fixture
def change(finish):
    """Return a function that requests a change, runs it and returns its progress."""

    def ask(kind, member="", *, accept=(), confirm="", **change_request):
        operation = actions.change_members(
            ACTOR,
            "a",
            ChangeRequest(kind=kind, member=member, **change_request),
            accept=accept,
            confirm=confirm or member,
        )
        done = finish(operation)
        full_check.observe_cluster(Cluster.objects.get(name="a"))
        return done

    return ask


@pytest.fixture
def start_worker(transactional_db, monkeypatch):
    """Return a function that starts a Worker. All end before patches and rows do."""
    workers = []

    def start(job):
        workers.append(worker := Worker(job))
        worker.start()
        return worker

    yield start
    for worker in workers:
        worker.finish()


def set_step_timeout(monkeypatch, kind, seconds):
    rules = replace(STEPS[kind], timeout_seconds=seconds)
    monkeypatch.setitem(STEPS, kind, rules)
