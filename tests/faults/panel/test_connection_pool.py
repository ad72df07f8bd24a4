"""A web process reuses PostgreSQL connections, each time with a clean session."""

import os
import signal
from contextlib import ExitStack, closing, contextmanager

import pytest
from django.db import OperationalError
from django.db.utils import ConnectionHandler

from clusters.connection_limit import CONNECTIONS, serving
from etcdpanel import database
from etcdpanel.limited_postgresql import pool
from tests.faults.panel.private_servers import own_postgres


@pytest.fixture(scope="module")
def server():
    with own_postgres() as server:
        yield server


@pytest.fixture
def request_of(server, monkeypatch, django_db_blocker):
    """Return a context manager with the connection of one request of a client."""

    @contextmanager
    def connect(client):
        handler = ConnectionHandler({"default": database.from_url(server.url)})
        with serving(client), closing(handler["default"]) as connection:
            connection.ensure_connection()
            yield connection

    monkeypatch.setattr(pool.POOL, "size", pool.MAX_IDLE)
    with django_db_blocker.unblock():
        yield connect
    pool.POOL.clear()
    assert len(CONNECTIONS) == 0


def ask(connection, query):
    with connection.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchone()[0]


def get_pid(connection):
    return ask(connection, "SELECT pg_backend_pid()")


def open_at_once(request_of, count):
    with ExitStack() as held:
        return {get_pid(held.enter_context(request_of(n))) for n in range(count)}


def test_the_next_request_gets_the_connection_without_its_state(request_of):
    show = "SELECT array_agg(current_setting(name)) FROM unnest(ARRAY[{}]) name".format(
        "'jit', 'idle_in_transaction_session_timeout', 'TimeZone', 'work_mem'"
    )
    with request_of("ann") as first, first.cursor() as cursor:
        pid, settings = get_pid(first), ask(first, show)
        cursor.execute("SET jit = on; SET work_mem = '1GB'; SET TIME ZONE 'CET'")
        cursor.execute("CREATE TEMPORARY TABLE notes (); SELECT pg_advisory_lock(1)")
    with request_of(None) as worker:
        assert get_pid(worker) != pid
        assert ask(worker, "SELECT pg_try_advisory_lock(1)")
    with request_of("bob") as second:
        assert (get_pid(second), ask(second, show)) == (pid, settings)
        assert settings[:2] == ["off", "30s"]
        assert ask(second, "SELECT to_regclass('notes')") is None


@pytest.mark.parametrize(
    "leave",
    [
        lambda connection: connection.connection.execute("BEGIN"),
        lambda connection: connection.chunked_cursor().close(),
        lambda connection: connection.connection.close(),
    ],
    ids=["transaction", "server cursor", "closed"],
)
def test_an_unfit_connection_is_not_reused(request_of, leave):
    with request_of("ann") as first:
        pid = get_pid(first)
        leave(first)
    with request_of("ann") as second:
        assert get_pid(second) != pid


def test_an_old_connection_is_not_reused(request_of, monkeypatch):
    pids = open_at_once(request_of, 2)
    monkeypatch.setattr(pool, "MAX_AGE_SECONDS", 0)
    assert not pids & open_at_once(request_of, 2)


def test_only_a_few_connections_stay_open(request_of):
    first, second = (open_at_once(request_of, CONNECTIONS.total) for _ in range(2))
    assert len(first & second) == pool.MAX_IDLE


def test_a_restart_fails_no_later_request(request_of, server):
    before = open_at_once(request_of, pool.MAX_IDLE)
    server.restart()
    assert not before & open_at_once(request_of, pool.MAX_IDLE)


def test_an_outage_is_reported_with_its_cause(request_of, server):
    open_at_once(request_of, pool.MAX_IDLE)
    server.stop()
    try:
        with pytest.raises(OperationalError, match="refused"):
            open_at_once(request_of, 1)
    finally:
        server.start()


def test_a_hung_connection_is_replaced(request_of, monkeypatch):
    (pid,) = open_at_once(request_of, 1)
    monkeypatch.setattr(pool, "ANSWER_SECONDS", 0.1)
    os.kill(pid, signal.SIGSTOP)
    try:
        assert open_at_once(request_of, 1) != {pid}
    finally:
        os.kill(pid, signal.SIGCONT)
