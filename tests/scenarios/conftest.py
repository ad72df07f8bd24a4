"""Scenario panels: SQLite with the embedded broker, PostgreSQL with Redis."""

import os

import psycopg
import pytest
import redis

from tests.scenarios.discovery_setup import start_discovery_panel
from tests.scenarios.panels import (
    PASSWORD,
    PanelClient,
    home_of,
    remove_containers,
    remove_members,
    unique,
)
from tests.support import dependencies
from tests.support.environment.prepared import put_postgres_tables
from tests.support.ports import FIRST, free_port
from tests.up.panels import Panel

ETCDS = ("3.5", "3.6", "3.7")
# Panels sharing a Redis database would steal each other's messages. Other tests use the
# lower numbers concurrently.
DATABASES = range(16, 64)


def environment() -> dict[str, str]:
    folders = [str(dependencies.etcd_dir(line)) for line in ETCDS]
    return {
        "ETCDPANEL_ETCD_DIRS": os.pathsep.join(folders),
        "ETCDPANEL_ADMIN_PASSWORD": PASSWORD,
        "DOCKER_HOST": dependencies.engine("old"),
    }


@pytest.fixture(scope="session")
def discovery_panel(tmp_path_factory):
    """The shared panel, with every etcd minor version and discovery service."""
    with start_discovery_panel(tmp_path_factory.mktemp("met")) as started_panel:
        yield started_panel


@pytest.fixture
def name(discovery_panel):
    """A unique cluster name; the cluster is deleted after the test."""
    chosen = unique("scenario")
    yield chosen
    status, answer = discovery_panel.driven.ask(
        "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    if status == 202:
        discovery_panel.driven.succeeded(answer["operation"])
    remove_containers(chosen)


@pytest.fixture
def embedded(discovery_panel):
    """The panel as `make run` starts it."""
    return discovery_panel.driven


@pytest.fixture(scope="module")
def production(tmp_path_factory):
    """The same code on PostgreSQL and a real Redis."""
    server = dependencies.postgres_url()
    name = f"scenarios_{os.getpid()}"
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
    broker = _own_broker()
    outside = {
        "ETCDPANEL_DATABASE_URL": f"{server.rpartition('/')[0]}/{name}",
        "ETCDPANEL_REDIS_URL": broker,
    }
    try:
        put_postgres_tables(outside["ETCDPANEL_DATABASE_URL"])
        yield from driven_panel(tmp_path_factory.mktemp("production"), outside)
    finally:
        _empty(broker)
        with psycopg.connect(server, autocommit=True) as connection:
            connection.execute(f"DROP DATABASE {name} WITH (FORCE)")


def _own_broker() -> str:
    """Return a Redis database for exclusive use, allocated round-robin."""
    number = DATABASES[(free_port() - FIRST) % len(DATABASES)]
    broker = f"{dependencies.redis_url().rpartition('/')[0]}/{number}"
    _empty(broker)
    return broker


def _empty(broker: str) -> None:
    with redis.Redis.from_url(broker) as connection:
        connection.flushdb()


def driven_panel(folder, outside):
    """Yield a REST-driven panel with these settings, for use in a fixture."""
    panel = Panel(home_of(folder), free_port(), **environment(), **outside)
    try:
        yield PanelClient(panel.start())
    finally:
        panel.end()
        remove_members(panel)


@pytest.fixture(params=["embedded", "production"])
def driven(request):
    return request.getfixturevalue(request.param)
