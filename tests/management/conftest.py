"""Fixtures that run management commands, and a worker in a test thread."""

import io
import json
from contextlib import contextmanager
from threading import Event, Thread
from types import SimpleNamespace

import pytest
from django.core.management import call_command
from django.db import connection

from clusters.actions.discovery import tokens
from clusters.engine.discovery import token_requests
from clusters.engine.operations import dispatch
from clusters.management import progress
from clusters.models import DiscoveryToken, Operation
from clusters.models.db.compiled import compiled_once
from tests.engine.conftest import host, shared_world, world  # noqa: F401 (fixtures)


class FakeTerminal(io.StringIO):
    """Text stream that claims to be a TTY."""

    def isatty(self):
        return True


@pytest.fixture(autouse=True)
def _in_english(monkeypatch):
    for name in ("LC_ALL", "LC_MESSAGES", "LANG"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def manage(db):
    """Return a function that runs a command and captures exit code, stdout and
    stderr.
    """

    def run_command(*arguments, on=io.StringIO):
        out, err = on(), io.StringIO()
        code = 0
        try:
            call_command(*arguments, stdout=out, stderr=err)
        except SystemExit as ended:
            code = int(ended.code)
        text = out.getvalue()
        return SimpleNamespace(
            code=code, out=text, err=err.getvalue(), json=lambda: json.loads(text)
        )

    return run_command


@pytest.fixture
def create(manage, host):  # noqa: F811 (the fixture)
    """Return a function that runs `create_cluster a --host world` with extra
    arguments.
    """

    def ask(*more, name="a", **how):
        return manage("create_cluster", name, "--host", "world", *more, **how)

    return ask


@compiled_once
def _claimable_operations():
    return Operation.claimable().values_list("pk")


@compiled_once
def _requested_tokens():
    return DiscoveryToken.objects.filter(state="asked").values_list("pk")


@contextmanager
def worker_thread(begin):
    """Run a worker thread from when `begin` is set until the context exits."""
    stop = Event()

    def work():
        begin.wait()
        while not stop.wait(0.02):
            for pk in _claimable_operations():
                dispatch.advance_operation(*pk)
            for pk in _requested_tokens():
                token_requests.process_token(*pk)
        connection.close()

    thread = Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        begin.set()
        thread.join()


@pytest.fixture
def worker(host, monkeypatch):  # noqa: F811 (the fixture)
    """Run pending operations and token requests in a thread until the test ends."""
    monkeypatch.setattr(tokens, "MAX_WAIT_SECONDS", 60.0)
    begin = Event()
    begin.set()
    with worker_thread(begin):
        yield


@pytest.fixture
def late_worker(host, monkeypatch):  # noqa: F811 (the fixture)
    """Start the worker only after the waiting command has shown the queued state."""
    notice, begin = progress.StallDetector.notice, Event()

    def shown(silence, progress):
        begin.set()
        return notice(silence, progress)

    monkeypatch.setattr(progress.StallDetector, "notice", shown)
    with worker_thread(begin):
        yield
